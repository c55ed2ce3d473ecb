package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// From feature level 14 on, what a revocation stops depends on who knows each credential. The model doesn't predict
// that, because it would only repeat core's table. The "revocation" checker judges the choice instead. The model takes
// core's list of stops, so the other checkers verify that the list is exact, that each stop holds on every path, and that
// it is announced.

// followsStops reports whether core's list decides what stops.
func (m *Model) followsStops() bool { return m.Level() >= chat.Level14 }

// followStops applies the entry's list, unless that has been done. It reports whether it has held a scheduled item.
func (m *Model) followStops() (hasHeld bool) {
	list := m.want.stops
	m.want.stops = nil
	for _, stop := range when(m.followsStops(), list) {
		hasHeld = m.followStop(stop) || hasHeld
	}
	return hasHeld
}

func (m *Model) followStop(stop chat.Stop) (hasHeld bool) {
	a := m.Account(stop.Account)
	switch {
	case stop.State == chat.StopContinues:
	case stop.Kind == chat.DeviceCredential:
		// endDevices signs it out, because it knows who has done so.
	case stop.Kind == chat.PasskeyCredential:
		m.observer.RecordMark(coverage.PasskeyRevoked)
		f := a.Factors()
		f.Passkeys = slices.DeleteFunc(f.Passkeys, func(key Factor) bool { return key.ID == stop.ID })
		a.factors.set(m.at.Index, &f)
	case stop.Kind == chat.AddressCredential && a.ownAddress(Now) != "":
		m.observer.RecordMark(coverage.AddressRevoked)
		m.notifyOldAddress(a)
		m.removeEmail(a)
	case stop.Kind == chat.BotCredential, stop.Kind == chat.HookCredential:
		m.followProgram(m.Account(chat.UID(stop.ID)).program, stop)
	case stop.Kind == chat.InviteCredential:
		m.followInvite(stop)
	case stop.Kind == chat.ResetCredential:
		a.reset.set(m.at.Index, resetLink{})
	case stop.Kind == chat.ScheduledCredential:
		isListed := func(it *ScheduledItem) bool { return uint64(it.ID) == stop.ID }
		return m.holdAll(filter(m.itemsOf(a, Now), isListed), coverage.ItemHeldByRevocation) > 0
	}
	return false
}

func (m *Model) followProgram(p *Integration, stop chat.Stop) {
	wasPaused := p.pausedAt(Now) != 0
	switch {
	case !p.hasToken(Now):
	case stop.State == chat.StopResumed:
		m.observer.RecordMark(coverage.PauseEnded)
		p.paused.set(m.at.Index, 0)
	case stop.State == chat.StopRevoked && p.Room == nil:
		m.observer.RecordMark(coverage.LeaversTokenRevoked)
		m.revokeLeaversBot(p)
	case stop.State == chat.StopRevoked:
		m.setToken(p, chat.InviteHash{})
	case wasPaused:
		p.paused.set(m.at.Index, stop.Reason)
	default:
		m.observer.RecordMark(cmp.Or(when(p.Room == nil, coverage.BotPaused), coverage.HookPaused))
		p.paused.set(m.at.Index, stop.Reason)
		if p.refusal.now().Error == chat.PausedRefusal {
			p.refusal.set(m.at.Index, chat.BotRefusal{})
		}
		for _, d := range p.Account.Devices {
			m.endFeed(d, chat.BotPaused, "")
		}
		if p.Account.leaseHolder() != nil {
			m.refusePaused(p, "feed")
		}
	}
}

func (m *Model) followInvite(stop chat.Stop) {
	v := m.openInvite(stop.Invite.Hash)
	switch {
	case v == nil:
	case stop.State == chat.StopNarrowed:
		m.dropRoom(v, m.Conversation(stop.RoomID))
	default:
		m.markIf(!v.personal, coverage.SharedInviteEnded)
		v.uses.set(m.at.Index, 0)
	}
}

// refusePaused rejects a paused bot's device, and records the first such rejection.
func (m *Model) refusePaused(p *Integration, method string) chat.Result {
	if m.followsStops() && p.refusal.now().Error != chat.PausedRefusal {
		p.refusal.set(m.at.Index, chat.BotRefusal{Error: chat.PausedRefusal, Method: method, Date: m.at.Date})
	}
	return refusal(chat.Paused)
}

// expectStopNotices requires that those who can undo a stop are told about it.
func (m *Model) expectStopNotices(stops []chat.Stop) {
	hasLostPasskey := false
	for _, stop := range when(m.followsStops(), stops) {
		about := cmp.Or(m.Account(stop.Account), &Account{})
		var to []*Account
		name := stop.Name
		switch {
		case stop.Again:
		case stop.Kind == chat.BotCredential:
			to = m.notifiedAdministrators()
		case stop.Kind == chat.HookCredential && stop.State != chat.StopContinues:
			to = m.stewardsOf(m.Account(chat.UID(stop.ID)).program)
		case stop.Kind == chat.InviteCredential:
			name = stop.Invite.Hash.ID()
			to = m.notifiedAdministrators()
			if slices.Contains(m.administrators(Now), about) {
				to = []*Account{about}
			}
			to = when(!slices.Contains(to, m.want.caller), to) // the caller sees it in the response
		case stop.Kind == chat.PasskeyCredential && !hasLostPasskey:
			hasLostPasskey = true
			name = "These passkeys were removed"
			to = []*Account{about}
		}
		if stop.State == chat.StopResumed {
			to = filter(to, func(a *Account) bool { return a != m.want.caller })
		}
		m.expectNoticeAbout(to, about, name, when(stop.State == chat.StopResumed, "works again"))
	}
}

// stewardsOf returns who is told about a webhook.
func (m *Model) stewardsOf(hook *Integration) []*Account {
	if !hook.Room.Active(Now) {
		return nil
	}
	list := m.notifiedManagers(hook.Room, nil)
	if len(list) == 0 {
		list = m.notifiedAdministrators()
	}
	holder := hook.maker.now()
	mayAct := holder.Exists() && !holder.Suspended && !holder.IsIntegration() && !holder.Guest()
	if mayAct && hook.Room.readableBy(holder, Now) && !slices.Contains(list, holder) {
		list = append(slices.Clip(list), holder)
	}
	return list
}

// describeSparedHooks returns the sentence that core adds to a warning about the webhooks that keep working, after
// checking that it names them.
func (m *Model) describeSparedHooks() string {
	i := slices.IndexFunc(m.want.got.Stopped, func(stop chat.Stop) bool {
		return stop.Kind == chat.HookCredential && stop.State == chat.StopContinues
	})
	if i < 0 {
		return ""
	}
	const lead = " These webhooks keep working, but are paused if "
	_, rest, _ := strings.Cut(cmp.Or(m.want.got.Message, &chat.Message{}).Body, lead)
	return lead + when(strings.Contains(rest, m.want.got.Stopped[i].Name), rest)
}
