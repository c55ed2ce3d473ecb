package chatmodel

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models which other credentials are revoked along with an account's access at feature level 13.
// paused_integrations.go models the paused bots and webhooks, and revocation_stops.go covers level 14 and above.

// revoke revokes or pauses everything that a thief could have created with the account's password, token or devices.
func (m *Model) revoke(a *Account, keep chat.Keep) {
	if m.usesStopList() {
		if keep&chat.KeepAddress == 0 {
			m.cancelEmailedLinks(a)
		}
		if m.applyStops() {
			m.announceBotItemsHeld(a)
		}
		return
	}
	if keep&chat.KeepCreated == 0 {
		m.holdForReview(a, coverage.ItemHeldByRevocation)
		m.pauseAllHeldBy(a, chat.PausedByRevocation)
		m.endInvitesOf(a)
		m.revokeResetLinks(a, false)
	}
	if keep&chat.KeepAddress == 0 {
		m.revokeAddress(a)
	}
}

// revokePassword is like revoke, for a password change.
func (m *Model) revokePassword(a *Account, keep chat.Keep) {
	m.revoke(a, keep)
	m.revokePasskeys(a, keep)
}

// revokePasskeys removes the passkeys, which sign in without the password, except those that the calling device was the
// last to use.
func (m *Model) revokePasskeys(a *Account, keep chat.Keep) {
	if m.usesStopList() {
		m.revoke(a, keep|chat.KeepAddress)
		return
	}
	f := a.Factors()
	had := len(f.Passkeys)
	f.Passkeys = slices.DeleteFunc(f.Passkeys, func(key Factor) bool { return !m.isCallingDevice(key.lastDevice) })
	if keep&chat.KeepCreated == 0 && len(f.Passkeys) < had {
		m.observer.RecordMark(coverage.PasskeyRevoked)
		a.factors.set(m.stamp.Index, &f)
		m.expectNoticeAbout([]*Account{a}, a, "The password change removed these passkeys")
	}
}

func (m *Model) isCallingDevice(id chat.DeviceID) bool {
	return id != chat.DeviceID{} && id == m.expected.device
}

// revokeAddress removes the account's address, unless it comes from SSO or the calling device confirmed it.
func (m *Model) revokeAddress(a *Account) {
	m.cancelEmailedLinks(a)
	if a.confirmedNonSSOAddress(Now) != "" && !m.isCallingDevice(a.addressConfirmedBy(Now, m.Level())) {
		m.observer.RecordMark(coverage.AddressRevoked)
		m.notifyOldAddress(a)
		m.removeEmail(a)
	}
}

// confirmedNonSSOAddress returns the account's confirmed address, unless it comes from SSO.
func (a *Account) confirmedNonSSOAddress(pos uint64) string {
	return valueIf(!a.Email(pos).FromSSO, a.Email(pos).Address)
}

// addressConfirmedBy returns the device that confirmed the account's address, or zero if that is unknown.
func (a *Account) addressConfirmedBy(pos uint64, level uint8) chat.DeviceID {
	return valueIf(a.confirmedNonSSOAddress(pos) != "" && level < levelRevocationTable, a.mail.confirmedBy.at(pos))
}

// recordAddressDevice attributes the account's address to the device that sent the entry.
func (m *Model) recordAddressDevice(a *Account) {
	a.mail.confirmedBy.set(m.stamp.Index, m.expected.device)
}

// stopIntegrationsOf stops the bots and webhooks of an account that is deleted, or that the SSO provider has removed.
func (m *Model) stopIntegrationsOf(a *Account) {
	var bots []*Integration
	for _, p := range valueIf(!m.usesStopList(), m.tokensHeldBy(a, Now)) {
		if p.Room != nil {
			m.pause(p, chat.PausedByDeparture)
			continue
		}
		bots = append(bots, p)
		m.observer.RecordMark(coverage.LeaversTokenRevoked)
		m.revokeOrphanedBot(p)
		m.holdItems(p.Account, coverage.LeaversItemHeld)
	}
	if len(bots) > 0 {
		others := filter(m.notifiedAdministrators(), func(admin *Account) bool { return admin != a })
		unnamed := len(bots) - m.sizes.NamedPrograms
		m.expectNoticeAbout(others, bots[0].Account, bots[0].Account.Name, "parley bot token ",
			valueIf(unnamed > 0, fmt.Sprintf("and %d more", unnamed)))
	}
}

// revokeOrphanedBot revokes the token of a bot whose holder has left.
func (m *Model) revokeOrphanedBot(bot *Integration) {
	m.setToken(bot, chat.InviteHash{})
	m.resetPassword(bot.Account)
	m.pauseAllHeldBy(bot.Account, chat.PausedByDeparture)
}

// mayKnowInvite reports whether an invite's code may have been passed around among users with the account's role.
func (a *Account) mayKnowInvite(v *invite, pos uint64) bool {
	return !v.isPersonal && !a.IsIntegration() && (v.guest || !a.guest.at(pos))
}

// endSharedInvites revokes the invites with which an account's user could sign up again. Their role before the entry
// counts.
func (m *Model) endSharedInvites(a *Account) {
	m.endInvites(func(v *invite) bool {
		ends := !m.usesStopList() && a.mayKnowInvite(v, m.stamp.Index-1)
		m.markIf(ends && v.isValidAt(Now, m.stamp.Time), coverage.SharedInviteEnded)
		return ends
	})
}

func (m *Model) suspendUser(a *Account) {
	wasActive := !a.Suspended
	m.suspend(a)
	m.endSharedInvites(a)
	if wasActive {
		m.pauseAllHeldBy(a, chat.PausedBySuspension)
	}
}

func (m *Model) resumeUser(a *Account) {
	wasSuspended := a.Suspended
	a.Suspended = false
	a.bannedEmails = nil
	if wasSuspended { // otherwise the identity provider caused the pauses
		m.endSuspensionPauses(a)
	}
}

// changeRole applies a SetRole. by is nil for an operator.
func (m *Model) changeRole(by *Account, c chat.SetRole) chat.Result {
	if c.Admin && c.Guest {
		return errorResult(chat.NotAllowed)
	}
	r := m.manageUser(by, c.Name, func(*Account) {})
	if r.Code != chat.OK {
		return r
	}
	var kept []*Conversation
	for _, name := range valueIf(c.Guest && c.Rooms != "", strings.Split(c.Rooms, ",")) {
		v := m.findRoom(chat.Where{Name: name}, Now)
		if v == nil {
			return chat.Result{Code: chat.NoSuchRoom, Label: name}
		}
		kept = append(kept, v)
	}
	a := m.Account(r.UID)
	wasGuest := a.Guest()
	wasAdmin := a.Admin()
	m.setRole(a, c.Admin, c.Guest)
	if !c.Admin {
		m.removeFromWarningRooms()
	}
	for _, p := range valueIf(wasAdmin && !c.Admin, m.tokensHeldBy(a, Now)) {
		if p.Account.Admin() {
			m.pause(p, chat.PausedByDeparture)
		}
	}
	if c.Guest && !wasGuest {
		m.restrictToRooms(a, kept)
	}
	if wasGuest && !c.Guest {
		m.admitPromotedGuest(a)
	}
	return r
}

// admitPromotedGuest adds a person who is no longer a guest to the default rooms, with an event for each.
func (m *Model) admitPromotedGuest(a *Account) {
	if m.Level() < levelPromotedGuests || a.IsIntegration() {
		return
	}
	m.joinDefaultRooms(a)
	joined := filter(a.rooms, func(member *Membership) bool {
		return member.since == m.stamp.Index && !member.Conversation.Private
	})
	for _, member := range joined {
		member.hasJoinEvent = false
		if m.hasFeedSpace(a) {
			m.addDeferredEvents(member)
		}
	}
}

// restrictToRooms removes a member who becomes a guest from everything but their group DMs and the given rooms.
func (m *Model) restrictToRooms(a *Account, kept []*Conversation) {
	for _, member := range a.rooms {
		if !member.Conversation.IsGroup() && !slices.Contains(kept, member.Conversation) {
			m.observer.RecordMark(coverage.GuestLeftRoom)
			m.removeMember(member, true)
		}
	}
	m.endSharedInvites(a)
	m.pauseAllHeldBy(a, chat.PausedByDeparture)
}

// signOutOthers runs when an account gets a stronger authentication method, which its other devices have never passed.
func (m *Model) signOutOthers(a *Account, by string) {
	for _, d := range a.Devices {
		if d.ID != m.expected.device {
			m.observer.RecordMark(coverage.WeakerDeviceSignedOut)
			m.endDevice(d, by)
		}
	}
}
