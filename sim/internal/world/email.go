package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// mailRelay is the simulated SMTP relay. This file also enforces the deadlines of the "email" checker.

type mailRelay struct {
	attempts  uint64
	down      bool         // set during the email epilogue's relay outage
	difficult *faultyRelay // if it is set, it responds instead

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
func (w *World) SetMailRelay() chat.SetMailRelay {
	return chat.SetMailRelay{Relay: chatfuzz.MailRelay(), Epoch: w.epoch}
}

// sendMails starts the delivery attempts that a step requested.
func (s *Server) sendMails(out *replica.Output) {
	w := s.w
	for i := range out.Mails {
		mail := &out.Mails[i]
		if w.tape.Tape != nil {
			w.say(tape.Node(s.ID), "emails %s", describe.Email(&mail.Letter))
		}
		outcome, after := w.relayResponse(mail)
		w.mail.recent = append(w.mail.recent[max(0, len(w.mail.recent)-2):],
			mailAttempt{w.now, s.ID, mail.Letter, outcome, after})
		done := replica.MailDone{ID: mail.ID, Outcome: outcome}
		s.later(after, "mail-done", func() { s.take(done) })
	}
}

// relayResponse fails, defers or delays half of the attempts until the faults have healed.
func (w *World) relayResponse(mail *replica.Mail) (replica.MailOutcome, time.Duration) {
	w.mail.attempts++
	r := w.Roll("mail", w.mail.attempts)
	after := r.Between(time.Millisecond, 60*time.Millisecond)
	switch fault := r.UpTo(6); {
	case w.mail.down:
		return replica.MailFailed, after
	case strings.HasPrefix(mail.To, "unknown@"):
		return replica.MailBounced, after
	case w.mail.difficult != nil:
		return w.mail.difficult.respond(w.now, mail)
	case w.healed:
	case fault == 0:
		return replica.MailFailed, r.Between(after, time.Second)
	case fault == 1:
		return []replica.MailOutcome{replica.MailRejected, replica.MailDeferred, replica.MailThrottled}[w.mail.attempts%3], after
	case fault == 2:
		after = r.Between(after, 2*time.Second)
	case fault == 3 && r.UpTo(4) == 0:
		return replica.MailDropped, after
	}
	return replica.MailAccepted, after
}

// settleEmails requires every pending email to be sent and its result committed. The time limit allows for the interval
// between two batches, a stale wall-clock reading, and a backoff as long as the failures lasted.
func (w *World) settleEmails() {
	if !w.model().MailRelay(chatmodel.Now).IsOn() || w.failure != nil {
		return
	}
	w.Checks.Looked("email")
	limit := time.Minute + min(w.now, 10*time.Minute)
	began := w.leadersDate()
	for end := w.now + limit; w.failure == nil && !w.atlas.excused(); w.run(w.now + 100*time.Millisecond) {
		owed := w.Checks.PendingEmail(began, w.leadersDate())
		if owed == "" {
			break
		}
		if w.now > end {
			w.fail("email", "an email is due, but has not reached the relay\n%s\nthe faults ended %v ago", owed, limit)
		}
	}
	w.mustConverge("the last email")
}

// queueBeforeConfirmation queues an email that a restored cluster must hold until its relay is confirmed.
func (w *World) queueBeforeConfirmation() {
	if w.model().MailUnconfirmed(chatmodel.Now, w.epoch) {
		w.operate(chat.MailInvite{Address: "new@example.org", LifeNs: int64(time.Hour), Link: chatfuzz.MailLink(1 << 41)})
		w.run(w.now + 2*time.Second)
	}
}

// EmailEpilogue returns the epilogue for runs with email. The relay fails while a batch is open, the recipient's state
// changes, and the leader then crashes or is suspended. A difficult relay follows (email_relays.go).
func EmailEpilogue() *Epilogue {
	return &Epilogue{Run: (*World).runEmailScenario, Due: func(w *World) bool {
		return slices.ContainsFunc(w.Plan.Ops, func(op plan.Op) bool { return op.Kind == plan.DoEmail })
	}}
}

func (w *World) runEmailScenario() {
	if w.atlas.excused() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Network.Streams = true
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.Plan.Knobs.Limits.EmailsPerStep = saved.Knobs.Limits.EmailsPerStep
	w.Plan.Knobs.Limits.EmailFailuresPerEntry = saved.Knobs.Limits.EmailFailuresPerEntry
	w.restartAll()
	devices := w.addEmailAddresses()
	r := w.Roll("email drill", 0)
	for round := 0; round < 2 && w.failure == nil && len(devices) > 1; round++ {
		w.announce("the mail relay fails")
		w.mail.down = true
		w.sendMessagesInRing(devices, len(devices))
		before := w.mail.attempts
		w.runUntil(7*time.Second, func() bool { return w.mail.attempts > before })
		w.run(w.now + 100*time.Millisecond) // wait until the attempt has failed
		w.requireMailWarning()
		w.changeOpenBatches(devices, r)
		w.sendTestEmail(replica.MailFailed)
		w.mail.down = false
		if r.UpTo(3) == 0 {
			w.sendTestEmail(replica.MailAccepted)
		}
		if lead := w.leader(); lead != nil && round == 0 {
			w.announce("the mail relay is back, and the leader dies")
			w.run(w.now + r.Between(0, 3*time.Second))
			w.kill(lead, 100*time.Millisecond)
		} else if lead != nil {
			w.announce("the mail relay is back, and the leader oversleeps")
			lead.oversleep(4 * time.Second)
			w.run(w.now + 4*time.Second)
		}
		w.settleEmails()
	}
	if w.failure == nil && len(devices) > 1 {
		w.runDifficultRelay(devices, r)
	}
	if w.failure == nil && len(devices) > 1 && r.UpTo(2) == 0 {
		w.bounceOneUser(devices)
	}
}

// requireMailWarning requires the leader's status to explain why a queued email has just failed.
func (w *World) requireMailWarning() {
	lead := w.leader()
	if lead == nil || len(w.mail.recent) == 0 {
		return
	}
	last := &w.mail.recent[len(w.mail.recent)-1]
	hasFailed := last.server == lead.ID && last.outcome == replica.MailFailed
	isOver := lead.won < last.at && last.at+last.after < w.now
	if st := lead.Machine.MailStatus(); hasFailed && isOver && st.Waiting > 0 && st.Failure == "" {
		w.fail("email", "n%d does not report that the relay is failing", lead.ID)
	}
}

// addEmailAddresses gives up to three accounts an address, and returns a device of each.
func (w *World) addEmailAddresses() (devices []*chatmodel.Device) {
	w.commitOrders([]chatfuzz.Request{{Query: replica.Operate{Command: w.SetMailRelay()}}})
	for _, a := range w.model().Accounts() {
		i := slices.IndexFunc(a.Devices, func(d *chatmodel.Device) bool { return d.MayRead(chatmodel.Now) })
		if i < 0 || a.IsIntegration() || len(devices) == 3 {
			continue
		}
		d := a.Devices[i]
		link := chatfuzz.MailLink(1<<40 + uint64(a.UID))
		w.commitOrders([]chatfuzz.Request{{Device: d.ID, Command: chat.Prove{}}})
		w.run(w.now + 100*time.Millisecond) // wait for the password check
		w.commitOrders([]chatfuzz.Request{
			{Device: d.ID, Command: chat.SetEmail{Address: fmt.Sprintf("drill%d@example.org", a.UID), Link: link}},
			{Device: d.ID, Command: chat.ConfirmEmail{Hash: link.Hash}},
			{Device: d.ID, Command: chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet}},
		})
		devices = append(devices, d)
	}
	w.settleEmails()
	return devices
}

// sendMessagesInRing sends a direct message from each of the first few devices to the account of the next.
func (w *World) sendMessagesInRing(devices []*chatmodel.Device, senders int) {
	var orders []chatfuzz.Request
	for i, from := range devices[:senders] {
		w.calls++
		orders = append(orders, chatfuzz.Request{Device: from.ID,
			Command: chat.Send{To: devices[(i+1)%len(devices)].Account.Name, Body: fmt.Sprint("d", w.calls)}})
	}
	w.commitOrders(orders)
}

// changeOpenBatches adds newer messages, and has one recipient read, mute or pause.
func (w *World) changeOpenBatches(devices []*chatmodel.Device, r *plan.Roll) {
	slices.Reverse(devices)
	w.sendMessagesInRing(devices, len(devices))
	if missed := w.model().MissedMessagesAt(devices[0].Account, chatmodel.Now); len(missed) > 0 {
		in := chat.Where{ID: missed[0].Conversation}
		changes := []chat.Command{
			chat.MarkRead{In: in, Seq: missed[0].Seq},
			chat.SetNotifyLevel{In: in, Level: chat.NotifyNothing},
			chat.SetNotify{Parts: chat.NotifyPause, Settings: chat.NotifySettings{PausedUntil: w.leadersDate() + 6000}},
		}
		w.commitOrders([]chatfuzz.Request{{Device: devices[0].ID, Command: changes[r.UpTo(len(changes))]}})
	}
}
