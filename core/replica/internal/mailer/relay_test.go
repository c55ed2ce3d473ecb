package mailer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// limitedRelay is a relay that takes time to respond, and limits the rate and the connections.
type limitedRelay struct {
	latency     time.Duration
	burst       int // emails per period; 0: unlimited
	period      time.Duration
	connections int     // 0: unlimited
	refusal     Outcome // how the shell classifies the response when a limit is exceeded

	accepted []time.Duration // when each accepted attempt started
	kinds    []chat.MailKind
	attempts int
	open     []response
}

type response struct {
	at time.Duration
	MailDone
}

func (r *limitedRelay) start(now time.Duration, mail Mail) {
	r.attempts++
	done := response{now + r.latency, MailDone{ID: mail.ID, Outcome: Accepted}}
	n := len(r.accepted)
	isTooFast := r.burst > 0 && n >= r.burst && now-r.accepted[n-r.burst] < r.period
	if isTooFast || (r.connections > 0 && len(r.open) >= r.connections) {
		done = response{now + r.latency/2, MailDone{ID: mail.ID, Outcome: r.refusal}}
	} else {
		r.accepted = append(r.accepted, now)
		r.kinds = append(r.kinds, mail.Kind)
	}
	r.open = append(r.open, done)
	slices.SortStableFunc(r.open, func(a, b response) int { return cmp.Compare(a.at, b.at) })
}

// minimum returns the shortest time in which the relay can accept n emails from a client with MaxInFlight connections.
func (r *limitedRelay) minimum(n int) time.Duration {
	connections := cmp.Or(r.connections, MaxInFlight)
	least := time.Duration((n+connections-1)/connections) * r.latency
	if r.burst > 0 {
		least = max(least, time.Duration((n-1)/r.burst)*r.period+r.latency)
	}
	return least
}

// runUntilAccepted lets time pass until the relay has accepted n emails, or for at most an hour.
func (l *fakeLeader) runUntilAccepted(r *limitedRelay, n int) {
	for end := l.now + time.Hour; len(r.accepted) < n && l.now < end; {
		next := min(l.mailer.Deadline(l), end)
		if len(r.open) > 0 && r.open[0].at <= next {
			l.now = max(l.now, r.open[0].at)
			l.mailer.Done(l.now, r.open[0].MailDone)
			r.open = r.open[1:]
			continue
		}
		l.now = next
		l.mailer.RunDue(l)
		for _, mail := range l.sent {
			r.start(l.now, mail)
		}
		l.sent = nil
	}
}

func limitedRelays() (list []limitedRelay) {
	const ms = time.Millisecond
	for _, limits := range []limitedRelay{
		{burst: 1, period: time.Second}, {burst: 1, period: 200 * ms}, {burst: 1, period: 10 * time.Second},
		{burst: 14, period: time.Second}, {burst: 5, period: 10 * time.Second}, {burst: 20, period: 5 * time.Minute},
		{burst: 30, period: time.Minute, connections: 3}, {connections: 1}, {connections: 2}, {connections: 3},
	} {
		for _, limits.latency = range []time.Duration{50 * ms, 400 * ms, 1500 * ms, 4 * time.Second} {
			for _, limits.refusal = range []Outcome{Throttled, Failed, Deferred} {
				list = append(list, limits)
			}
		}
	}
	return list
}

// Whatever a relay limits, and however it says so, a batch takes at most twice the relay's minimum time.
func TestQueueAdaptsToLimits(t *testing.T) {
	const emails = 60
	for _, r := range limitedRelays() {
		name := fmt.Sprintf("%d per %v, %d connections, latency %v, outcome %d",
			r.burst, r.period, r.connections, r.latency, r.refusal)
		l := withInvitations(emails)
		l.runUntilAccepted(&r, emails)
		took := l.now + r.latency
		t.Logf("%s: %.2f times the minimum, %d attempts", name, float64(took)/float64(r.minimum(emails)), r.attempts)
		// A deferral is first retried after a delay, in case only that recipient is the problem.
		if limit := 2*r.minimum(emails) + time.Second; len(r.accepted) != emails || took > limit {
			t.Errorf("%s: %d emails took %v, want at most %v", name, len(r.accepted), took, limit)
		}
	}
}

// A password reset is accepted within two seconds or among the next few emails, however long the queue is.
func TestResetOvertakesBatch(t *testing.T) {
	for _, r := range limitedRelays() {
		l := withInvitations(0)
		uid := l.addUser("ada")
		l.invite(80, "example.org")
		l.runUntilAccepted(&r, 25)
		l.operate(chat.RequestReset{Account: uid, Address: "ada@example.org",
			Link: chat.MailLink{Hash: chat.InviteHash{9}}})
		l.mailer.Wake(l.now)
		for began := l.now; len(r.accepted) < 25+MaxInFlight || l.now < began+2*time.Second; {
			l.runUntilAccepted(&r, len(r.accepted)+1)
		}
		if !slices.Contains(r.kinds, chat.ResetMail) {
			t.Errorf("%d per %v, %d connections, latency %v, outcome %d: the reset is still queued",
				r.burst, r.period, r.connections, r.latency, r.refusal)
		}
	}
}

// A password reset doesn't wait for connections that have stalled.
func TestResetOvertakesStalledAttempts(t *testing.T) {
	l := withInvitations(0)
	uid := l.addUser("ada")
	l.invite(20, "example.org")
	r := limitedRelay{latency: 10 * time.Minute}
	l.runUntilAccepted(&r, MaxInFlight)
	began := l.now
	l.operate(chat.RequestReset{Account: uid, Address: "ada@example.org", Link: chat.MailLink{Hash: chat.InviteHash{9}}})
	l.runUntilAccepted(&r, MaxInFlight+1)
	if r.kinds[MaxInFlight] != chat.ResetMail || l.now-began > 2*time.Second {
		t.Errorf("sent %v after %v", r.kinds, l.now-began)
	}
}

// A relay that never confirms an email gets few copies of it.
func TestUnconfirmedEmailIsRarelyRepeated(t *testing.T) {
	l := withInvitations(1)
	if n := l.run(24*time.Hour, func(Mail) Outcome { return Unconfirmed }); n < 2 || n > 8 {
		t.Errorf("%d copies in a day", n)
	}
}

// Mistyped domains neither slow the other emails nor cause a warning, and administrators can see them.
func TestMistypedDomainsAreNotTheRelaysFault(t *testing.T) {
	l := withInvitations(0)
	l.invite(20, "exmaple.org")
	l.invite(1, "example.ogr")
	l.invite(20, "example.org")
	respond := func(mail Mail) Outcome {
		if strings.HasSuffix(mail.To, "@example.org") {
			return Accepted
		}
		return Deferred
	}
	l.run(100*time.Millisecond, respond)
	if s := l.mailer.Status(l); s.Accepted != 20 {
		t.Errorf("after 100 ms: %+v", s)
	}
	l.run(time.Hour, respond)
	failures := l.state.Mail().Failures(l.ClusterNow())
	if s := l.mailer.Status(l); s.FailingFor != 0 || len(failures) != 21 {
		t.Fatalf("%d failures are listed, %+v", len(failures), s)
	}
	if f := failures[0]; f.Address != "0@example.ogr" || f.State != chat.MailRetrying {
		t.Errorf("listed %+v", f)
	}
	l.run(11*time.Minute, func(Mail) Outcome { return Accepted })
	if failures := l.state.Mail().Failures(l.ClusterNow()); len(failures) != 0 {
		t.Errorf("after delivery: %+v", failures)
	}
}

// While a relay rejects everyone, the status says so and no email is dropped. After the repair, only the address that
// doesn't exist stays bounced. The first victim is rejected long before the others.
func TestRecoveryFromRejectingEveryone(t *testing.T) {
	for _, outcome := range []Outcome{Bounced, Unrecognized, Rejected} {
		l := withInvitations(0)
		uids := map[string]chat.UID{}
		for _, name := range []string{"ada", "bob", "cyd", "gone"} {
			uids[name] = l.addUser(name)
		}
		rejects := func(Mail) Outcome { return outcome }
		l.message("ada")
		l.run(time.Hour, rejects)
		l.message("bob", "cyd", "gone")
		l.invite(3, "example.org")
		attempts := l.run(5*time.Hour, rejects)
		if s := l.mailer.Status(l); !s.RejectsEveryone || s.Waiting < 6 || attempts > 400 {
			t.Errorf("outcome %d: %d attempts, %+v", outcome, attempts, s)
		}

		var received []string
		repaired := func(mail Mail) Outcome {
			if mail.Name == "gone" {
				return outcome
			}
			received = append(received, mail.Name)
			return Accepted
		}
		l.message("ada")
		l.run(20*time.Minute, repaired)
		slices.Sort(received)
		if want := []string{"", "", "", "ada", "bob", "cyd"}; !slices.Equal(received, want) {
			t.Errorf("outcome %d: %q received an email, want %q", outcome, received, want)
		}
		for name, uid := range uids {
			if got := l.state.Mail().Email(uid).Bounced; got != (name == "gone" && outcome != Rejected) {
				t.Errorf("outcome %d: %s bounced: %v", outcome, name, got)
			}
		}
		if s := l.mailer.Status(l); s.RejectsEveryone || s.FailingFor != 0 {
			t.Errorf("outcome %d, after the repair: %+v", outcome, s)
		}
	}
}

// An accepted test email ends the backoff and the warning.
func TestTestEmailEndsBackoff(t *testing.T) {
	l := withInvitations(10)
	l.run(time.Hour, func(Mail) Outcome { return Unrecognized })
	l.mailer.Done(l.now, MailDone{Outcome: Accepted})
	if s := l.mailer.Status(l); s.RejectsEveryone {
		t.Errorf("%+v", s)
	}
	if n := l.run(time.Second, func(Mail) Outcome { return Accepted }); n != 10 {
		t.Errorf("%d emails were sent", n)
	}
}
