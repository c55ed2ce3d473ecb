package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "email" checker verifies the email guarantee (G25). It compares each attempt and each committed result with
// package chatmodel, and never reads core's queue. It uses the "notifications" checker's record of each server's term
// and clock.

const ofEmail = "email"

// Coverage points that simulation runs also use to trigger faults.
const (
	EmailSent     plan.Mark = "email sent"
	EmailAccepted plan.Mark = "email accepted, and the result not committed yet"
)

const (
	emailedAgain    plan.Mark = "accepted email repeated by another leader"
	emailedLate     plan.Mark = "email from an earlier term"
	emailedMissed   plan.Mark = "email about missed messages"
	emailedRestored plan.Mark = "email sent by a restored cluster"
)

func emailChecker() Checker {
	return Checker{
		Name:   ofEmail,
		Demand: "every email that is due reaches the relay, with the same ID on every retry, and no other email is sent",
		Marks:  []plan.Mark{EmailSent, EmailAccepted, emailedAgain, emailedLate, emailedMissed, emailedRestored},
		Begin: func(k *Checks) Hooks {
			applied := func(AppliedCommand) {
				if !k.reporter.Failed() {
					k.Ledger.Model.CompareInvitations(k.Ledger.Chat)
				}
			}
			if !k.w.Plan().HasNotifications() {
				return Hooks{Applied: applied}
			}
			c := &emailCheck{k: k, attempts: map[mailAttemptID]mailAttempt{},
				finalResponseTerm: map[chat.LetterID]raft.Term{},
				isNotBounce:       map[chat.LetterID]bool{}, relayChangedMeanwhile: map[chat.LetterID]bool{},
				firstRejectedAddress: map[raft.Term]string{}, newestBatch: map[chat.UID]uint64{}}
			return Hooks{Output: c.recordResult, Replying: c.stepped, Committed: c.committed, Applied: applied}
		},
	}
}

// emailCheck is the state of the "email" checker. Its maps are never iterated, so map order can't affect determinism.
type emailCheck struct {
	k        *Checks
	attempts map[mailAttemptID]mailAttempt
	// finalResponseTerm holds, for each email that the mail relay has accepted, bounced or dropped, the Raft term in which it
	// was sent.
	finalResponseTerm map[chat.LetterID]raft.Term
	// isNotBounce reports, for each email, whether the relay's final response was anything but a bounce. A leader may
	// distrust a bounce and retry.
	isNotBounce map[chat.LetterID]bool
	// relayChangedMeanwhile reports, for each email, whether the relay's configuration changed while the server waited
	// for the final response.
	relayChangedMeanwhile map[chat.LetterID]bool
	// firstRejectedAddress is the first address that the relay rejected in each term. It is "" once the relay has
	// rejected a second address.
	firstRejectedAddress map[raft.Term]string
	// newestBatch holds, for each account, the log index of the newest missed-message email that a server has tried to
	// send.
	newestBatch map[chat.UID]uint64
}

type mailAttemptID struct {
	server      raft.ID
	incarnation int
	id          uint64
}

type mailAttempt struct {
	emailID chat.LetterID
	term    raft.Term
	to      string
	pos     uint64 // the last entry that the server had applied when the attempt started
}

func (c *emailCheck) recordResult(step view.Step) {
	in, ok := step.In.(replica.MailDone)
	if !ok {
		return
	}
	v := step.Server
	if in.ID == 0 { // an operator's test email; if it is accepted, the leader may distrust earlier bounces
		if in.Outcome == replica.MailAccepted {
			c.firstRejectedAddress[v.LeaderTerm()] = ""
		}
		return
	}
	a := c.attempts[mailAttemptID{v.ID, v.Life, in.ID}]
	if in.Outcome == replica.MailAccepted || in.Outcome == replica.MailBounced || in.Outcome == replica.MailDropped {
		c.finalResponseTerm[a.emailID] = a.term
		c.isNotBounce[a.emailID] = in.Outcome != replica.MailBounced
		c.relayChangedMeanwhile[a.emailID] = c.wasReconfigured(a.pos, uint64(v.Status.Applied))
		c.k.markOn(in.Outcome == replica.MailAccepted, EmailAccepted, v.Name)
	}
	switch in.Outcome {
	case replica.MailBounced, replica.MailUnrecognized, replica.MailRejected, replica.MailDeferred:
		if first, found := c.firstRejectedAddress[a.term]; !found {
			c.firstRejectedAddress[a.term] = a.to
		} else if first != a.to {
			c.firstRejectedAddress[a.term] = ""
		}
	}
}

// wasReconfigured reports whether the relay's configuration changed between two log positions.
func (c *emailCheck) wasReconfigured(from, to uint64) bool {
	m := c.k.Ledger.Model
	for pos := from; pos < to; pos++ {
		if m.MailRelay(pos+1) != m.MailRelay(pos) {
			return true
		}
	}
	return false
}

// isFinished reports whether the leader of a term has had a final response for an email. A leader may distrust a bounce
// once the relay has rejected a second recipient, or if the configuration changed during the attempt.
func (c *emailCheck) isFinished(id chat.LetterID, term raft.Term) bool {
	isCredible := c.firstRejectedAddress[term] != "" && !c.relayChangedMeanwhile[id]
	return c.finalResponseTerm[id] == term && (c.isNotBounce[id] || isCredible)
}

func (c *emailCheck) stepped(step view.Step) {
	k := c.k
	v := step.Server
	forEachProposal(step, func(e *raft.Entry, req *store.Request) {
		mailed, _ := req.Command.(chat.Mailed)
		for _, uid := range mailed.Due {
			a := k.Ledger.Model.Account(uid)
			if a != nil && k.notify.senders[v.ID].isInQuietPeriod(a, uint64(v.Status.Applied)) {
				k.fail(ofEmail, "n%d opened a batch of missed messages during a pause or quiet hours\nit is entry %d, for %q",
					v.ID, e.Index, a.Name)
			}
		}
	})
	for i := range v.Out.Mails {
		mail := &v.Out.Mails[i]
		k.Looked(ofEmail)
		if rule := c.describeViolation(v, mail); rule != "" {
			k.fail(ofEmail, "n%d %s\nit has applied %d entries, and sent %s",
				v.ID, rule, v.Status.Applied, describe.Email(&mail.Letter))
			return
		}
		id := chat.LetterID{Entry: mail.Entry, Account: mail.Account}
		c.attempts[mailAttemptID{v.ID, v.Life, mail.ID}] = mailAttempt{id, v.LeaderTerm(), mail.To,
			uint64(v.Status.Applied)}
		if mail.Kind == chat.MissedMail {
			c.newestBatch[mail.Account] = max(c.newestBatch[mail.Account], mail.Entry)
		}
		k.markOn(true, EmailSent, v.Name)
		k.markOn(c.finalResponseTerm[id] != 0, emailedAgain, v.Name)
		k.markOn(k.Log[mail.Entry-1].Term < v.LeaderTerm(), emailedLate, v.Name)
		k.markOn(mail.Kind == chat.MissedMail, emailedMissed, v.Name)
		k.markOn(k.w.Epoch() > 1, emailedRestored, v.Name)
	}
}

// describeViolation describes the first rule that an attempt to deliver an email violates, or returns "".
func (c *emailCheck) describeViolation(v *view.Server, mail *replica.Mail) string {
	m := c.k.Ledger.Model
	s := &c.k.notify.senders[v.ID]
	pos := uint64(v.Status.Applied)
	switch l := m.QueuedEmail(mail.Entry); {
	case s.term == 0 || int(pos) < s.recentLogLengths[0].entries:
		return "sent an email, although a quorum has not recently confirmed it as leader"
	case mail.Relay != m.MailRelay(pos) || mail.Relay.Server == "":
		return "used a mail relay that is not configured"
	case m.MailUnconfirmed(pos, c.k.w.Epoch()):
		return "sent an email from a restored cluster before an operator confirmed the restore"
	case c.isFinished(chat.LetterID{Entry: mail.Entry, Account: mail.Account}, s.term):
		return "resent an email after the relay's final response"
	case mail.Kind == chat.MissedMail:
		a := m.Account(mail.Account)
		return cmp.Or(c.describeBatchViolation(a, mail.Entry), c.describeContentViolation(a, mail, pos),
			describeQuietHoursViolation(a, s, pos))
	case l == nil || !l.MayBeSent(pos):
		return "sent an email that was never queued, or whose link was cancelled"
	case l.Kind != mail.Kind || l.To != mail.To || l.Link != mail.Link:
		return "sent a link to the wrong address, or sent the wrong link\nexpected " + describeQueuedEmail(l)
	}
	return ""
}

// describeBatchViolation checks that an email about missed messages has a stable ID and is sent neither too early nor
// too often. It describes the violation, or returns "".
func (c *emailCheck) describeBatchViolation(a *chatmodel.Account, entry uint64) string {
	m := c.k.Ledger.Model
	cmd, _ := m.CommandAt(entry)
	mailed, _ := cmd.(chat.Mailed)
	previous, closed := a.LastMissedMailBatch(entry)
	attempted := c.newestBatch[a.UID]
	if !slices.Contains(mailed.Due, a.UID) || (previous < attempted && attempted < entry) {
		return "sent an email with an ID that would change on a retry"
	}
	delay := cmp.Or(m.MailRelay(entry).DelayNs, int64(15*time.Minute))
	opened := int64(c.k.Log[entry-1].Time)
	if missed := m.MissedMessagesAt(a, entry); len(missed) == 0 || opened-missed[0].Time < delay {
		return "sent an email about missed messages before the delay had passed\n" + c.describeOldest(missed, opened, delay)
	}
	if closed != 0 && opened-int64(c.k.Log[closed-1].Time) < 4*m.MailRelay(closed).DelayNs {
		return fmt.Sprintf("sent emails to an account too often\nentry %d finished the previous one, only %v earlier",
			closed, time.Duration(opened-int64(c.k.Log[closed-1].Time)))
	}
	return ""
}

func (c *emailCheck) describeOldest(missed []*chatmodel.Alert, now, delay int64) string {
	if len(missed) == 0 {
		return "the account had missed no message"
	}
	return fmt.Sprintf("the delay is %v, and the oldest message was %v old: %s",
		time.Duration(delay), time.Duration(now-missed[0].Time), c.k.Ledger.Model.AlertText(missed[0]))
}

// describeQueuedEmail describes an email that the model has queued.
func describeQueuedEmail(l *chatmodel.QueuedEmail) string {
	return describe.Email(&chat.Letter{Kind: l.Kind, Entry: l.Entry, To: l.To, Link: l.Link})
}

func (c *emailCheck) describeContentViolation(a *chatmodel.Account, mail *replica.Mail, pos uint64) string {
	m := c.k.Ledger.Model
	if e := a.Email(pos); mail.To != e.Address || mail.Version != e.Version {
		return fmt.Sprintf("sent an email to an address that is not the account's\nexpected %q in version %d, got version %d",
			e.Address, e.Version, mail.Version)
	}
	reports := func(p chat.Missed, author string, alert *chatmodel.Alert) bool {
		want := m.NotificationContent(alert, pos)
		isPlace := p.Conversation == want.Conversation && p.Root == want.Root && p.Room == want.Room
		isAuthor := author == want.Author || alert.Author == 0
		return isPlace && isAuthor && p.Seq <= alert.Seq && alert.Index < mail.Entry
	}
	allowed := m.MissedMessagesAt(a, pos)
	owed := a.PendingMissedMessages(c.k.clusterTimeBound())
	for _, p := range mail.Missed {
		for i, author := range p.Authors {
			if !slices.ContainsFunc(allowed, func(alert *chatmodel.Alert) bool {
				return reports(p, author, alert) && (i > 0 || alert.Seq == p.Seq)
			}) {
				return fmt.Sprintf("emailed about a message that is read, deleted, muted or not in the batch\n"+
					"it is from %s, at or after message %d of conversation %d", author, p.Seq, p.Conversation)
			}
			owed = slices.DeleteFunc(owed, func(alert *chatmodel.Alert) bool { return reports(p, author, alert) })
		}
	}
	switch {
	case len(owed) > 0 && owed[0].Index < mail.Entry:
		return "omitted a missed message from its email\nthe message is " + m.AlertText(owed[0])
	case len(mail.Missed) == 0:
		return "sent an email about missed messages that lists none"
	}
	return ""
}

func describeQuietHoursViolation(a *chatmodel.Account, s *senderFacts, pos uint64) string {
	if s.isInQuietPeriod(a, pos) {
		return "sent an email while notifications were paused or during quiet hours"
	}
	return ""
}

// committed verifies that an email which must be sent leaves the queue only after the relay's final response.
func (c *emailCheck) committed(e *raft.Entry) {
	k := c.k
	req, _ := k.RequestAt(e.Index)
	mailed, _ := req.Command.(chat.Mailed)
	for _, item := range mailed.Done {
		k.Looked(ofEmail)
		if k.rewinding || c.finalResponseTerm[item.Letter] != 0 {
			continue
		}
		if owed := c.describeUnsentEmail(item.Letter, int64(e.Time)); owed != "" {
			k.fail(ofEmail, "an email was dropped before the relay accepted it\nentry %d removed %s", e.Index, owed)
		}
	}
}

// describeUnsentEmail describes an email if it must still be sent, or returns "".
func (c *emailCheck) describeUnsentEmail(id chat.LetterID, now int64) string {
	m := c.k.Ledger.Model
	if l := m.QueuedEmail(id.Entry); l != nil {
		if l.MustBeSent(now) {
			return describeQueuedEmail(l)
		}
		return ""
	}
	if owed := m.Account(id.Account).PendingMissedMessages(now); len(owed) > 0 && owed[0].Index < id.Entry {
		return fmt.Sprintf("the missed-message email of entry %d\nthe message is %s", id.Entry, m.AlertText(owed[0]))
	}
	return ""
}

// clusterTimeBound returns an upper bound for the current cluster time, which keeps advancing after the last entry.
func (k *Checks) clusterTimeBound() int64 {
	return int64(k.Log[len(k.Log)-1].Time) + int64(10*time.Minute)
}

// PendingEmail describes an email whose result has yet to be committed, or returns "". It ignores missed messages of
// accounts that have paused notifications or are in quiet hours at one of the dates.
func (k *Checks) PendingEmail(dates ...int64) string {
	m := k.Ledger.Model
	if m.MailUnconfirmed(chatmodel.Now, k.w.Epoch()) {
		return ""
	}
	for _, l := range m.QueuedEmails() {
		if l.MustBeSent(k.clusterTimeBound()) {
			return "it is " + describeQueuedEmail(l)
		}
	}
	for _, a := range m.Accounts() {
		isSilent := slices.ContainsFunc(dates, func(date int64) bool { return a.IsInQuietPeriod(chatmodel.Now, date) })
		if owed := a.PendingMissedMessages(k.clusterTimeBound()); len(owed) > 0 && !isSilent {
			return "the message is " + m.AlertText(owed[0])
		}
	}
	return ""
}
