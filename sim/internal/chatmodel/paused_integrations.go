package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models paused bots and webhooks, and the notices that name the command to resume them.

// pausedAt returns why a bot or webhook is paused at a log position, or 0. p may be nil.
func (p *Integration) pausedAt(pos uint64) chat.PauseReason {
	if p == nil {
		return 0
	}
	return p.paused.at(pos)
}

// PausedIntegrations returns the bots and webhooks that are paused.
func (m *Model) PausedIntegrations() []*Integration {
	return filter(m.integrations, func(p *Integration) bool { return p.pausedAt(Now) != 0 })
}

func (m *Model) pauseAllHeldBy(a *Account, cause chat.PauseReason) {
	for _, p := range m.tokensHeldBy(a, Now) {
		m.pause(p, cause)
	}
}

// pause pauses a bot or webhook, and the bots and webhooks whose tokens that bot holds. Resuming an account ends only
// the pauses that its suspension caused, so any other cause replaces that one. holders are the bots through which the
// pause has propagated.
func (m *Model) pause(p *Integration, cause chat.PauseReason, holders ...*Integration) {
	if m.usesStopList() || slices.Contains(holders, p) {
		return
	}
	was := p.pausedAt(Now)
	if was == 0 || (was == chat.PausedBySuspension && cause != was) {
		p.paused.set(m.stamp.Index, cause)
	}
	a := p.Account
	switch {
	case was != 0:
	case p.Room != nil:
		m.observer.RecordMark(coverage.HookPaused)
		m.expectNoticeAbout([]*Account{a}, a, "is paused, because ", "`parley hook resume ", a.Name+" --new-url`")
	default:
		m.observer.RecordMark(coverage.BotPaused)
		m.expectNoticeAbout(m.notifiedAdministrators(), a, "`parley bot resume "+a.Name+"`", "`parley bot token "+a.Name+"`")
	}
	for _, d := range a.Devices {
		m.closeDevice(d, chat.DeviceClosed)
	}
	m.endInvitesOf(a)
	m.revokeResetLinks(a, false)
	for _, held := range m.tokensHeldBy(a, Now) {
		m.pause(held, cause, append(holders, p)...)
	}
}

// endSuspensionPauses resumes what was paused only because an account was suspended, unless that account is a bot that
// is still stopped.
func (m *Model) endSuspensionPauses(a *Account) {
	if m.usesStopList() || a.Suspended || a.integration.pausedAt(Now) != 0 {
		return
	}
	for held := m.tokensHeldBy(a, Now); len(held) > 0; held = held[1:] {
		p := held[0]
		m.endSuspensionPause(p)
		if p.pausedAt(Now) != 0 && !p.Account.Suspended { // it stays paused, but the suspension may have propagated through it
			held = slices.Concat(held, m.tokensHeldBy(p.Account, Now))
		}
	}
}

func (m *Model) endSuspensionPause(p *Integration) {
	if p.pausedAt(Now) == chat.PausedBySuspension && !m.usesStopList() {
		m.endPause(p)
	}
}

func (m *Model) endPause(p *Integration) {
	m.observer.RecordMark(coverage.PauseEnded)
	p.paused.set(m.stamp.Index, 0)
	m.endSuspensionPauses(p.Account)
}

// resumeIntegration applies a ResumeProgram. by is nil for an operator.
func (m *Model) resumeIntegration(by *Account, c chat.ResumeProgram) chat.Result {
	p := firstMatch(m.integrations, func(p *Integration) bool { return p.Account.UID == c.ID && p.hasToken(Now) })
	switch {
	case by != nil && by.IsIntegration():
		return errorResult(chat.NotAllowed)
	case p == nil:
		return errorResult(chat.NoSuchHook)
	case by == nil:
	case p.Room == nil && !by.Admin():
		return errorResult(chat.NotAdmin)
	case p.Room != nil && !m.managesHook(by, p, Now):
		return errorResult(chat.NoSuchHook)
	case by.Guest():
		return errorResult(chat.NotAllowed)
	}
	if p.pausedAt(Now) != 0 {
		m.endPause(p)
		m.expected.auditPrefix = "resumed the "
	}
	return chat.Result{UID: c.ID}
}

// managesHook reports whether an account may list, change and revoke a webhook.
func (m *Model) managesHook(a *Account, p *Integration, pos uint64) bool {
	holds := p.owner.at(pos) == a && p.Room.readableBy(a, pos)
	return holds || a.admin.at(pos) || p.Room.ownedBy(a, pos)
}

// checkNotStopped returns the error for a post by a bot or webhook that is suspended or paused, or chat.OK.
func (m *Model) checkNotStopped(p *Integration) chat.Code {
	return cmp.Or(valueIf(p.Account.Suspended, chat.Suspended), valueIf(p.pausedAt(Now) != 0, chat.Paused))
}

// notifiedAdministrators returns who receives a notice for the administrators: up to ten of them, oldest account first.
func (m *Model) notifiedAdministrators() []*Account {
	all := m.administrators(Now)
	return all[:min(len(all), 10)]
}

// expectNoticeAbout requires a notice about an account, bot or webhook. A webhook's own notices go to its room.
func (m *Model) expectNoticeAbout(to []*Account, about *Account, says ...string) {
	m.expectNotice(to, &ScheduledItem{ID: chat.ScheduledID(m.stamp.Index), Kind: chat.ScheduledMessage, Author: about},
		says...)
}

// announcePause posts a webhook's pending notices in its room. It uses core's wording, after checking it.
func (m *Model) announcePause(p *Integration, got *chat.Outcome) {
	text := cmp.Or(got.Message, &chat.Message{}).Body
	lines := strings.Split(text, "\n")
	due := m.takeNotices(p.Account, lines)
	m.expected.omitsOwnItems = len(due) > 0
	if len(due) > 0 && p.Room.Active(Now) {
		m.observer.RecordMark(coverage.PauseAnnounced)
		m.checkNoticeLines(due, lines)
		m.postNotice(p.Room, p.Account, text)
	}
}
