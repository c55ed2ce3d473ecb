package chat

import (
	"fmt"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// The commands in this file manage an account's email address.

// The errors for email addresses.
const (
	// TooManyEmails means that the account has requested too many confirmation emails, or the cluster's mail queue is
	// full.
	// Rejected: try again in an hour. Operators can check the relay with `parleyd mail test`.
	TooManyEmails Code = "E_TOO_MANY_EMAILS"
	// NoSuchConfirmation means that the confirmation link is invalid, expired, already used or for another account.
	// Rejected: sign in to the account that added the address, or add the address again to get a new link.
	NoSuchConfirmation Code = "E_NO_SUCH_CONFIRMATION"
)

const (
	confirmLifeNs = dayNs
	confirmBurst  = 5
)

// SetEmail sends a confirmation link to an address. The account keeps its current address until ConfirmEmail. The
// device must have authenticated recently, because a stolen device could otherwise take over the account with a
// password reset.
type SetEmail struct {
	Address string
	Link    MailLink
}

func (SetEmail) info() Info {
	return Info{Kind: 151, Name: "setemail", Level: Level11, From: FromAccounts, Rate: Writing}
}

func (c SetEmail) fields(v *codec.Visitor) Command {
	v.Text(&c.Address)
	c.Link.fields(v)
	return c
}

func (c SetEmail) apply(s *State, x execution) {
	m := &s.mail
	a := x.caller()
	x.out.Result.Code = c.refusal(s, x)
	if x.out.Result.Code != OK {
		return
	}
	e := m.mutableAccount(a)
	e.Pending = strings.Clone(c.Address)
	e.confirmLink.issue(c.Link, x.at.Time, confirmLifeNs)
	m.enqueue(x, queuedEmail{kind: ConfirmMail, account: a.uid, to: c.Address, link: c.Link}, confirmLifeNs)
	x.out.notifyChanged(a)
}

func (c SetEmail) refusal(s *State, x execution) Code {
	switch code := s.mail.refuseLinkEmail(c.Address, c.Link); {
	case x.caller().program:
		return IsBot
	case code != OK:
		return code
	case x.caller().email() != nil && !x.caller().email().confirmLink.mayIssue(x.at.Time, confirmBurst):
		return TooManyEmails
	}
	return s.auth.requireRecent(x)
}

// ConfirmEmail makes the caller's pending address the account's address. The link works only on a device that is signed
// in to that account, so someone who receives it because of a typo cannot confirm it and then reset the password.
type ConfirmEmail struct {
	Hash InviteHash // hash of the link's code
}

func (ConfirmEmail) info() Info {
	return Info{Kind: 152, Name: "confirmemail", Level: Level11, From: FromAccounts, Rate: Writing}
}

func (c ConfirmEmail) fields(v *codec.Visitor) Command {
	v.Array(c.Hash[:])
	return c
}

func (c ConfirmEmail) apply(s *State, x execution) {
	e := x.caller().email()
	if e == nil || !e.confirmLink.accepts(c.Hash, x.at.Time) {
		x.out.Result.Code = NoSuchConfirmation
		return
	}
	s.mail.confirmAddress(x, e.Pending)
}

// confirmAddress gives the caller's account an address that can reset its password.
func (m *Mail) confirmAddress(x execution, address string) {
	a := x.caller()
	e := m.mutableAccount(a)
	if address != e.Address {
		m.notifyOldAddress(x, a)
	}
	e.Email = Email{Address: address, Off: e.Off && e.Address != "", Version: x.at.Index}
	m.s.revocations.recordPasskeyOrEmailUse(x, a, addressID)
	m.cancelLinks(a)
	x.out.notifyChanged(a)
}

// RemoveEmail removes an account's address and any pending address.
type RemoveEmail struct {
	// Name is empty for the caller's own account. Only administrators and operators may name another account.
	Name string
}

func (RemoveEmail) info() Info {
	return Info{Kind: 153, Name: "removeemail", Level: Level11, From: FromAccounts | FromOperators, Rate: Writing,
		WhenDiskIsShort: true}
}

func (c RemoveEmail) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c RemoveEmail) apply(s *State, x execution) {
	a, code := s.findDeviceOwner(x.device, c.Name)
	if code != OK {
		x.out.Result.Code = code
		return
	}
	x.out.Result.UID = a.uid
	if s.mail.Email(a.uid).Address != "" && a.uid != x.callerUID() {
		x.out.Name = a.name
	}
	s.mail.revokeAddress(x, a)
}

// audit omits the address, because the audit log is never erased.
func (RemoveEmail) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "removed the email address of " + out.Name
}

// revokeAddress removes an account's address, and notifies that address by email.
func (m *Mail) revokeAddress(x execution, a *account) {
	if address := m.userAddedAddress(a); address != "" {
		m.s.revocations.recordStop(Stop{Kind: AddressCredential, State: StopRevoked, Account: a.uid, Name: address})
	}
	m.notifyOldAddress(x, a)
	m.removeAddress(a, x.out)
}

func (m *Mail) notifyOldAddress(x execution, a *account) {
	if old := m.Email(a.uid).Address; old != "" && m.Relay().IsOn() {
		m.enqueue(x, queuedEmail{kind: ChangedMail, account: a.uid, to: old}, AlertLifeNs)
	}
}

func (m *Mail) removeAddress(a *account, out *Outcome) {
	m.eraseAddressOffer(a)
	if a.email() == nil {
		return
	}
	e := m.mutableAccount(a)
	// Signing in with SSO adds the address again, so record that missed-message emails must stay off.
	e.Email = Email{Off: e.Off || e.FromSSO}
	m.s.revocations.forgetPasskeyOrEmail(a, addressID)
	m.cancelLinks(a)
	m.dropMissed(e, everyAlert)
	out.notifyChanged(a)
}

// cancelLinks cancels the confirmation link and the reset link that were emailed for an account. It also withdraws the
// offer to adopt the address that the user's invitation was sent to.
func (m *Mail) cancelLinks(a *account) {
	m.eraseAddressOffer(a)
	if a.email() != nil {
		e := m.mutableAccount(a)
		e.Pending = ""
		e.confirmLink.cancel()
		e.resetLink.cancel()
	}
}

// adoptSSOAddress stores an address that the identity provider has verified, unless the user has confirmed one.
func (m *Mail) adoptSSOAddress(at Stamp, a *account, address string) {
	old := m.Email(a.uid)
	isReplaceable := old.Address == "" || old.FromSSO
	if m.Relay().IsOn() && isReplaceable && address != old.Address && CheckEmail(address) == nil {
		m.mutableAccount(a).Email = Email{
			Address: strings.Clone(address), Pending: old.Pending, FromSSO: true, Off: old.Off, Version: at.Index,
		}
	}
}

// SetEmailNotify turns the caller's missed-message emails on or off. Turning them on also retries an address that has
// bounced.
type SetEmailNotify struct{ On bool }

func (SetEmailNotify) info() Info {
	return Info{Kind: 154, Name: "setemailnotify", Level: Level11, From: FromAccounts, Rate: Writing,
		WhenDiskIsShort: true}
}

func (c SetEmailNotify) fields(v *codec.Visitor) Command {
	v.Flag(&c.On)
	return c
}

func (c SetEmailNotify) apply(s *State, x execution) {
	s.mail.setMissedEmails(x.caller(), c.On, x.out)
}

func (m *Mail) setMissedEmails(a *account, on bool, out *Outcome) {
	e := m.mutableAccount(a)
	e.Off = !on
	if on {
		e.Bounced = false
	} else {
		m.dropMissed(e, everyAlert)
	}
	out.notifyChanged(a)
}

// StopMail turns off an account's missed-message emails after a server has verified a one-click unsubscribe token. It
// does nothing if the account's address has changed since the email was sent. Result.Sent reports whether it took
// effect.
type StopMail struct {
	Account UID
	// Version is the Email.Version of the address to which the unsubscribe link was sent.
	Version uint64
}

func (StopMail) info() Info {
	return Info{Kind: 155, Name: "stopmail", Level: Level11, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true, Background: true}
}

func (c StopMail) fields(v *codec.Visitor) Command {
	v.Number(&c.Account)
	v.Number(&c.Version)
	return c
}

func (c StopMail) apply(s *State, x execution) {
	if e := s.mail.Email(c.Account); e.Address != "" && e.Version == c.Version {
		s.mail.setMissedEmails(s.byUID(c.Account), false, x.out)
		x.out.Result.Sent = true
	}
}

// userAddedAddress returns an account's email address, unless it comes from the identity provider.
func (m *Mail) userAddedAddress(a *account) string {
	if e := m.Email(a.uid); !e.FromSSO {
		return e.Address
	}
	return ""
}

// revokeAddressFromOtherDevice cancels an account's emailed links, and removes its address unless the calling device
// confirmed it.
func (m *Mail) revokeAddressFromOtherDevice(x execution, a *account) {
	if m.userAddedAddress(a) != "" && !m.s.revocations.isCallersCredential(x, a, addressID) {
		m.revokeAddress(x, a)
	} else {
		m.cancelLinks(a)
	}
}

// BadEmail means that the email address is invalid.
// Rejected: enter a single ASCII address without a display name, such as `ada@example.com`.
const BadEmail Code = "E_BAD_EMAIL"

// CheckEmail returns an error if an email address is not accepted. It accepts a subset of RFC 5321, section 4.1.2, that
// never needs quoting in a header or an SMTP command.
func CheckEmail(address string) error {
	if problem := emailProblem(address); problem != "" {
		return fmt.Errorf("invalid email address %.80q: %s", address, problem)
	}
	return nil
}

func emailProblem(address string) string {
	local, domain, _ := strings.Cut(address, "@")
	switch {
	case len(address) > 254 || (domain != "" && len(local) > 64):
		return "it is too long"
	case strings.ContainsFunc(address, func(r rune) bool { return r >= 0x80 }):
		return "only ASCII is supported, so write an international domain in its xn-- form"
	// %, ! and ? are excluded, because some relays route by % and !, and some decode =?…?= even inside an address.
	case !isDotSeparated(local, "#$&'*+-/=^_`{|}~"), !isDotSeparated(domain, "-"), local[0] == '-':
		return "expected one address like ada@example.com, without a name or spaces"
	}
	for label := range strings.SplitSeq(domain, ".") {
		if len(label) > 63 || strings.Trim(label, "-") != label {
			return "the domain is invalid"
		}
	}
	if !strings.Contains(domain, ".") {
		return "the domain is incomplete"
	}
	return ""
}

// isDotSeparated reports whether an ASCII string consists of words separated by single dots. The words may contain only
// letters, digits and the given symbols.
func isDotSeparated(text, symbols string) bool {
	isInvalid := func(r rune) bool { return !chars.IsAlphanumeric(byte(r)) && !strings.ContainsRune(symbols, r) }
	for word := range strings.SplitSeq(text, ".") {
		if word == "" || strings.ContainsFunc(word, isInvalid) {
			return false
		}
	}
	return true
}
