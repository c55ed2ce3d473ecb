package chat

import (
	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// MailLink identifies the secret code in an emailed link without revealing it. Servers derive the code from Seed, the
// recipient and the cluster secret, so any leader can send the email, but a reader of the log or a backup cannot use
// the link. Only servers set it, because the client protocol has no such field.
type MailLink struct {
	Seed [32]byte
	Hash InviteHash // hash of the code
}

func (l *MailLink) fields(v *codec.Visitor) {
	v.Array(l.Seed[:])
	v.Array(l.Hash[:])
}

// emailedLink is an account's newest link of one kind. A token bucket that gains one token per hour limits new links.
type emailedLink struct {
	hash    InviteHash // kept after cancellation, so that a retried request cannot revive the link
	expires int64      // cluster time of expiry; 0 if cancelled
	// bucketFullAt is the cluster time at which the rate limiter's token bucket is full again.
	bucketFullAt int64
}

func (l *emailedLink) accepts(hash InviteHash, now int64) bool {
	return l.hash == hash && now < l.expires
}
func (l *emailedLink) mayIssue(now, burst int64) bool { return l.bucketFullAt-now <= (burst-1)*hourNs }
func (l *emailedLink) cancel()                        { l.expires = 0 }

func (l *emailedLink) issue(link MailLink, now, lifeNs int64) {
	*l = emailedLink{hash: link.Hash, expires: now + lifeNs, bucketFullAt: max(l.bucketFullAt, now) + hourNs}
}

const (
	// A reset link is valid for as long as the bucket takes to gain a token. An attacker who exhausts a user's requests
	// therefore always leaves a working link in that user's mailbox.
	mailResetLifeNs = hourNs
	mailResetBurst  = 3

	// maxMailResets limits the open reset links in the whole cluster. It exceeds what one client address can request
	// from nine servers in an hour, so that one unauthenticated client cannot block everyone's resets.
	maxMailResets = 600
)

// RequestReset emails a reset link for UseReset. Anyone can trigger it, so it invalidates nothing except the account's
// previous emailed reset link. It always succeeds, and Result.Sent reports whether an email was queued.
type RequestReset struct {
	Account UID
	Address string // the address for which Link was derived
	Link    MailLink
}

func (RequestReset) info() Info {
	return Info{Kind: 156, Name: "requestreset", Level: Level11, From: FromOperators, Rate: Unlimited,
		Background: true}
}

func (c RequestReset) fields(v *codec.Visitor) Command {
	v.Number(&c.Account)
	v.Text(&c.Address)
	c.Link.fields(v)
	return c
}

func (c RequestReset) apply(s *State, x execution) {
	m := &s.mail
	now := x.at.Time
	isOpen := func(e *emailAccount) bool { return now < e.resetLink.expires }
	switch e := m.findAccount(c.Account); {
	case !m.mayReset(e), e.Address != c.Address, m.refuseLinkEmail(c.Address, c.Link) != OK:
	case e.resetLink.hash == c.Link.Hash: // the command is a retry
	case !e.resetLink.mayIssue(now, mailResetBurst), count(s.mail.accounts, isOpen) >= s.sizes.EmailedResets:
	default:
		e.resetLink.issue(c.Link, now, mailResetLifeNs)
		m.touchAccountRow(e)
		m.enqueue(x, queuedEmail{kind: ResetMail, account: e.account, to: e.Address, link: c.Link}, mailResetLifeNs)
		x.out.Result.Sent = true
	}
}

// OffersResets reports whether users can request a reset link by email.
func (m *Mail) OffersResets() bool {
	return m.Relay().IsOn() && !m.Relay().NoResets && !m.s.settings.OpenAuth
}

// mayReset reports whether an account may use an emailed reset link. It is checked when a link is requested, sent and
// used. A link can only replace a password that would itself be accepted. Accounts that use SSO have no password, even
// after SSO is turned off.
func (m *Mail) mayReset(e *emailAccount) bool {
	if e == nil || e.Address == "" || e.FromSSO || !m.OffersResets() {
		return false
	}
	a := m.s.byUID(e.account)
	return !a.suspended && a.hash != noPassword && !m.s.auth.mustLink(a)
}

func (m *Mail) hasReset(uid UID, hash InviteHash, now int64) bool {
	e := m.findAccount(uid)
	return m.mayReset(e) && e.resetLink.accepts(hash, now)
}

func (m *Mail) cancelResets() {
	for _, e := range m.accounts {
		if e.resetLink.expires != 0 {
			e.resetLink.cancel()
			m.touchAccountRow(e)
		}
	}
}

// maxResetRequests limits how many accounts with the same address get a link from one request.
const maxResetRequests = 5

// ResetRequests returns a command, without its Link, for each eligible account with this name or address. Servers
// resolve the input before proposing, because it may be a password typed into the wrong field, which must not enter the
// log.
func (m *Mail) ResetRequests(nameOrAddress string) (list []RequestReset) {
	uid, _ := m.s.Lookup(nameOrAddress)
	address := chars.Fold(nameOrAddress)
	for _, e := range m.accounts {
		matches := e.account == uid || chars.Fold(e.Address) == address
		if matches && m.mayReset(e) && len(list) < maxResetRequests {
			list = append(list, RequestReset{Account: e.account, Address: e.Address})
		}
	}
	return list
}

// MailInvite creates a single-use invitation and emails it. Result.Sent reports whether an email was queued.
// See mail_invitation.go for what happens to the address.
type MailInvite struct {
	Address string
	// Name is an unclaimed imported account to invite, as with CreateReset. If it is empty, a new user is invited, as
	// with CreateInvite.
	Name   string
	LifeNs int64

	Admin, Guest bool // the role of a new user
	KeepOpen     bool // do nothing if the imported account was already emailed a link that is still valid

	Link MailLink

	Rooms string // the rooms of a new user, as in CreateInvite
}

func (c MailInvite) info() Info {
	level := Level11
	if c.Rooms != "" {
		level = Level13
	}
	return Info{Kind: 157, Name: "mailinvite", Level: level, From: FromAdmins | FromOperators, Rate: Writing,
		Bytes: len(c.Rooms)}
}

func (c MailInvite) fields(v *codec.Visitor) Command {
	v.Text(&c.Address, &c.Name)
	v.Signed(&c.LifeNs)
	v.Flag(&c.Admin, &c.Guest, &c.KeepOpen)
	c.Link.fields(v)
	v.OptionalText(&c.Rooms)
	return c
}

func (c MailInvite) apply(s *State, x execution) {
	result := &x.out.Result
	result.Code = s.mail.refuseLinkEmail(c.Address, c.Link)
	a := s.names[chars.Fold(c.Name)]
	switch {
	case result.Code != OK:
	case a != nil && !s.isUnclaimed(a), c.Name != "" && c.Rooms != "":
		result.Code = NotAllowed
	case c.isRedundant(s, a, x.at.Time):
		return
	case c.Name == "":
		CreateInvite{Hash: c.Link.Hash, Uses: 1, LifeNs: c.LifeNs, Admin: c.Admin, Guest: c.Guest, Rooms: c.Rooms}.apply(s, x)
	default:
		CreateReset{Name: c.Name, Hash: c.Link.Hash, LifeNs: c.LifeNs}.apply(s, x)
	}
	if result.Code != OK {
		return
	}
	if a != nil {
		// Record the link's hash, so that a later MailInvite with KeepOpen can see that it was sent. Without an expiry
		// time, this record does not itself work as a reset link.
		s.mail.mutableAccount(a).resetLink = emailedLink{hash: c.Link.Hash}
	}
	s.mail.sendInvitation(x, queuedEmail{account: result.UID, by: x.callerUID(), to: c.Address, link: c.Link}, c.LifeNs)
	result.Sent = true
}

// isRedundant reports whether the invitation need not be sent, because the command is a retry or KeepOpen is set and an
// earlier link is still valid. a is the account named by c.Name, or nil.
func (c MailInvite) isRedundant(s *State, a *account, now int64) bool {
	if a == nil {
		return s.invites.findInvite(c.Link.Hash) >= 0
	}
	wasEmailed := a.email() != nil && s.auth.HasReset(a.name, a.email().resetLink.hash, now)
	return s.auth.HasReset(a.name, c.Link.Hash, now) || (c.KeepOpen && wasEmailed)
}

// clearUndeliveredInvitation clears the record of an invitation that was never delivered, so that a later MailInvite
// with KeepOpen does not skip its account.
func (m *Mail) clearUndeliveredInvitation(l *queuedEmail) {
	if e := m.findAccount(l.account); l.kind == InviteMail && e != nil && e.resetLink.hash == l.link.Hash {
		e.resetLink = emailedLink{}
		m.touchAccountRow(e)
	}
}

func (c MailInvite) audit(out *Outcome) string {
	switch {
	case !out.Result.Sent:
		return ""
	case c.Name != "":
		return "emailed an invitation for " + c.Name
	}
	return withInviteRooms(out, "emailed the invite "+c.Link.Hash.ID()+": role "+roleName(c.Admin, c.Guest))
}
