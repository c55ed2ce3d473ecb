package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/plan"
)

// The email epilogue ends with one difficult relay. Nothing else fails meanwhile, so the run can require that every
// email arrives, and that the queue drains at close to the relay's rate.

// faultyRelay limits the rate or the connections, stalls, or rejects everyone.
type faultyRelay struct {
	latency     time.Duration
	burst       int // emails per period; 0: unlimited
	period      time.Duration
	connections int                 // 0: unlimited
	refusal     replica.MailOutcome // the response when a limit is exceeded
	stallsFor   time.Duration       // the next attempt gets no response for this long
	rejection   replica.MailOutcome // if it is set, the response to everyone

	busyUntil []time.Duration // when each open connection ends
	stalled   uint64          // the entry of the email whose attempt has stalled
	accepted  []acceptedMail
	rejected  []chat.UID // the distinct accounts that were rejected
}

type acceptedMail struct {
	entry uint64
	at    time.Duration
}

func (d *faultyRelay) respond(now time.Duration, mail *replica.Mail) (replica.MailOutcome, time.Duration) {
	d.busyUntil = slices.DeleteFunc(d.busyUntil, func(end time.Duration) bool { return end <= now })
	n := len(d.accepted)
	isTooFast := d.burst > 0 && n >= d.burst && now-d.accepted[n-d.burst].at < d.period
	switch stall := d.stallsFor; {
	case stall > 0:
		d.stallsFor = 0
		d.stalled = mail.Entry
		return replica.MailUnconfirmed, stall
	case d.rejection != 0:
		if mail.Account != 0 && !slices.Contains(d.rejected, mail.Account) {
			d.rejected = append(d.rejected, mail.Account)
		}
		return d.rejection, d.latency
	case isTooFast, d.connections > 0 && len(d.busyUntil) >= d.connections:
		return d.refusal, d.latency / 2
	}
	d.busyUntil = append(d.busyUntil, now+d.latency)
	d.accepted = append(d.accepted, acceptedMail{mail.Entry, now})
	return replica.MailAccepted, d.latency
}

// minimumTime returns how long the relay needs for a number of emails.
func (d *faultyRelay) minimumTime(emails int) time.Duration {
	least := time.Duration(emails) * d.latency / time.Duration(cmp.Or(d.connections, replica.MaxMailsInFlight))
	if d.burst > 0 {
		least = max(least, time.Duration(emails)*d.period/time.Duration(d.burst))
	}
	return least
}

// position returns how many emails the relay accepted before the one that an entry queued, or -1.
func (d *faultyRelay) position(entry uint64) int {
	return slices.IndexFunc(d.accepted, func(a acceptedMail) bool { return a.entry == entry })
}

func (w *World) runDifficultRelay(devices []*chatmodel.Device, r *plan.Roll) {
	const ms = time.Millisecond
	d := &faultyRelay{latency: 40 * ms,
		refusal: []replica.MailOutcome{replica.MailThrottled, replica.MailFailed, replica.MailDeferred}[r.UpTo(3)]}
	w.mail.difficult = d
	defer func() { w.mail.difficult = nil }()
	switch r.UpTo(4) {
	case 0:
		d.burst = 1 + 4*r.UpTo(2)
		d.period = time.Duration(d.burst) * 250 * ms
		w.announce("the mail relay accepts %d emails in %v", d.burst, d.period)
	case 1:
		d.connections = 3 + r.UpTo(2)
		d.latency = 800 * ms
		w.announce("the mail relay allows %d connections", d.connections)
	case 2:
		d.burst = 1
		d.period = 200 * ms
		d.stallsFor = 20 * time.Second
		w.announce("the mail relay throttles, and one connection stalls")
	default:
		w.rejectEveryone(d, devices, r)
		return
	}
	w.drainBatch(d, devices[0].Account)
}

// queueInvitations returns the emails that were queued, which may be none if registration is closed.
func (w *World) queueInvitations(count int) []*chatmodel.QueuedEmail {
	before := len(w.model().QueuedEmails())
	for i := range count { // the cluster takes one operator's command at a time
		w.commitOrders([]chatfuzz.Request{{Query: replica.Operate{Command: chat.MailInvite{
			Address: fmt.Sprintf("guest%d@Example.org", i), LifeNs: int64(time.Hour),
			Link: chatfuzz.MailLink(1<<42 + uint64(i)),
		}}}})
	}
	return slices.Clone(w.model().QueuedEmails()[before:])
}

// drainBatch requires a batch to take at most twice the relay's minimum, and a password reset to overtake the batch.
func (w *World) drainBatch(d *faultyRelay, a *chatmodel.Account) {
	// grace allows for the time until a deferred email is retried, and until an attempt counts as stalled.
	const grace = 3 * time.Second
	stalled := min(int(d.stallsFor), 1)
	batch := w.queueInvitations(32)
	term := w.leaderTerm()
	began := w.now
	acceptedBefore := len(d.accepted)
	waiting := func() int {
		return len(slices.DeleteFunc(slices.Clone(batch), func(l *chatmodel.QueuedEmail) bool { return d.position(l.Entry) >= 0 }))
	}
	limit := 2*d.minimumTime(waiting()+1) + grace

	link := chatfuzz.MailLink(1 << 43)
	w.commitOrders([]chatfuzz.Request{{Query: replica.Operate{
		Command: chat.RequestReset{Account: a.UID, Address: a.Email(chatmodel.Now).Address, Link: link}}}})
	acceptedBeforeReset := len(d.accepted)
	for w.failure == nil && waiting() > stalled && w.now < began+limit {
		w.run(w.now + 100*time.Millisecond)
	}
	if w.leaderTerm() == term && waiting() > stalled {
		w.fail("email", "the email queue drains at less than half of the relay's rate\n"+
			"the relay accepted %d emails in %v, and %d are still waiting", len(d.accepted)-acceptedBefore, limit, waiting())
	}
	w.settleEmails()
	w.requireAccepted(d, batch)
	for _, l := range w.model().QueuedEmails() {
		overtaken := d.position(l.Entry) - acceptedBeforeReset
		if l.Link == link && l.Entry != d.stalled && overtaken > replica.MaxMailsInFlight {
			w.fail("email", "a password reset waited behind a batch\nthe relay accepted %d other emails first", overtaken)
		}
	}
}

// rejectEveryone requires a relay's temporary mistake to cost no invitation, and to stop no user's emails.
func (w *World) rejectEveryone(d *faultyRelay, devices []*chatmodel.Device, r *plan.Roll) {
	w.announce("the mail relay rejects everyone")
	d.rejection = []replica.MailOutcome{
		replica.MailBounced, replica.MailBounced, replica.MailUnrecognized, replica.MailRejected}[r.UpTo(4)]
	term := w.leaderTerm()
	// The first user is rejected alone, so that a bounce is committed before there is any reason to doubt it.
	w.sendMessagesInRing(devices[:2], 1)
	w.run(w.now + 8*time.Second)
	w.sendMessagesInRing(devices, len(devices))
	w.run(w.now + 6*time.Second)
	began := w.now
	batch := w.queueInvitations(6)
	// A relay that says that a mailbox doesn't exist is believed until it has said so of two users, or of a whole batch.
	isBatch := len(batch) == 6 && w.now-began < time.Second/2
	isObvious := d.rejection != replica.MailBounced || len(d.rejected) > 1 || isBatch
	w.run(w.now + 3*time.Second)
	if lead := w.leader(); isObvious && len(batch) == 6 && w.leaderTerm() == term {
		if !lead.Machine.MailStatus().RejectsEveryone {
			w.fail("email", "n%d does not report that the relay rejects everyone", lead.ID)
		}
	}
	w.announce("the mail relay is repaired")
	d.rejection = 0
	if r.UpTo(2) == 0 {
		w.sendTestEmail(replica.MailAccepted)
	}
	w.settleEmails()
	if !isObvious || w.leaderTerm() != term {
		return
	}
	w.requireAccepted(d, batch)
	for _, uid := range d.rejected {
		if a := w.model().Account(uid); a.Email(chatmodel.Now).Bounced {
			w.fail("email", "a user gets no more emails after the relay rejected everyone\n%s is marked as bounced", a.Name)
		}
	}
}

// sendTestEmail tells the leader the result of an operator's test email.
func (w *World) sendTestEmail(outcome replica.MailOutcome) {
	if lead := w.leader(); lead != nil {
		lead.take(replica.MailDone{Outcome: outcome})
	}
}

// bounceOneUser requires an address that has bounced once to get emails again an hour later.
func (w *World) bounceOneUser(devices []*chatmodel.Device) {
	const resumedAfter = time.Hour
	a := devices[1].Account
	isBounced := func() bool { return a.Email(chatmodel.Now).Bounced }
	if w.daysPassed > 0 || isBounced() { // the aging epilogue accounts for every leap of the clock
		return
	}
	w.announce("the mail relay says that one user does not exist")
	w.mail.difficult = &faultyRelay{latency: time.Millisecond, rejection: replica.MailBounced}
	w.sendMessagesInRing(devices[:2], 1)
	w.runUntil(10*time.Second, isBounced)
	w.mail.difficult = nil
	if !isBounced() || !w.waitUntilCaughtUp() {
		return
	}
	lead := w.leader()
	all := lead.Machine.MailFailures()
	failures := slices.DeleteFunc(all.List, func(f chat.MailFailure) bool { return f.Name != a.Name })
	clusterTime := func() time.Duration { return time.Duration(w.Checks.Log[len(w.Checks.Log)-1].Time) }
	bouncedBy := clusterTime()
	lead.advanceClock(resumedAfter)
	w.run(w.now + time.Second)
	// An address that has failed before waits longer, and the leap is lost if the leader steps down before recording it.
	isDue := len(failures) == 1 && !all.More && clusterTime()-bouncedBy >= resumedAfter
	if isDue && !w.runUntil(time.Minute, func() bool { return !isBounced() }) {
		w.fail("email", "an address is still marked as bounced an hour after its first bounce\nit is that of %s", a.Name)
	}
	w.settleEmails()
}

func (w *World) requireAccepted(d *faultyRelay, batch []*chatmodel.QueuedEmail) {
	for _, l := range batch {
		if w.failure == nil && d.position(l.Entry) < 0 && !w.atlas.excused() {
			w.fail("email", "an invitation was lost to a relay that works again\nit is for %s, from entry %d", l.To, l.Entry)
		}
	}
}

// leaderTerm returns the term of the current leader, or 0.
func (w *World) leaderTerm() uint64 {
	if s := w.leader(); s != nil {
		return uint64(s.LeaderTerm())
	}
	return 0
}
