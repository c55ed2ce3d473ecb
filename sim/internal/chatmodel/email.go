package chatmodel

import (
	"cmp"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// This file models email addresses and emailed links, as specified in docs/internals/rules/email.md. email_queue.go models
// the resulting emails.

// clusterEmailState is the cluster's email state.
type clusterEmailState struct {
	relay versioned[chat.MailRelay]
	// epoch identifies the cluster that may send email. A restore from backup starts a new epoch.
	epoch        versioned[uint64]
	queuedEmails []*QueuedEmail // including finished emails

	invitations []*invitation // including those that have ended
	lastErasure uint64        // log index of the last entry that erased an invitation or offer
}

// accountEmailState is an account's email state.
type accountEmailState struct {
	status                       versioned[chat.Email]
	confirmedBy                  versioned[chat.DeviceID]
	confirm, reset               *QueuedEmail // the newest email of each kind, or nil
	invitation                   chat.InviteHash
	offeredAddress               versioned[emailOffer]
	confirmationLimit, linkLimit leakyBucket
	missedMessages               []*Alert // missed messages, including ended alerts
	lastBatch                    versioned[uint64]
}

// leakyBucket rate-limits emails. It drains at one email per hour.
type leakyBucket struct{ level, at int64 }

func (b leakyBucket) levelAt(now int64) int64 { return max(0, b.level-(now-b.at)) }

func (b leakyBucket) isExhausted(now, most int64) bool { return b.levelAt(now)+hour > most*hour }

func (b *leakyBucket) add(now int64) { *b = leakyBucket{b.levelAt(now) + hour, now} }

// MailRelay returns the configuration of the outgoing mail server at a log position.
func (m *Model) MailRelay(pos uint64) chat.MailRelay { return m.mail.relay.at(pos) }

func (m *Model) hasRelay(pos uint64) bool { return m.MailRelay(pos).Server != "" }

// MailUnconfirmed reports whether a restored cluster, identified by its epoch, has inherited a mail relay that it may
// not use until an operator confirms the restore.
func (m *Model) MailUnconfirmed(pos, epoch uint64) bool {
	return m.hasRelay(pos) && m.mail.epoch.at(pos) != epoch
}

// Email returns the account's address and its status at a position.
func (a *Account) Email(pos uint64) chat.Email { return valueIf(a.has(pos), a.mail.status.at(pos)) }

// EmailedCodes returns the hashes of the account's newest confirmation link and reset link.
func (a *Account) EmailedCodes() (confirm, reset chat.InviteHash) {
	return cmp.Or(a.mail.confirm, &QueuedEmail{}).Link.Hash, cmp.Or(a.mail.reset, &QueuedEmail{}).Link.Hash
}

func (m *Model) changeEmail(a *Account, change func(*chat.Email)) {
	e := a.Email(Now)
	change(&e)
	a.mail.status.set(m.stamp.Index, e)
}

// isEmail validates an address. It detects only the errors that workloads produce.
func isEmail(address string) bool {
	local, domain, _ := strings.Cut(address, "@")
	return strings.Contains(domain, ".") && !strings.HasSuffix(local, ".") && !strings.ContainsAny(address, " \n")
}

func (m *Model) emailCommand(d *Device, cmd chat.Command) (r chat.Result) {
	by := m.expected.caller
	switch c := cmd.(type) {
	case chat.SetMailRelay:
		m.setMailRelay(c)
	case chat.SetEmail:
		r.Code = m.setEmail(d, c)
	case chat.ConfirmEmail:
		r.Code = m.confirmEmail(by, c)
	case chat.RemoveEmail:
		a, code := m.targetAccount(c.Name, by, Now)
		if code != chat.OK {
			return errorResult(code)
		}
		m.expected.auditPrefix = valueIf(a != by && a.Email(Now).Address != "", "removed the email address of "+a.Name)
		m.notifyOldAddress(a)
		m.removeEmail(a)
		r.UID = a.UID
	case chat.SetEmailNotify:
		m.changeEmail(by, func(e *chat.Email) {
			e.Off = !c.On
			e.Bounced = e.Bounced && !c.On
		})
	case chat.StopMail:
		a := m.Account(c.Account)
		r.Sent = a != nil && a.Email(Now).Address != "" && a.Email(Now).Version == c.Version
		if r.Sent {
			m.changeEmail(a, func(e *chat.Email) { e.Off = true })
		}
	case chat.RequestReset:
		r.Sent = m.requestReset(m.Account(c.Account), c)
	case chat.MailInvite:
		return m.mailInvite(by, c)
	case chat.ResendInvite:
		return m.resendInvite(c)
	case chat.AnswerEmailOffer:
		r.Code = m.answerEmailOffer(by, c)
	case chat.NoteMailFailures:
		for _, uid := range c.Resume {
			m.resumeEmail(m.Account(uid))
		}
	case chat.ResumeMail:
		for _, a := range m.accounts {
			m.resumeEmail(a)
		}
	case chat.Mailed:
		for _, item := range c.Done {
			m.applyEmailResult(item)
		}
	}
	return r
}

// setMailRelay assumes a valid configuration, because workloads produce no other.
func (m *Model) setMailRelay(c chat.SetMailRelay) {
	m.expected.auditPrefix = cmp.Or(valueIf(c.Relay.Server == "", "turned email off"), "set the mail relay")
	if len(m.mail.relay) == 0 {
		m.mail.epoch.set(m.stamp.Index, c.Epoch)
	}
	m.mail.relay.set(m.stamp.Index, c.Relay)
	if !m.allowsEmailResets(Now) {
		m.cancelEmailedResets()
	}
}

func (m *Model) confirmMail(epoch uint64) {
	if m.mail.epoch.now() != epoch {
		m.mail.epoch.set(m.stamp.Index, epoch)
		m.cancelEmailedResets()
	}
}

func (m *Model) cancelEmailedResets() {
	for _, a := range m.accounts {
		a.mail.reset.cancel()
	}
}

func (m *Model) validateEmailRequest(address string, link chat.MailLink) chat.Code {
	return cmp.Or(valueIf(!m.hasRelay(Now), chat.MailOff),
		valueIf(!isEmail(address) || link.Hash == chat.InviteHash{}, chat.BadEmail),
		valueIf(m.isMailQueueFull(), chat.TooManyEmails))
}

func (m *Model) setEmail(d *Device, c chat.SetEmail) chat.Code {
	a := d.Account
	code := cmp.Or(valueIf(a.IsIntegration(), chat.IsBot), m.validateEmailRequest(c.Address, c.Link),
		valueIf(a.mail.confirmationLimit.isExhausted(m.stamp.Time, 5), chat.TooManyEmails), m.requireRecentAuth(d))
	if code == chat.OK {
		a.mail.confirmationLimit.add(m.stamp.Time)
		a.mail.confirm = m.queueEmail(chat.ConfirmMail, a, c.Address, c.Link, day)
		m.changeEmail(a, func(e *chat.Email) { e.Pending = c.Address })
	}
	return code
}

func (m *Model) confirmEmail(a *Account, c chat.ConfirmEmail) chat.Code {
	if !a.mail.confirm.accepts(c.Hash, m.stamp.Time) {
		return chat.NoSuchConfirmation
	}
	m.confirmAddress(a, a.mail.confirm.To)
	return chat.OK
}

func (m *Model) confirmAddress(a *Account, address string) {
	old := a.Email(Now)
	if address != old.Address {
		m.notifyOldAddress(a)
	}
	hasUnsubscribed := old.Address != "" && old.Off
	a.mail.status.set(m.stamp.Index, chat.Email{Address: address, Off: hasUnsubscribed, Version: m.stamp.Index})
	m.recordAddressDevice(a)
	m.cancelEmailedLinks(a)
}

// ownerOfAddress returns the name of the account that has confirmed an address, unless another active account has too.
func (m *Model) ownerOfAddress(address string) string {
	owners := filter(m.accounts, func(a *Account) bool {
		return a.Exists() && address != "" && lowerASCII(a.Email(Now).Address) == lowerASCII(address)
	})
	if active := filter(owners, func(a *Account) bool { return !a.Suspended }); len(active) > 0 {
		owners = active
	}
	if len(owners) != 1 {
		return ""
	}
	return owners[0].Name
}

// NormalizeCommand returns a command as it would enter the log now: in a sign-in, an email address becomes its owner's
// name.
func (m *Model) NormalizeCommand(cmd chat.Command) chat.Command {
	if login, ok := cmd.(chat.Login); ok && strings.Contains(login.Name, "@") {
		login.Name = cmp.Or(m.ownerOfAddress(login.Name), login.Name)
		return login
	}
	return cmd
}

func (m *Model) notifyOldAddress(a *Account) {
	if old := a.Email(Now).Address; old != "" && m.hasRelay(Now) {
		m.queueEmail(chat.ChangedMail, a, old, chat.MailLink{}, 7*day)
	}
}

func (m *Model) removeEmail(a *Account) {
	m.changeEmail(a, func(e *chat.Email) { *e = chat.Email{Off: e.Off || e.FromSSO} })
	m.cancelEmailedLinks(a)
	for _, alert := range a.mail.missedMessages { // even if the same entry adds an address from SSO
		alert.until = cmp.Or(alert.until, m.stamp.Index)
	}
}

func (m *Model) cancelEmailedLinks(a *Account) {
	a.mail.offeredAddress.set(m.stamp.Index, emailOffer{})
	a.mail.confirm.cancel()
	a.mail.reset.cancel()
	m.changeEmail(a, func(e *chat.Email) { e.Pending = "" })
}

func (m *Model) takeSSOAddress(a *Account, address string) {
	m.changeEmail(a, func(e *chat.Email) {
		isConfirmed := e.Address != "" && !e.FromSSO
		if m.hasRelay(Now) && isEmail(address) && !isConfirmed && address != e.Address {
			*e = chat.Email{Address: address, Pending: e.Pending, Off: e.Off, FromSSO: true, Version: m.stamp.Index}
		}
	})
}

func (m *Model) allowsEmailResets(pos uint64) bool {
	return m.hasRelay(pos) && !m.MailRelay(pos).NoResets && m.settings.passwords
}

func (m *Model) mayResetByEmail(a *Account) bool {
	isConfirmed := a.Email(Now).Address != "" && !a.Email(Now).FromSSO
	usesSSO := m.isLinked(a, Now) || m.mustLink(a, Now) || a.noPassword.now()
	return m.allowsEmailResets(Now) && isConfirmed && !usesSSO && !a.Suspended
}

func (m *Model) hasEmailedReset(a *Account, code chat.InviteHash) bool {
	return m.mayResetByEmail(a) && a.mail.reset.accepts(code, m.stamp.Time)
}

// hasReset reports whether a code belongs to a valid password reset link for the account, whether the link was emailed
// or created by an administrator or operator.
func (m *Model) hasReset(a *Account, code chat.InviteHash) bool {
	return m.hasEmailedReset(a, code) || (a.resetLink.now().hash == code && m.stamp.Time < a.resetLink.now().expires)
}

func (m *Model) requestReset(a *Account, c chat.RequestReset) bool {
	if a == nil || !m.mayResetByEmail(a) || c.Address != a.Email(Now).Address {
		return false
	}
	if _, last := a.EmailedCodes(); last == c.Link.Hash || a.mail.linkLimit.isExhausted(m.stamp.Time, 3) {
		return false
	}
	open := count(m.accounts, func(o *Account) bool {
		_, code := o.EmailedCodes()
		return o.Exists() && o.mail.reset.accepts(code, m.stamp.Time)
	})
	if open >= m.sizes.EmailedResets || m.isMailQueueFull() {
		return false
	}
	a.mail.linkLimit.add(m.stamp.Time)
	a.mail.reset = m.queueEmail(chat.ResetMail, a, c.Address, c.Link, hour)
	return true
}

func (m *Model) mailInvite(by *Account, c chat.MailInvite) (r chat.Result) {
	a := m.AccountNamed(c.Name, Now)
	switch code := m.validateEmailRequest(c.Address, c.Link); {
	case code != chat.OK:
		return errorResult(code)
	case c.Name != "" && c.Rooms != "":
		return errorResult(chat.NotAllowed)
	case a == nil && m.findValidInvite(c.Link.Hash) != nil:
		return r
	case c.Name == "":
		r = m.createInvite(by,
			chat.CreateInvite{Hash: c.Link.Hash, Uses: 1, LifeNs: c.LifeNs, Admin: c.Admin, Guest: c.Guest, Rooms: c.Rooms})
	case a == nil:
		return errorResult(chat.NoSuchUser)
	case !m.Unclaimed(a, Now):
		return errorResult(chat.NotAllowed)
	case m.hasReset(a, c.Link.Hash), c.KeepOpen && m.hasReset(a, a.mail.invitation):
		return r
	default:
		r = m.createReset(by, chat.CreateReset{Name: c.Name, Hash: c.Link.Hash, LifeNs: c.LifeNs})
	}
	if r.Code != chat.OK {
		return r
	}
	m.sendInvitation(a, by, c.Address, c.Link, c.LifeNs)
	m.expected.auditPrefix = "emailed "
	r.Sent = true
	return r
}

func (m *Model) emailDifference(a *Account, got *replica.EmailState, pos uint64) *difference {
	e := a.Email(pos)
	// The offer may have expired since the entry at pos. CompareInvitations finds one that is missing.
	offered := valueIf(got.Offered != "", a.mail.offeredAddress.at(pos).address)
	return valueDifference(*got, replica.EmailState{Address: e.Address, Pending: e.Pending, FromSSO: e.FromSSO, Off: e.Off,
		Bounced: e.Bounced, Available: m.hasRelay(pos), Resets: m.allowsEmailResets(pos), Offered: offered}, formatFields)
}
