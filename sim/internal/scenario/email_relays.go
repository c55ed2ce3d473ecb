package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// The email epilogue ends with a mail relay that misbehaves in one way. Nothing else fails meanwhile, so the run can
// require that every email arrives, and that the queue drains at close to the relay's rate.

// faultyRelay is a mail relay that limits its rate or its connections, stalls, or rejects every recipient.
type faultyRelay struct {
	latency          time.Duration
	burst            int // emails per period; 0: unlimited
	period           time.Duration
	connections      int                 // 0: unlimited
	overLimitOutcome replica.MailOutcome // the response when a limit is exceeded
	stallsFor        time.Duration       // the next attempt gets no response for this long
	rejection        replica.MailOutcome // if it is set, the response to everyone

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
		return d.overLimitOutcome, d.latency / 2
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

// indexOf returns how many emails the relay accepted before the one that an entry queued, or -1.
func (d *faultyRelay) indexOf(entry uint64) int {
	return slices.IndexFunc(d.accepted, func(a acceptedMail) bool { return a.entry == entry })
}

func runFaultyRelay(w *world.World, devices []*chatmodel.Device, r *plan.Roll) {
	const ms = time.Millisecond
	d := &faultyRelay{latency: 40 * ms,
		overLimitOutcome: []replica.MailOutcome{replica.MailThrottled, replica.MailFailed, replica.MailDeferred}[r.UpTo(3)]}
	w.Mail.RespondInstead = d.respond
	defer func() { w.Mail.RespondInstead = nil }()
	switch r.UpTo(4) {
	case 0:
		d.burst = 1 + 4*r.UpTo(2)
		d.period = time.Duration(d.burst) * 250 * ms
		w.RecordScenarioStep("the mail relay accepts %d emails in %v", d.burst, d.period)
	case 1:
		d.connections = 3 + r.UpTo(2)
		d.latency = 800 * ms
		w.RecordScenarioStep("the mail relay allows %d connections", d.connections)
	case 2:
		d.burst = 1
		d.period = 200 * ms
		d.stallsFor = 20 * time.Second
		w.RecordScenarioStep("the mail relay throttles, and one connection stalls")
	default:
		rejectEveryone(w, d, devices, r)
		return
	}
	requireBatchDrains(w, d, devices[0].Account)
}

// queueInvitations sends invitations by email and returns those that were queued, which may be none if registration is
// closed.
func queueInvitations(w *world.World, count int) []*chatmodel.QueuedEmail {
	before := len(w.Model().QueuedEmails())
	for i := range count { // the cluster takes one operator's command at a time
		commitRequests(w, []chatfuzz.Request{{Query: replica.Operate{Command: chat.MailInvite{
			Address: fmt.Sprintf("guest%d@Example.org", i), LifeNs: int64(time.Hour),
			Link: chatfuzz.MailLink(1<<42 + uint64(i)),
		}}}})
	}
	return slices.Clone(w.Model().QueuedEmails()[before:])
}

// requireBatchDrains requires a batch to take at most twice the relay's minimum, and a password reset to overtake the batch.
func requireBatchDrains(w *world.World, d *faultyRelay, a *chatmodel.Account) {
	// grace allows for the time until a deferred email is retried, and until an attempt counts as stalled.
	const grace = 3 * time.Second
	stalled := min(int(d.stallsFor), 1)
	batch := queueInvitations(w, 32)
	term := w.LeaderTerm()
	began := w.Now()
	acceptedBefore := len(d.accepted)
	waiting := func() int {
		return len(slices.DeleteFunc(slices.Clone(batch), func(l *chatmodel.QueuedEmail) bool { return d.indexOf(l.Entry) >= 0 }))
	}
	limit := 2*d.minimumTime(waiting()+1) + grace

	link := chatfuzz.MailLink(1 << 43)
	commitRequests(w, []chatfuzz.Request{{Query: replica.Operate{
		Command: chat.RequestReset{Account: a.UID, Address: a.Email(chatmodel.Now).Address, Link: link}}}})
	acceptedBeforeReset := len(d.accepted)
	for !w.Failed() && waiting() > stalled && w.Now() < began+limit {
		w.Run(w.Now() + 100*time.Millisecond)
	}
	if w.LeaderTerm() == term && waiting() > stalled {
		w.Fail("email", "the email queue drains at less than half of the relay's rate\n"+
			"the relay accepted %d emails in %v, and %d are still waiting", len(d.accepted)-acceptedBefore, limit, waiting())
	}
	w.Mail.AwaitEmails()
	requireAccepted(w, d, batch)
	for _, l := range w.Model().QueuedEmails() {
		overtaken := d.indexOf(l.Entry) - acceptedBeforeReset
		if l.Link == link && l.Entry != d.stalled && overtaken > replica.MaxMailsInFlight {
			w.Fail("email", "a password reset waited behind a batch\nthe relay accepted %d other emails first", overtaken)
		}
	}
}

// rejectEveryone makes the relay reject all recipients for a while. Afterwards, every invitation must arrive and no
// user's address may be marked as bounced.
func rejectEveryone(w *world.World, d *faultyRelay, devices []*chatmodel.Device, r *plan.Roll) {
	w.RecordScenarioStep("the mail relay rejects everyone")
	d.rejection = []replica.MailOutcome{
		replica.MailBounced, replica.MailBounced, replica.MailUnrecognized, replica.MailRejected}[r.UpTo(4)]
	term := w.LeaderTerm()
	// The first user is rejected alone, so that a bounce is committed before there is any reason to doubt it.
	sendMessagesInRing(w, devices[:2], 1)
	w.Run(w.Now() + 8*time.Second)
	sendMessagesInRing(w, devices, len(devices))
	w.Run(w.Now() + 6*time.Second)
	began := w.Now()
	batch := queueInvitations(w, 6)
	// The leader trusts a "no such mailbox" response until the relay has given it for two users, or for a whole batch.
	isBatch := len(batch) == 6 && w.Now()-began < time.Second/2
	isObvious := d.rejection != replica.MailBounced || len(d.rejected) > 1 || isBatch
	w.Run(w.Now() + 3*time.Second)
	if lead := w.Leader(); isObvious && len(batch) == 6 && w.LeaderTerm() == term {
		if !lead.Machine.MailStatus().RejectsEveryone {
			w.Fail("email", "n%d does not report that the relay rejects everyone", lead.ID)
		}
	}
	w.RecordScenarioStep("the mail relay is repaired")
	d.rejection = 0
	if r.UpTo(2) == 0 {
		sendTestEmail(w, replica.MailAccepted)
	}
	w.Mail.AwaitEmails()
	if !isObvious || w.LeaderTerm() != term {
		return
	}
	requireAccepted(w, d, batch)
	for _, uid := range d.rejected {
		if a := w.Model().Account(uid); a.Email(chatmodel.Now).Bounced {
			w.Fail("email", "a user gets no more emails after the relay rejected everyone\n%s is marked as bounced", a.Name)
		}
	}
}

// sendTestEmail tells the leader the result of an operator's test email.
func sendTestEmail(w *world.World, outcome replica.MailOutcome) {
	if lead := w.Leader(); lead != nil {
		lead.Take(replica.MailDone{Outcome: outcome})
	}
}

// bounceOneUser requires an address that has bounced once to get emails again an hour later.
func bounceOneUser(w *world.World, devices []*chatmodel.Device) {
	const resumedAfter = time.Hour
	a := devices[1].Account
	isBounced := func() bool { return a.Email(chatmodel.Now).Bounced }
	if w.DaysPassed > 0 || isBounced() { // the aging epilogue accounts for every leap of the clock
		return
	}
	w.RecordScenarioStep("the mail relay says that one user does not exist")
	w.Mail.RespondInstead = (&faultyRelay{latency: time.Millisecond, rejection: replica.MailBounced}).respond
	sendMessagesInRing(w, devices[:2], 1)
	w.RunUntil(10*time.Second, isBounced)
	w.Mail.RespondInstead = nil
	if !isBounced() || !w.WaitUntilCaughtUp() {
		return
	}
	lead := w.Leader()
	all := lead.Machine.MailFailures()
	failures := slices.DeleteFunc(all.List, func(f chat.MailFailure) bool { return f.Name != a.Name })
	clusterTime := func() time.Duration { return time.Duration(w.Checks.Log[len(w.Checks.Log)-1].Time) }
	bouncedBy := clusterTime()
	lead.AdvanceClock(resumedAfter)
	w.Run(w.Now() + time.Second)
	// An address that has failed before waits longer, and the leap is lost if the leader steps down before recording
	// it.
	isDue := len(failures) == 1 && !all.More && clusterTime()-bouncedBy >= resumedAfter
	if isDue && !w.RunUntil(time.Minute, func() bool { return !isBounced() }) {
		w.Fail("email", "an address is still marked as bounced an hour after its first bounce\nit is that of %s", a.Name)
	}
	w.Mail.AwaitEmails()
}

func requireAccepted(w *world.World, d *faultyRelay, batch []*chatmodel.QueuedEmail) {
	for _, l := range batch {
		if !w.Failed() && d.indexOf(l.Entry) < 0 && !w.Atlas.Excused() {
			w.Fail("email", "an invitation was lost to a relay that works again\nit is for %s, from entry %d", l.To, l.Entry)
		}
	}
}
