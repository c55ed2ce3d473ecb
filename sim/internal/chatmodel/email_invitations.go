package chatmodel

import (
	"cmp"
	"slices"

	"parley/core/chat"
)

// This file models who can see the address of an emailed invitation, and for how long. Core erases the address wherever
// it invalidates a link, whereas the model checks every link after every entry.

// invitation is an invitation that was emailed.
type invitation struct {
	*QueuedEmail
	creator  *Account // nil for an operator
	lifetime int64
	delivery versioned[chat.Delivery] // 0 once the link has ended
}

// emailOffer is the address that an account may accept after joining with an emailed invitation.
type emailOffer struct {
	address string
	expires int64 // cluster time
}

func (m *Model) sendInvitation(a, by *Account, to string, link chat.MailLink, lifetime int64) {
	l := m.queueEmail(chat.InviteMail, a, to, link, lifetime)
	if a != nil {
		a.mail.invitation = link.Hash
	}
	v := &invitation{QueuedEmail: l, creator: by, lifetime: lifetime}
	v.delivery.set(m.stamp.Index, chat.DeliveryQueued)
	m.mail.invitations = append(m.mail.invitations, v)
	if a == nil {
		m.findValidInvite(link.Hash).isPersonal = true
	}
}

// invitationsAt returns the open invitations with this hash, in order of expiry. Runs reuse hashes, so an invite and
// the reset links of several accounts can share one.
func (m *Model) invitationsAt(hash chat.InviteHash, pos uint64) []*invitation {
	list := filter(m.mail.invitations, func(v *invitation) bool { return v.Link.Hash == hash && v.delivery.at(pos) != 0 })
	slices.SortStableFunc(list, func(x, y *invitation) int { return cmp.Compare(x.Expires, y.Expires) })
	return list
}

// invitationAt returns the open invitation with this hash to the named account, or to a new user if name is empty.
func (m *Model) invitationAt(hash chat.InviteHash, name string, pos uint64) *invitation {
	return firstMatch(m.invitationsAt(hash, pos),
		func(v *invitation) bool { return cmp.Or(v.Account, &Account{}).Name == name })
}

// validInvitation returns the invitation with this hash if its link works during the current entry.
func (m *Model) validInvitation(hash chat.InviteHash) *invitation {
	return firstMatch(m.invitationsAt(hash, Now), func(v *invitation) bool { return m.isLinkValid(v.QueuedEmail) })
}

// RecentInvitation returns one of the two newest emailed invitations, which may have ended, or an empty email. upTo
// returns a random number below n.
func (m *Model) RecentInvitation(upTo func(n int) int) *QueuedEmail {
	list := m.mail.invitations
	if len(list) == 0 {
		return &QueuedEmail{}
	}
	return list[len(list)-1-upTo(min(2, len(list)))].QueuedEmail
}

func (m *Model) revokePersonalInvite(hash chat.InviteHash) {
	if v := m.validInvitation(hash); v != nil && v.Account != nil {
		v.Account.resetLink.set(m.stamp.Index, resetLink{})
	}
}

func (m *Model) resendInvite(c chat.ResendInvite) chat.Result {
	v := m.validInvitation(c.Hash)
	switch code := m.validateEmailRequest(c.Address, c.Link); {
	case code != chat.OK:
		return errorResult(code)
	case m.validInvitation(c.Link.Hash) != nil, m.findValidInvite(c.Link.Hash) != nil:
		return chat.Result{}
	case v == nil || v.To != c.Address:
		return errorResult(chat.NoSuchInvite)
	case v.Account == nil && m.settings.registration == "closed":
		return errorResult(chat.RegistrationClosed)
	case v.Account == nil:
		old := m.findValidInvite(c.Hash)
		old.uses.set(m.stamp.Index, 0)
		renewed := &invite{hash: c.Link.Hash, creator: v.creator, admin: old.admin, guest: old.guest,
			expires: m.stamp.Time + v.lifetime,
			rooms:   old.rooms}
		renewed.uses.set(m.stamp.Index, 1)
		m.invites = append(m.invites, renewed)
	case !m.Unclaimed(v.Account, Now):
		return errorResult(chat.NotAllowed)
	default:
		v.Account.resetLink.set(m.stamp.Index, resetLink{c.Link.Hash, v.creator, m.stamp.Time + v.lifetime})
	}
	m.sendInvitation(v.Account, v.creator, v.To, c.Link, v.lifetime)
	m.expected.auditPrefix = "resent "
	return chat.Result{Sent: true}
}

// HasEmailOffer reports whether the account has yet to accept or decline the address to which its invitation was sent.
func (a *Account) HasEmailOffer() bool { return a.mail.offeredAddress.now().address != "" }

func (a *Account) offeredAddress(pos uint64, now int64) string {
	offer := a.mail.offeredAddress.at(pos)
	return valueIf(now < offer.expires, offer.address)
}

func (m *Model) answerEmailOffer(a *Account, c chat.AnswerEmailOffer) chat.Code {
	address := a.offeredAddress(Now, m.stamp.Time)
	switch {
	case !c.Accept:
		a.mail.offeredAddress.set(m.stamp.Index, emailOffer{})
	case address == "":
		return chat.NoSuchConfirmation
	default:
		m.confirmAddress(a, address)
	}
	return chat.OK
}

// updateInvitations runs after each command. It ends the invitations whose links no longer work, and offers the address
// to an account that has just joined with one.
func (m *Model) updateInvitations() {
	for _, v := range m.mail.invitations {
		switch {
		case v.delivery.now() == 0:
		case !m.isLinkValid(v.QueuedEmail):
			v.delivery.set(m.stamp.Index, 0)
			m.mail.lastErasure = m.stamp.Index
			m.offerAddress(v)
		case v.finished:
			v.delivery.set(m.stamp.Index, cmp.Or(valueIf(v.undelivered, chat.DeliveryFailed), chat.DeliverySent))
		}
	}
	for _, a := range m.accounts {
		if !a.Exists() || m.stamp.Time >= a.mail.offeredAddress.now().expires {
			a.mail.offeredAddress.set(m.stamp.Index, emailOffer{})
		}
		if a.mail.offeredAddress.now().address == "" && a.mail.offeredAddress.at(m.stamp.Index-1).address != "" {
			m.mail.lastErasure = m.stamp.Index
		}
	}
}

func (m *Model) offerAddress(v *invitation) {
	a := m.Account(m.expected.result.UID)
	wasUsed := m.expected.invite == v.Link.Hash && m.expected.result.Code == chat.OK && m.stamp.Time < v.Expires
	switch m.expected.command.(type) {
	case chat.Signup, chat.SignIn, chat.UseReset:
		if wasUsed && m.hasRelay(Now) && a.Email(Now).Address != v.To {
			a.mail.offeredAddress.set(m.stamp.Index, emailOffer{v.To, m.stamp.Time + hour/2})
		}
	}
}

// personalInvites returns the emailed invitations to imported accounts at a log position and cluster time.
func (m *Model) personalInvites(pos uint64, time int64) (list []chat.OpenInvite) {
	for _, v := range m.mail.invitations {
		if v.Account != nil && v.delivery.at(pos) != 0 && time < v.Expires {
			list = append(list, chat.OpenInvite{Hash: v.Link.Hash, By: cmp.Or(v.creator, &Account{}).Name, Uses: 1,
				LeftNs: v.Expires - time, Address: v.To, Delivery: v.delivery.at(pos), Account: v.Account.Name})
		}
	}
	slices.SortStableFunc(list, func(x, y chat.OpenInvite) int { return cmp.Compare(x.LeftNs, y.LeftNs) })
	return list[:min(len(list), m.sizes.ListedPersonalInvites)]
}

// personalInvitesDifference infers the server's cluster time like invitesDifference. CompareInvitations finds an
// invitation that is missing from an empty list.
func (m *Model) personalInvitesDifference(got []chat.OpenInvite, pos uint64) *difference {
	if len(got) == 0 {
		return nil
	}
	var want []chat.OpenInvite
	if v := m.invitationAt(got[0].Hash, got[0].Account, pos); v != nil {
		want = m.personalInvites(pos, v.Expires-got[0].LeftNs)
	}
	return listsDiffer(got, want, formatFields)
}

// CompareInvitations checks that the real state has the same invitations and offers as the model after the last entry,
// and that the entry requested a purge if it erased an address.
func (m *Model) CompareInvitations(s *chat.State) {
	if len(m.mail.invitations) == 0 {
		return
	}
	now := m.stamp.Time
	diff := cmp.Or(listsDiffer(s.Invites().ListOpen(now), m.openInvites(Now, now), formatFields),
		listsDiffer(s.Mail().PersonalInvites(now), m.personalInvites(Now, now), formatFields))
	for _, a := range m.accounts {
		diff = cmp.Or(diff, valueDifference(emailOffer{address: s.Mail().OfferedAddress(a.UID, now)},
			emailOffer{address: a.offeredAddress(Now, now)}, func(o *emailOffer) string { return "offer: " + o.address }))
	}
	if diff != nil {
		m.mismatch(ofAccounts, "the emailed invitations after an entry differ from the chat model", diff,
			"entry", m.entryText(m.stamp.Index))
	} else if s.Erasure().LastIndex() < m.mail.lastErasure {
		m.fail(ofErasure, "an entry ended an emailed invitation without requesting a purge of its address",
			"entry", m.entryText(m.stamp.Index))
	}
}
