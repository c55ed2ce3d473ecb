package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// From feature level 14 on, which credentials a revocation stops depends on who knows each of them. The model doesn't
// predict that, because it would only repeat core's table. The "revocation" checker verifies the choice instead. The
// model adopts core's list of stopped credentials (chat.Stop), so that the other checkers verify that the list is
// exact, that each credential on it is rejected everywhere, and that users are notified.

// usesStopList reports whether the model takes the credentials that a revocation stops from core's outcome.
func (m *Model) usesStopList() bool { return m.Level() >= levelRevocationTable }

// applyStops stops the credentials that core's outcome lists, unless that has been done. It reports whether it has put
// a scheduled message on hold.
func (m *Model) applyStops() (hasHeld bool) {
	list := m.expected.pendingStops
	m.expected.pendingStops = nil
	for _, stop := range valueIf(m.usesStopList(), list) {
		hasHeld = m.applyStop(stop) || hasHeld
	}
	return hasHeld
}

func (m *Model) applyStop(stop chat.Stop) (hasHeld bool) {
	a := m.Account(stop.Account)
	switch {
	case stop.State == chat.StopContinues:
	case stop.Kind == chat.DeviceCredential:
		// endDevices signs the device out instead, because it knows who requested that.
	case stop.Kind == chat.PasskeyCredential:
		m.observer.RecordMark(coverage.PasskeyRevoked)
		f := a.Factors()
		f.Passkeys = slices.DeleteFunc(f.Passkeys, func(key Factor) bool { return key.ID == stop.ID })
		a.factors.set(m.stamp.Index, &f)
	case stop.Kind == chat.AddressCredential && a.confirmedNonSSOAddress(Now) != "":
		m.observer.RecordMark(coverage.AddressRevoked)
		m.notifyOldAddress(a)
		m.removeEmail(a)
	case stop.Kind == chat.BotCredential, stop.Kind == chat.HookCredential:
		m.applyStopToIntegration(m.Account(chat.UID(stop.ID)).integration, stop)
	case stop.Kind == chat.InviteCredential:
		m.applyStopToInvite(stop)
	case stop.Kind == chat.ResetCredential:
		a.resetLink.set(m.stamp.Index, resetLink{})
	case stop.Kind == chat.ScheduledCredential:
		isListed := func(it *ScheduledItem) bool { return uint64(it.ID) == stop.ID }
		return m.holdAll(filter(m.itemsOf(a, Now), isListed), coverage.ItemHeldByRevocation) > 0
	}
	return false
}

func (m *Model) applyStopToIntegration(p *Integration, stop chat.Stop) {
	wasPaused := p.pausedAt(Now) != 0
	switch {
	case !p.hasToken(Now):
	case stop.State == chat.StopResumed:
		m.observer.RecordMark(coverage.PauseEnded)
		p.paused.set(m.stamp.Index, 0)
	case stop.State == chat.StopRevoked && p.Room == nil:
		m.observer.RecordMark(coverage.LeaversTokenRevoked)
		m.revokeOrphanedBot(p)
	case stop.State == chat.StopRevoked:
		m.setToken(p, chat.InviteHash{})
	case wasPaused:
		p.paused.set(m.stamp.Index, stop.Reason)
	default:
		m.observer.RecordMark(cmp.Or(valueIf(p.Room == nil, coverage.BotPaused), coverage.HookPaused))
		p.paused.set(m.stamp.Index, stop.Reason)
		if p.lastRejection.now().Error == chat.PausedRefusal {
			p.lastRejection.set(m.stamp.Index, chat.BotRefusal{})
		}
		for _, d := range p.Account.Devices {
			m.endFeed(d, chat.BotPaused, "")
		}
		if p.Account.leaseHolder() != nil {
			m.checkNotPaused(p, "feed")
		}
	}
}

func (m *Model) applyStopToInvite(stop chat.Stop) {
	v := m.findValidInvite(stop.Invite.Hash)
	switch {
	case v == nil:
	case stop.State == chat.StopNarrowed:
		m.dropRoom(v, m.Conversation(stop.RoomID))
	default:
		m.markIf(!v.isPersonal, coverage.SharedInviteEnded)
		v.uses.set(m.stamp.Index, 0)
	}
}

// checkNotPaused rejects a paused bot's device, and records the first such rejection.
func (m *Model) checkNotPaused(p *Integration, method string) chat.Result {
	if m.usesStopList() && p.lastRejection.now().Error != chat.PausedRefusal {
		p.lastRejection.set(m.stamp.Index, chat.BotRefusal{Error: chat.PausedRefusal, Method: method, Date: m.stamp.Date})
	}
	return errorResult(chat.Paused)
}

// expectStopNotices requires a notice to the users who can resume a stopped credential.
func (m *Model) expectStopNotices(stops []chat.Stop) {
	hasLostPasskey := false
	for _, stop := range valueIf(m.usesStopList(), stops) {
		about := cmp.Or(m.Account(stop.Account), &Account{})
		var to []*Account
		name := stop.Name
		switch {
		case stop.Again:
		case stop.Kind == chat.BotCredential:
			to = m.notifiedAdministrators()
		case stop.Kind == chat.HookCredential && stop.State != chat.StopContinues:
			to = m.webhookNoticeRecipients(m.Account(chat.UID(stop.ID)).integration)
		case stop.Kind == chat.InviteCredential:
			name = stop.Invite.Hash.ID()
			to = m.notifiedAdministrators()
			if slices.Contains(m.administrators(Now), about) {
				to = []*Account{about}
			}
			to = valueIf(!slices.Contains(to, m.expected.caller), to) // the caller sees it in the response
		case stop.Kind == chat.PasskeyCredential && !hasLostPasskey:
			hasLostPasskey = true
			name = "These passkeys were removed"
			to = []*Account{about}
		}
		if stop.State == chat.StopResumed {
			to = filter(to, func(a *Account) bool { return a != m.expected.caller })
		}
		m.expectNoticeAbout(to, about, name, valueIf(stop.State == chat.StopResumed, "works again"))
	}
}

// webhookNoticeRecipients returns the users who are notified when a webhook is stopped.
func (m *Model) webhookNoticeRecipients(hook *Integration) []*Account {
	if !hook.Room.Active(Now) {
		return nil
	}
	list := m.notifiedManagers(hook.Room, nil)
	if len(list) == 0 {
		list = m.notifiedAdministrators()
	}
	holder := hook.owner.now()
	mayAct := holder.Exists() && !holder.Suspended && !holder.IsIntegration() && !holder.Guest()
	if mayAct && hook.Room.readableBy(holder, Now) && !slices.Contains(list, holder) {
		list = append(slices.Clip(list), holder)
	}
	return list
}

// describeUnaffectedWebhooks returns the sentence that core adds to a warning about the webhooks that keep working,
// after checking that it names them.
func (m *Model) describeUnaffectedWebhooks() string {
	i := slices.IndexFunc(m.expected.got.Stopped, func(stop chat.Stop) bool {
		return stop.Kind == chat.HookCredential && stop.State == chat.StopContinues
	})
	if i < 0 {
		return ""
	}
	const lead = " These webhooks keep working, but are paused if "
	_, rest, _ := strings.Cut(cmp.Or(m.expected.got.Message, &chat.Message{}).Body, lead)
	return lead + valueIf(strings.Contains(rest, m.expected.got.Stopped[i].Name), rest)
}
