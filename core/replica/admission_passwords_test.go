package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// Guessing at a password soon has to wait, from one address and from many. The owner gets in all the same: with the
// device that is logged in, and from an address that has not tried much.
func TestGuessesHaveToWait(t *testing.T) {
	a := start(t, func(s *chat.Settings) {
		s.OpenAuth = false
		s.MultiLogin = true
	})
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	owner := a.signup(1, "ada")
	device2 := byte(2)
	try := func(origin string) string {
		t.Helper()
		p := device(device2)
		device2++
		return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Origin: origin,
			Command: chat.Login{Name: "Ada", Token: chat.Token(p.tok)}}).Code
	}
	guess := func(origin string) (n int) {
		t.Helper()
		a.wrong = true
		for try(origin) == "E_BAD_PASSWORD" {
			n++
		}
		a.wrong = false
		return n
	}
	if n := guess("here"); n != 10 {
		t.Errorf("%d wrong passwords from one address, want 10", n)
	}
	if code := try("here"); code != "E_TOO_MANY_GUESSES" {
		t.Errorf("the next from there: %q", code)
	}
	if code := try("home"); code != "" {
		t.Errorf("the right one from elsewhere: %q", code)
	}
	total := 10
	for _, origin := range []string{"b", "c", "d", "e", "f", "g", "h", "i", "j", "k"} {
		total += guess(origin)
	}
	if total > 50+10*4 {
		t.Errorf("%d wrong passwords from ten addresses", total)
	}
	if code := try("office"); code != "" {
		t.Errorf("the right one from a new address, under attack: %q", code)
	}
	a.want(a.do(owner, chat.Passwd{}), session.Applied, "")
	a.wait(30 * time.Second)
	if code := try("here"); code != "" {
		t.Errorf("half a minute later: %q", code)
	}
}

// Many devices of one account may log in at once from one address: who comes while the others' passwords are being
// looked at is asked to come again, and nobody is told of wrong ones.
func TestRightPasswordsAtOnce(t *testing.T) {
	a := start(t, func(s *chat.Settings) {
		s.OpenAuth = false
		s.MultiLogin = true
	})
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.signup(1, "ada")
	var calls []replica.Call
	for n := range byte(12) {
		p := device(n + 2)
		calls = append(calls,
			replica.Call{Conn: 5, ID: uint64(n) + 1, Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Origin: "here",
				Command: chat.Login{Name: "ada", Token: chat.Token(p.tok)}})
	}
	before := len(a.replies)
	a.slow = true
	a.step(replica.Calls{List: calls})
	for _, r := range a.replies[before:] {
		a.want(r, session.NotApplied, string(replica.Rate))
	}
	if n := len(a.replies) - before; n != 2 {
		t.Errorf("%d of 12 were asked to come again, want 2", n)
	}
	a.slow = false
	for _, v := range a.unseen {
		a.step(replica.Verified{ID: v.ID, OK: true})
	}
	before = len(a.replies)
	a.step(replica.Calls{List: calls[10:]})
	for _, r := range a.replies[before:] {
		a.want(r, session.Applied, "")
	}
}
