package mailer

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
)

func withUsers(names ...string) *fakeLeader {
	l := withInvitations(0)
	for _, name := range names {
		l.addUser(name)
	}
	l.run(time.Minute, accepts)
	return l
}

func accepts(Mail) Outcome { return Accepted }
func bounces(Mail) Outcome { return Bounced }

func (l *fakeLeader) hasBounced(name string) bool {
	uid, _ := l.state.Lookup(name)
	return l.state.Mail().Email(uid).Bounced
}

// A relay's mistake that affects a single user stops their emails only for a while, even if the leader changes. It
// doesn't undo an unsubscription.
func TestSingleBounceIsRetried(t *testing.T) {
	for _, isSubscribed := range []bool{true, false} {
		l := withUsers("ada")
		l.message("ada")
		l.run(time.Hour, bounces)
		if !l.hasBounced("ada") {
			t.Fatal("the bounce was not recorded")
		}
		if !isSubscribed {
			l.do("ada", chat.SetEmailNotify{})
		}
		l.mailer.Deposed()
		l.run(time.Hour, accepts)
		l.message("ada")
		if n := l.run(time.Hour, accepts); (n == 1) != isSubscribed {
			t.Errorf("subscribed: %t, but %d emails were sent", isSubscribed, n)
		}
	}
}

// A test email after a repair resumes a single user's emails immediately, whether or not the bounce is committed.
func TestTestEmailRetractsSingleBounce(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Minute} {
		l := withUsers("ada")
		l.message("ada")
		for l.run(100*time.Millisecond, bounces) == 0 {
		}
		l.run(wait, bounces)
		l.mailer.Done(l.now, MailDone{Outcome: Accepted})
		l.run(3*time.Second, accepts)
		if l.hasBounced("ada") {
			t.Errorf("a test email %v after the bounce did not clear it", wait)
		}
	}
}

// Addresses that don't exist get four emails and then stay bounced. Retrying them doesn't cause a warning.
func TestDeletedMailboxesStayBounced(t *testing.T) {
	l := withUsers("ada", "bob", "cyd")
	attempts := map[string]int{}
	respond := func(mail Mail) Outcome {
		attempts[mail.Name]++
		if mail.Name == "cyd" {
			return Accepted
		}
		return Bounced
	}
	for _, name := range []string{"ada", "cyd", "bob", "cyd"} {
		l.message(name)
		l.run(20*time.Minute, respond)
	}
	l.run(time.Hour, respond)
	for hour := range 10 * 24 {
		l.message("ada", "bob")
		l.run(time.Hour, respond)
		if s := l.mailer.Status(l); s.RejectsEveryone || s.FailingFor != 0 {
			t.Fatalf("after %d hours: %+v", hour, s)
		}
	}
	for _, name := range []string{"ada", "bob"} {
		if attempts[name] != 4 || !l.hasBounced(name) {
			t.Errorf("%s: %d attempts, bounced: %t", name, attempts[name], l.hasBounced(name))
		}
	}
}

// Two deleted mailboxes in a row look like a relay that rejects everyone, until a test email shows otherwise.
func TestTestEmailSettlesTwoBounces(t *testing.T) {
	names := []string{"ada", "bob"}
	l := withUsers(names...)
	l.message(names...)
	l.run(20*time.Minute, bounces)
	if s := l.mailer.Status(l); !s.RejectsEveryone || slices.ContainsFunc(names, l.hasBounced) {
		t.Fatalf("before the test email: %+v", s)
	}
	l.mailer.Done(l.now, MailDone{Outcome: Accepted})
	l.run(5*time.Second, bounces)
	if s := l.mailer.Status(l); s.RejectsEveryone || !l.hasBounced("ada") || !l.hasBounced("bob") {
		t.Errorf("after the test email: %+v", s)
	}
}
