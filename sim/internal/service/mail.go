package service

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// MailRelay is the simulated SMTP relay. This file also enforces the deadlines of the "email" checker.

type MailRelay struct {
	*cluster.Cluster
	attempts       uint64
	IsDown         bool                                                                    // a scenario sets this to make every attempt fail
	RespondInstead func(time.Duration, *replica.Mail) (replica.MailOutcome, time.Duration) // a scenario sets this to respond instead

	recent []mailAttempt // the last few attempts, for failure reports
}

// mailAttempt is a delivery attempt and the relay's response.
type mailAttempt struct {
	at      time.Duration
	server  raft.ID
	letter  chat.Letter
	outcome replica.MailOutcome
	after   time.Duration
}

// SetMailRelay returns the command that turns email on for this cluster.
func (mr *MailRelay) SetMailRelay() chat.SetMailRelay {
	return chat.SetMailRelay{Relay: chatfuzz.MailRelay(), Epoch: mr.Epoch()}
}

// sendMails starts the delivery attempts that a step requested.
func (mr *MailRelay) sendMails(s *cluster.Server, out *replica.Output) {
	for i := range out.Mails {
		mail := &out.Mails[i]
		if mr.Tape != nil {
			mr.Say(tape.Node(s.ID), "emails %s", describe.Email(&mail.Letter))
		}
		outcome, after := mr.relayResponse(mail)
		mr.recent = append(mr.recent[max(0, len(mr.recent)-2):],
			mailAttempt{mr.Now(), s.ID, mail.Letter, outcome, after})
		done := replica.MailDone{ID: mail.ID, Outcome: outcome}
		s.Later(after, "mail-done", func() { s.Take(done) })
	}
}

// relayResponse fails, defers or delays half of the attempts until the faults have healed.
func (mr *MailRelay) relayResponse(mail *replica.Mail) (replica.MailOutcome, time.Duration) {
	mr.attempts++
	r := mr.Roll("mail", mr.attempts)
	after := r.Between(time.Millisecond, 60*time.Millisecond)
	switch fault := r.UpTo(6); {
	case mr.IsDown:
		return replica.MailFailed, after
	case strings.HasPrefix(mail.To, "unknown@"):
		return replica.MailBounced, after
	case mr.RespondInstead != nil:
		return mr.RespondInstead(mr.Now(), mail)
	case mr.Healed():
	case fault == 0:
		return replica.MailFailed, r.Between(after, time.Second)
	case fault == 1:
		return []replica.MailOutcome{replica.MailRejected, replica.MailDeferred, replica.MailThrottled}[mr.attempts%3], after
	case fault == 2:
		after = r.Between(after, 2*time.Second)
	case fault == 3 && r.UpTo(4) == 0:
		return replica.MailDropped, after
	}
	return replica.MailAccepted, after
}

// AwaitEmails requires every pending email to be sent and its result committed. The time limit allows for the interval
// between two batches, a stale wall-clock reading, and a backoff as long as the failures lasted.
func (mr *MailRelay) AwaitEmails() {
	if !mr.Model().MailRelay(chatmodel.Now).IsOn() || mr.Failed() {
		return
	}
	mr.Checks.Looked("email")
	limit := time.Minute + min(mr.Now(), 10*time.Minute)
	began := mr.LeadersDate()
	for end := mr.Now() + limit; !mr.Failed() && !mr.Atlas.Excused(); mr.Run(mr.Now() + 100*time.Millisecond) {
		owed := mr.Checks.PendingEmail(began, mr.LeadersDate())
		if owed == "" {
			break
		}
		if mr.Now() > end {
			mr.Fail("email", "an email is due, but has not reached the relay\n%s\nthe faults ended %v ago", owed, limit)
		}
	}
	mr.MustConverge("the last email")
}

// RequireMailWarning requires the leader's status to explain why a queued email has just failed.
func (mr *MailRelay) RequireMailWarning() {
	lead := mr.Leader()
	if lead == nil || len(mr.recent) == 0 {
		return
	}
	last := &mr.recent[len(mr.recent)-1]
	hasFailed := last.server == lead.ID && last.outcome == replica.MailFailed
	isOver := lead.ElectedAt() < last.at && last.at+last.after < mr.Now()
	if st := lead.Machine.MailStatus(); hasFailed && isOver && st.Waiting > 0 && st.Failure == "" {
		mr.Fail("email", "n%d does not report that the relay is failing", lead.ID)
	}
}

// DescribeRecent describes the last few attempts, as lines that are each preceded by a newline.
func (mr *MailRelay) DescribeRecent() (lines string) {
	if len(mr.recent) == 0 {
		return "\nthe relay has received no email"
	}
	for i := range mr.recent {
		a := &mr.recent[i]
		lines += fmt.Sprintf("\nrecent attempt at %s s: n%d sends the %s to %s, result: %s after %v", describe.Seconds(a.at),
			a.server, describe.Value(a.letter.Kind), a.letter.To, describe.Value(a.outcome), a.after.Round(time.Millisecond))
	}
	return lines
}

// Attempts returns the number of delivery attempts so far.
func (mr *MailRelay) Attempts() uint64 { return mr.attempts }
