package chatmodel

import (
	"slices"

	"parley/core/chat"
)

// This file derives from the log which emails may be sent, and which must be. The two differ because a leader discards
// an email that is unwanted when it checks, even if the email becomes wanted again. The "email" checker uses both.

// QueuedEmail is a queued email of any kind except one about missed messages (chat.MissedMail).
type QueuedEmail struct {
	Kind    chat.MailKind
	Entry   uint64
	Account *Account // nil for an invitation to a new user
	To      string
	Link    chat.MailLink
	Expires int64 // cluster time

	cancelled   bool // its confirmation or reset link was cancelled
	finished    bool
	undelivered bool // it finished without reaching its recipient
	wanted      versioned[bool]
}

func (m *Model) queueEmail(kind chat.MailKind, a *Account, to string, link chat.MailLink, lifetime int64) *QueuedEmail {
	l := &QueuedEmail{Kind: kind, Entry: m.stamp.Index, Account: a, To: to, Link: link, Expires: m.stamp.Time + lifetime}
	m.mail.queuedEmails = append(m.mail.queuedEmails, l)
	return l
}

// isMailQueueFull reports whether commands that email a link are rejected. An obsolete email takes up space until the
// leader has finished with it, unless its address had to be erased.
func (m *Model) isMailQueueFull() bool {
	return count(m.mail.queuedEmails, func(l *QueuedEmail) bool {
		v := firstMatch(m.mail.invitations, func(v *invitation) bool { return v.QueuedEmail == l })
		hasEnded := v != nil && (v.delivery.now() == 0 || m.stamp.Time >= v.Expires)
		return !l.finished && !hasEnded && (l.Account == nil || l.Account.Exists())
	}) >= m.sizes.QueuedEmails
}

func (l *QueuedEmail) cancel() {
	if l != nil {
		l.cancelled = true
	}
}

// finish takes an email out of the queue. If it was an invitation and was not delivered, it no longer stops a
// MailInvite with KeepOpen from sending another.
func (l *QueuedEmail) finish(isUndelivered bool) {
	isInvitation := l.Kind == chat.InviteMail && l.Account != nil && l.Account.mail.invitation == l.Link.Hash
	if isInvitation && isUndelivered && !l.finished {
		l.Account.mail.invitation = chat.InviteHash{}
	}
	l.undelivered = l.undelivered || (isUndelivered && !l.finished)
	l.finished = true
}

func (l *QueuedEmail) accepts(code chat.InviteHash, now int64) bool {
	return l != nil && !l.cancelled && l.Link.Hash == code && now < l.Expires
}

// QueuedEmails returns all emails that were ever queued.
func (m *Model) QueuedEmails() []*QueuedEmail { return m.mail.queuedEmails }

// QueuedEmail returns the email that an entry queued, or nil.
func (m *Model) QueuedEmail(entry uint64) *QueuedEmail {
	return firstMatch(m.mail.queuedEmails, func(l *QueuedEmail) bool { return l.Entry == entry })
}

// MayBeSent reports whether the email may be sent at a log position.
func (l *QueuedEmail) MayBeSent(pos uint64) bool { return l.wanted.at(pos) }

// MustBeSent reports whether the email must still be sent: it has been valid ever since it was queued, and has not expired
// at the given cluster time.
func (l *QueuedEmail) MustBeSent(now int64) bool { return len(l.wanted) == 1 && now < l.Expires }

func (m *Model) isLinkValid(l *QueuedEmail) bool {
	switch a := l.Account; {
	case a == nil:
		return m.findValidInvite(l.Link.Hash) != nil
	case !a.Exists():
		return false
	case l.Kind == chat.ConfirmMail:
		return a.mail.confirm.accepts(l.Link.Hash, m.stamp.Time)
	default:
		return l.Kind == chat.ChangedMail || m.hasReset(a, l.Link.Hash)
	}
}

// MissedMessagesAt lists the messages that an email to the account may report at a position.
func (m *Model) MissedMessagesAt(a *Account, pos uint64) []*Alert {
	return filter(a.mail.missedMessages, func(alert *Alert) bool { return alert.has(pos) && m.isMissed(alert, pos) })
}

// PendingMissedMessages lists the messages that an email must report, unless they are too old at a cluster time.
func (a *Account) PendingMissedMessages(now int64) []*Alert {
	return filter(a.mail.missedMessages, func(alert *Alert) bool {
		return alert.until == 0 && !alert.maybeSkipped && now-alert.Time < 7*day
	})
}

func (m *Model) isMissed(alert *Alert, pos uint64) bool {
	a := alert.Member.Account
	isPersonal := alert.mentioned.at(pos) || alert.Member.Conversation.IsDirect() || alert.Member.Conversation.IsGroup()
	hasLeft := a.suspended.at(pos) || a.ssoIdentity.at(pos).removed
	return isPersonal && !hasLeft && m.SuppressionReason(alert, pos) == ""
}

func (m *Model) receivesEmails(a *Account) bool {
	e := a.Email(Now)
	return m.hasRelay(Now) && e.Address != "" && !e.Off && !e.Bounced
}

// updateEmails runs after each command. It updates which queued emails are still valid, and which messages each account
// has missed.
func (m *Model) updateEmails(cmd chat.Command) {
	if len(m.mail.relay) == 0 {
		return
	}
	for _, l := range m.mail.queuedEmails {
		if !m.hasRelay(Now) {
			l.finish(true)
		}
		l.wanted.set(m.stamp.Index, !l.finished && m.isLinkValid(l))
	}
	m.updateInvitations()
	if msg := m.expected.message; msg != nil && !msg.Notice && !m.expected.silent {
		for _, member := range m.Conversation(msg.Conversation).Members {
			m.addMissed(member, msg)
		}
	}
	for _, a := range m.accounts {
		for _, alert := range a.mail.missedMessages {
			if alert.until == 0 {
				m.updateMissed(alert, cmd)
			}
		}
	}
}

func (m *Model) updateMissed(alert *Alert, cmd chat.Command) {
	member := alert.Member
	text := alert.At(Now)
	if text.Edited == m.stamp.Index {
		alert.mentioned.set(m.stamp.Index, alert.mentioned.now() && member.isMentioned(alert.Message))
	}
	isGone := text.Unsent() || m.IsErased(alert.Message, Now) || !member.has(Now)
	if isGone || alert.isRead() || m.readsThreadOf(alert, cmd) || !m.receivesEmails(member.Account) {
		alert.until = m.stamp.Index
	} else if !m.isMissed(alert, Now) {
		alert.maybeSkipped = true
	}
}

func (m *Model) readsThreadOf(alert *Alert, cmd chat.Command) bool {
	r := m.expected.result
	if r.Code != chat.OK || m.expected.caller != alert.Member.Account || r.Conversation != alert.Conversation {
		return false
	}
	switch c := cmd.(type) {
	case chat.MarkThread:
		return !c.Back && c.Root == alert.threadRoot() && alert.Seq <= c.Seq
	case chat.Follow:
		return c.Stop && c.Seq == alert.threadRoot()
	}
	return false
}

func (m *Model) addMissed(member *Membership, msg *Message) {
	a := member.Account
	if a.UID == msg.Author || !m.receivesEmails(a) {
		return
	}
	alert := m.newAlert(member, msg)
	if !m.isMissed(alert, Now) {
		return
	}
	// The model does not know which unwanted messages core still holds, so it counts all that may take up space.
	held := filter(a.mail.missedMessages, func(old *Alert) bool { return old.Index > a.mail.lastBatch.now() })
	near := filter(held, func(old *Alert) bool { return old.Member == member && old.threadRoot() == alert.threadRoot() })
	if len(held) >= m.sizes.Alerts {
		allowEvictingNewest(held)
	}
	if len(held) >= m.sizes.Alerts || len(near) >= m.sizes.AlertsInPlace {
		allowEvictingNewest(near)
	}
	a.mail.missedMessages = append(a.mail.missedMessages, alert)
}

// allowEvictingNewest allows core to evict the newest missed message that must still be reported.
func allowEvictingNewest(list []*Alert) {
	for _, alert := range slices.Backward(list) {
		if alert.until == 0 && !alert.maybeSkipped {
			alert.maybeSkipped = true
			return
		}
	}
}

// LastMissedMailBatch returns the log indexes that opened and closed the account's last batch of missed messages, which
// one email reports. It considers only batches that were closed by a log position, and returns zeros if there is none.
func (a *Account) LastMissedMailBatch(pos uint64) (opened, closed uint64) {
	for _, v := range slices.Backward(a.mail.lastBatch) {
		if v.since <= pos {
			return v.value, v.since
		}
	}
	return 0, 0
}

// applyEmailResult records that the leader has finished with an email. It trusts the leader's report, because the
// "email" checker has already verified it.
func (m *Model) applyEmailResult(item chat.MailedItem) {
	entry := item.Letter.Entry
	if l := m.QueuedEmail(entry); l != nil {
		l.finish(item.Bounced)
		return
	}
	a := m.Account(item.Letter.Account)
	if a == nil || entry <= a.mail.lastBatch.now() {
		return
	}
	a.mail.lastBatch.set(m.stamp.Index, entry)
	for _, alert := range a.mail.missedMessages {
		if alert.until == 0 && alert.Index < entry {
			alert.until = m.stamp.Index
		}
	}
	if e := a.Email(Now); item.Bounced && e.Address != "" && e.Version < entry {
		m.changeEmail(a, func(e *chat.Email) { e.Bounced = true })
	}
}
