package chatmodel

import (
	"encoding/binary"
	"slices"

	"parley/core/chat"
)

// This file models a bot's settings, its deduplication window and its last error, as specified in
// docs/internals/rules/imports.md. The model doesn't check the format of the error's texts.

func (m *Model) setBotOption(c chat.SetBotOption) chat.Result {
	a := m.AccountNamed(c.Name, Now)
	if a == nil {
		return errorResult(chat.NoSuchUser)
	} else if !a.IsIntegration() {
		return errorResult(chat.NotBot)
	}
	o := a.integration.options.now()
	switch {
	case c.Option == chat.BotRepeatWindow && c.Value <= 3600:
		o.RepeatSec = c.Value
	case c.Option == chat.BotBacklog && c.Value <= 30*24*3600:
		o.BacklogSec = c.Value
	case c.Option == chat.BotEditEvents && c.Value <= 1:
		o.EditEvents = c.Value == 1
	case c.Option == chat.BotEvents && c.Value < 256:
		o.Events = chat.EventSet(c.Value)
	case c.Option == chat.BotRetryForever && c.Value <= 1:
		o.RetryForever = c.Value == 1
	default:
		return errorResult(chat.BadSetting)
	}
	m.expected.auditPrefix = valueIf(o != a.integration.options.now(), "changed the bot "+a.Name)
	a.integration.options.set(m.stamp.Index, o)
	return chat.Result{UID: a.UID}
}

// setHookOption never succeeds, because the only webhook setting has been removed.
func (m *Model) setHookOption(by *Account, c chat.SetHookOption) chat.Result {
	p := firstMatch(m.Hooks(Now), func(p *Integration) bool { return p.Account.UID == c.ID })
	switch {
	case p == nil || !m.managesHook(by, p, Now):
		return errorResult(chat.NoSuchHook)
	case by.Guest():
		return errorResult(chat.NotAllowed)
	}
	return errorResult(chat.BadSetting)
}

func (m *Model) recordBotError(c chat.NoteRefusal) chat.Result {
	p := m.TokenOwner(c.Hash, Now)
	switch {
	case p == nil:
		return errorResult(chat.NoSuchHook)
	case c.Refusal.Error == "":
		return errorResult(chat.BadText)
	}
	isFirstLoss := c.Refusal.Error == chat.PausedRefusal && p.lastRejection.now().Error != chat.PausedRefusal
	if isFirstLoss && p.Room != nil && p.pausedAt(Now) != 0 && m.usesStopList() {
		m.expectNoticeAbout(m.webhookNoticeRecipients(p), p.Account, p.Account.Name, "its posts are being rejected")
	}
	p.lastRejection.set(m.stamp.Index, c.Refusal)
	return chat.Result{}
}

// recordSkippedEvents counts the events that a socket has skipped, unless an earlier report covers some of them.
func (m *Model) recordSkippedEvents(c chat.NoteSkipped) chat.Result {
	switch p := m.TokenOwner(c.Hash, Now); {
	case p == nil || p.Room != nil:
		return errorResult(chat.NoSuchHook)
	case c.First > c.Last || c.Last > p.Account.Length(Now):
		return errorResult(chat.BadText)
	case c.First > p.skippedThrough:
		p.skippedThrough = c.Last
		p.skippedEvents.set(m.stamp.Index, p.skippedEvents.now()+c.Count)
	}
	return chat.Result{}
}

// addBotDetails adds a bot's settings and last errors to an account listing. p may be nil.
func (m *Model) addBotDetails(shown *chat.Account, p *Integration, pos uint64) {
	if p != nil {
		shown.Options = p.options.at(pos)
		shown.LastRefusal = p.lastRejection.at(pos)
		shown.GivenUp = p.delivery.abandoned.at(pos)
		shown.Skipped = p.skippedEvents.at(pos)
	}
}

// IsSamePost reports whether two idempotency keys identify the same post, given the bot's deduplication window at a log
// position. The receiver may be nil.
func (p *Integration) IsSamePost(a, b chat.PostKey, pos uint64) bool {
	if a == b || p == nil {
		return a == b
	}
	x, y := int64(binary.LittleEndian.Uint32(a[12:])), int64(binary.LittleEndian.Uint32(b[12:]))
	window := int64(p.options.at(pos).RepeatSec)
	bothTimed := x > 0 && y > 0
	return window > 0 && slices.Equal(a[:6], b[:6]) && bothTimed && max(x-y, y-x) <= window
}

// IsDuplicate reports whether a post with the given idempotency key counts as a duplicate of the post that a log entry
// stored, at some log position in [from, to].
func (p *Integration) IsDuplicate(entry uint64, key chat.PostKey, from, to uint64) bool {
	i := slices.IndexFunc(p.posts, func(post storedPost) bool { return post.index == entry })
	for pos := from; i >= 0 && pos <= max(from, to); pos++ {
		if p.IsSamePost(p.posts[i].key, key, pos) {
			return true
		}
	}
	return false
}

// originalPost returns the log index of the earlier post that a new post with this idempotency key would duplicate, or
// 0 if no such post is remembered.
func (m *Model) originalPost(p *Integration, key chat.PostKey) uint64 {
	if last := slices.Max(append(p.PostIndexes(key), 0)); last > m.lastForgottenPost(p) {
		return last
	}
	for _, post := range p.posts {
		if post.index > m.lastForgottenPost(p) && p.IsSamePost(post.key, key, Now) {
			return post.index
		}
	}
	return 0
}
