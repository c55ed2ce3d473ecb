package replica

import (
	"parley/core/chat"
	"parley/core/replica/internal/mailer"
	"parley/core/replica/internal/notify"
)

// Mail asks the I/O layer for one attempt to deliver an email through the SMTP server in Relay. Team is the team's
// name, or empty. The attempt must start immediately, because permissions have just been checked. The I/O layer
// responds with a MailDone, and leaves retries to the replica.
type Mail = mailer.Mail

// MaxMailsInFlight is the maximum number of email delivery attempts in progress at a time. One more may start for an
// urgent email, such as a password reset.
const MaxMailsInFlight = mailer.MaxInFlight

// MailDone reports the Outcome of the Mail with the same ID. Why explains a failure, and never contains an address.
// ID 0 reports an operator's test email, which can show that a failing relay works again.
type MailDone mailer.MailDone

func (MailDone) isInput() {}

// MailOutcome is the result of a delivery attempt.
type MailOutcome = mailer.Outcome

// The results of a delivery attempt.
const (
	MailAccepted = mailer.Accepted // the relay will deliver the email
	MailBounced  = mailer.Bounced  // the relay says that the recipient's mailbox doesn't exist
	MailDropped  = mailer.Dropped  // this email can never be sent
	MailDeferred = mailer.Deferred // the relay temporarily rejected this recipient
	MailFailed   = mailer.Failed   // any other error. The relay may still have accepted the email
	MailRejected = mailer.Rejected // the relay permanently rejected this email, but not because of its address

	MailThrottled    = mailer.Throttled    // the relay is busy, or a rate limit or quota is exhausted
	MailUnrecognized = mailer.Unrecognized // the relay rejected the recipient, which may or may not exist
	MailUnconfirmed  = mailer.Unconfirmed  // the whole email was submitted, but the relay did not respond
)

// MailStatus reports whether email is On, how many emails are Waiting, and how many of this replica's attempts were
// Accepted, Bounced or Failed. Unconfirmed means that the cluster was restored and sends nothing until
// chat.ConfirmRestore. FailingFor is the time from the first to the last failure since the last success, and Failure is
// the last reason. RejectsEveryone means that the relay has permanently rejected several recipients in a row.
type MailStatus = mailer.Status

// MailStatus returns the state of email delivery after the last Step. It is zero while the log is being repaired,
// because the chat state is not loaded then.
func (m *Machine) MailStatus() MailStatus {
	if m.mending != nil {
		return MailStatus{}
	}
	return m.mailer.Status(m.mailHost())
}

// ShowEmail asks for the email status of the device's account. The response is Reply.Email.
type ShowEmail struct{}

// EmailState is the response to ShowEmail. Push.NotifyChanged tells the client when to ask again.
type EmailState struct {
	// Address is the account's email address, and Pending is a new address that has not been confirmed yet.
	Address, Pending string
	// These fields say whether the identity provider verified the address, whether the user has turned off
	// missed-message emails, and whether the SMTP relay has permanently rejected the address.
	FromSSO, Off, Bounced bool

	Available bool // whether the cluster has an SMTP relay
	Resets    bool // the cluster offers password resets by email

	// Offered is the address of the invitation that the user has just joined with. See chat.AnswerEmailOffer.
	Offered string
}

func (ShowEmail) price(*Machine) (messages, bytes int) { return 0, 0 }

func (ShowEmail) answer(m *Machine, a asking) {
	mail := m.chat.Mail()
	e := mail.Email(a.uid)
	m.respondNow(a, Reply{Email: &EmailState{
		Address: e.Address, Pending: e.Pending, FromSSO: e.FromSSO, Off: e.Off, Bounced: e.Bounced,
		Available: mail.Relay().IsOn(), Resets: mail.OffersResets(),
		Offered: mail.OfferedAddress(a.uid, m.clusterNow(m.now)),
	}})
}

// ListMailFailures asks which emails have failed and whose address has bounced. Only administrators may use it. The
// response is Reply.MailFailures.
type ListMailFailures struct{}

// MailFailureList is the response to ListMailFailures.
type MailFailureList struct {
	List    []chat.MailFailure
	More    bool // the list was truncated
	Waiting int  // the number of queued emails, including those that have not failed
}

func (ListMailFailures) price(m *Machine) (messages, bytes int) {
	return 0, m.chat.Sizes().ListedMailFailures * listItemBytes
}

func (ListMailFailures) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		m.respondWithList(a, Reply{MailFailures: m.MailFailures()})
	}
}

// MailFailures lists the failed emails for an operator, without a permission check. It reflects the state after the
// last Step.
func (m *Machine) MailFailures() *MailFailureList {
	mail := m.chat.Mail()
	list := mail.Failures(m.clusterNow(m.now))
	most := m.chat.Sizes().ListedMailFailures
	return &MailFailureList{list[:min(len(list), most)], len(list) > most, len(mail.Queued())}
}

// mailHost gives the mailer access to the replica, by implementing mailer.Host. The mailer shares the push notifier's
// leader lease and its rule for quiet hours.
type mailHost struct{ host }

func (m *Machine) mailHost() mailHost { return mailHost{host{m}} }

func (h mailHost) HoldsLease() bool           { return h.m.notifier.HoldsLease(h.m.notifyHost()) }
func (h mailHost) Applied() uint64            { return uint64(h.m.applied) }
func (h mailHost) IsSilent(uid chat.UID) bool { return notify.IsSilent(h.m.notifyHost(), uid) }
func (h mailHost) EndLocalTimes()             { h.m.wall.ExtendLocalTimes(h.m.now) }
func (h mailHost) Send(mail Mail)             { h.m.out.Mails = append(h.m.out.Mails, mail) }
