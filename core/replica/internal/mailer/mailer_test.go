package mailer

import (
	"fmt"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/part"
)

// fakeLeader is a Host that applies every proposal immediately.
type fakeLeader struct {
	mailer  Mailer
	state   *chat.State
	now     time.Duration
	applied uint64
	sent    []Mail
	done    []chat.MailedItem

	restores uint64
	isCutOff bool
}

func (l *fakeLeader) Now() time.Duration     { return l.now }
func (l *fakeLeader) Limits() *part.Limits   { return new(part.Limits{}.WithDefaults()) }
func (l *fakeLeader) ClusterNow() int64      { return int64(l.now) }
func (l *fakeLeader) Epoch() uint64          { return 1 + l.restores }
func (l *fakeLeader) Chat() *chat.State      { return l.state }
func (l *fakeLeader) MayPropose() bool       { return true }
func (l *fakeLeader) HoldsLease() bool       { return !l.isCutOff }
func (l *fakeLeader) Applied() uint64        { return l.applied }
func (l *fakeLeader) IsSilent(chat.UID) bool { return false }
func (l *fakeLeader) EndLocalTimes()         {}
func (l *fakeLeader) Send(mail Mail)         { l.sent = append(l.sent, mail) }

func (l *fakeLeader) Propose(cmd chat.Command) raft.Placed {
	if mailed, ok := cmd.(chat.Mailed); ok {
		l.done = append(l.done, mailed.Done...)
	}
	l.applied++
	at := chat.Stamp{Index: l.applied, Time: l.ClusterNow(), Level: chat.NewestLevel}
	l.state.ApplyInternal(at, cmd, new(chat.Outcome))
	return raft.Placed{First: raft.Index(l.applied)}
}

func (l *fakeLeader) operate(cmd chat.Command) {
	l.Propose(chat.ByOperator{Seq: l.state.Admin().OperatorSeq() + 1, Command: cmd})
}

func (l *fakeLeader) setRelay(server string) {
	relay := chat.MailRelay{Server: server, From: "chat@example.org", PublicURL: "https://example.org"}
	l.operate(chat.SetMailRelay{Relay: relay, Epoch: 1})
}

func withInvitations(n int) *fakeLeader {
	l := &fakeLeader{state: chat.New(chat.DefaultSettings())}
	l.Propose(chat.Raise{Level: chat.NewestLevel})
	l.setRelay("relay:587")
	l.invite(n, "example.org")
	return l
}

func (l *fakeLeader) invite(n int, domain string) {
	for i := range n {
		l.operate(chat.MailInvite{Address: fmt.Sprint(i, "@", domain), LifeNs: int64(48 * time.Hour), Link: l.newLink()})
	}
}

func (l *fakeLeader) newLink() chat.MailLink {
	return chat.MailLink{Hash: chat.InviteHash{1, byte(l.applied), byte(l.applied >> 8)}}
}

func (l *fakeLeader) do(name string, cmd chat.Command) chat.Result {
	var device chat.DeviceID
	copy(device[:], name)
	l.applied++
	var out chat.Outcome
	at := chat.Stamp{Index: l.applied, Time: l.ClusterNow(), Level: chat.NewestLevel}
	_, _, version, _ := l.state.Credential(name)
	l.state.Apply(at, device, cmd, chat.Evidence{Hash: "hash", Version: version}, &out)
	if out.Result.Code != chat.OK {
		panic(fmt.Sprintf("%T of %s: %s", cmd, name, out.Result.Code))
	}
	return out.Result
}

// addUser creates an account with a confirmed address.
func (l *fakeLeader) addUser(name string) chat.UID {
	uid := l.do(name, chat.Signup{Name: name}).UID
	link := l.newLink()
	l.do(name, chat.Prove{})
	l.do(name, chat.SetEmail{Address: name + "@example.org", Link: link})
	l.do(name, chat.ConfirmEmail{Hash: link.Hash})
	return uid
}

// message sends each user a direct message.
func (l *fakeLeader) message(names ...string) {
	if _, exists := l.state.Lookup("sender"); !exists {
		l.do("sender", chat.Signup{Name: "sender"})
	}
	for _, name := range names {
		l.do("sender", chat.Send{To: name, Body: "hello"})
	}
}

// run lets time pass with a relay that responds immediately, and returns the number of attempts.
func (l *fakeLeader) run(d time.Duration, respond func(Mail) Outcome) (attempts int) {
	end := l.now + d
	nextStep := func() time.Duration { return min(l.mailer.Deadline(l), l.now+time.Minute) } // as for a heartbeat
	for nextStep() <= end {
		l.now = nextStep()
		l.mailer.RunDue(l)
		for _, mail := range l.sent {
			l.mailer.Done(l.now, MailDone{ID: mail.ID, Outcome: respond(mail)})
		}
		attempts += len(l.sent)
		l.sent = nil
	}
	l.now = end
	return attempts
}

// A relay that is down gets about one attempt a minute, and correcting the configuration ends the backoff.
func TestOutageBacksOff(t *testing.T) {
	l := withInvitations(100)
	if n := l.run(time.Hour, func(Mail) Outcome { return Failed }); n < 60 || n > 100 {
		t.Errorf("%d attempts in an hour", n)
	}
	if s := l.mailer.Status(l); s.Waiting != 100 || s.FailingFor < 59*time.Minute {
		t.Errorf("status during the outage: %+v", s)
	}
	l.setRelay("other:587")
	l.run(2*time.Second, func(Mail) Outcome { return Accepted })
	if s := l.mailer.Status(l); s.Waiting != 0 || s.Accepted != 100 || s.Failure != "" {
		t.Errorf("status after the outage: %+v", s)
	}
}

// An email that always fails does not hold up the others, and is given up when its link expires.
func TestFailingEmailBlocksNoOther(t *testing.T) {
	for _, outcome := range []Outcome{Deferred, Rejected, Failed} {
		l := withInvitations(100)
		l.run(time.Minute, func(Mail) Outcome { return Failed })
		failsFirst := func(mail Mail) Outcome {
			if mail.To == "0@example.org" {
				return outcome
			}
			return Accepted
		}
		l.run(2*time.Minute, failsFirst)
		if s := l.mailer.Status(l); s.Waiting != 1 || s.Accepted != 99 {
			t.Errorf("outcome %d: %+v", outcome, s)
		}
		l.now += 48 * time.Hour
		if n := l.run(time.Minute, failsFirst); n != 0 || !l.state.Mail().IsIdle() {
			t.Errorf("outcome %d: %d attempts for an expired link, %+v", outcome, n, l.mailer.Status(l))
		}
	}
}

// Emails wait for the confirmation of a restore, and for a majority to confirm the leader.
func TestEmailsWaitForConfirmations(t *testing.T) {
	l := withInvitations(1)
	wantAttempts := func(when string, want int) {
		if got := l.run(time.Minute, func(Mail) Outcome { return Accepted }); got != want {
			t.Errorf("%s: %d attempts, want %d", when, got, want)
		}
	}
	l.restores++
	wantAttempts("restored", 0)
	l.operate(chat.ConfirmRestore{Epoch: l.Epoch()})
	l.isCutOff = true
	wantAttempts("cut off", 0)
	l.isCutOff = false
	wantAttempts("confirmed", 1)
}

// A rejected email is dropped after two hours if the relay accepts others, and otherwise outlasts a daily quota. The
// warning and the record of the failure outlast the email.
func TestRejectedEmailIsDropped(t *testing.T) {
	rejects := func(mail Mail) Outcome {
		if mail.To == "0@example.org" {
			return Rejected
		}
		return Accepted
	}
	for others, retriedFor := range []time.Duration{24 * time.Hour, 2 * time.Hour} {
		l := withInvitations(1)
		l.run(time.Minute, rejects)
		l.invite(others, "example.net")
		l.run(retriedFor-2*time.Minute, rejects)
		if s := l.mailer.Status(l); s.Waiting != 1 {
			t.Errorf("within %v: %+v", retriedFor, s)
		}
		l.run(12*time.Minute, rejects)
		if s := l.mailer.Status(l); s.Waiting != 0 || s.FailingFor < retriedFor-10*time.Minute {
			t.Errorf("after %v: %+v", retriedFor, s)
		}
		if f := l.state.Mail().Failures(l.ClusterNow()); len(f) != 1 || f[0].State != chat.MailUndelivered {
			t.Errorf("after %v: %+v", retriedFor, f)
		}
	}
}

// The chat learns of an invitation that the shell cannot send, for example after a restore.
func TestDroppedInvitationIsReported(t *testing.T) {
	l := withInvitations(1)
	l.run(time.Minute, func(Mail) Outcome { return Dropped })
	if len(l.done) != 1 || !l.done[0].Bounced {
		t.Errorf("committed %+v", l.done)
	}
}

// Deferrals count against the relay only if they affect two confirmed addresses, and only while emails are waiting.
func TestWhenDeferralsWarn(t *testing.T) {
	for _, n := range []int{1, 2} {
		l := withInvitations(0)
		for _, name := range []string{"ada", "bob"}[:n] {
			l.addUser(name)
			l.message(name)
		}
		l.run(time.Hour, func(Mail) Outcome { return Deferred })
		if s := l.mailer.Status(l); (s.FailingFor > 0) != (n == 2) {
			t.Errorf("%d deferred: %+v", n, s)
		}
		l.run(11*time.Minute, func(Mail) Outcome { return Dropped })
		if s := l.mailer.Status(l); s.FailingFor != 0 || s.Failure != "" {
			t.Errorf("%d dropped: %+v", n, s)
		}
	}
}
