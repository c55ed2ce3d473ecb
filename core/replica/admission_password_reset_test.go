package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// useReset is the first contact of device n, with a reset link for bob.
func (a *alone) useReset(n byte, origin string, code chat.InviteHash) replica.Reply {
	a.t.Helper()
	p := device(n)
	return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Origin: origin, Invite: code,
		Command: chat.UseReset{Name: "Bob", Token: chat.Token(p.tok)}})
}

func withPasswords(s *chat.Settings) {
	s.OpenAuth = false
	s.MultiLogin = true
}

// Wrong codes are refused by the log, and soon have to wait. Wrong passwords do not hold up a link, and its answer can
// be had again.
func TestResetLinkAtTheDoor(t *testing.T) {
	a := start(t, withPasswords)
	code := chat.InviteHash{1}
	a.want(a.do(administrator(a), chat.CreateReset{Name: "bob", Hash: code, LifeNs: int64(time.Hour)}),
		session.Applied, "")
	for n := range byte(10) {
		a.want(a.useReset(10+n, "elsewhere", chat.InviteHash{2}), session.Rejected, "E_NO_SUCH_RESET")
	}
	a.want(a.useReset(3, "elsewhere", code), session.NotApplied, "E_TOO_MANY_GUESSES")
	a.wrong = true
	for range 11 {
		p := device(4)
		a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Origin: "home",
			Command: chat.Login{Name: "bob", Token: chat.Token(p.tok)}})
	}
	first := a.useReset(5, "home", code)
	a.want(first, session.Applied, "")
	if again := a.useReset(5, "home", code); !again.Replayed || again.Result != first.Result || again.Name != "bob" {
		t.Errorf("asked again: %+v, want %+v", again, first)
	}
	a.want(a.useReset(6, "home", code), session.Rejected, "E_NO_SUCH_RESET")
}

// An ended device is told who did it: at once on its feed, and when it comes back. Nobody else is.
func TestEndedDeviceIsToldWhy(t *testing.T) {
	const why = "the administrator ada"
	a := start(t, withPasswords)
	bob := device(2)
	ada := administrator(a)
	a.step(replica.Attach{Conn: 5, Sub: 1, Device: bob.dev, Token: bob.tok})
	a.want(a.do(ada, chat.EndDevices{Name: "bob", All: true}), session.Applied, "")
	a.step(replica.Attach{Conn: 5, Sub: 2, Device: bob.dev, Token: bob.tok})
	c := a.closed
	toldAtOnce := len(c) == 2 && c[0].Why == replica.DeviceClosed && c[0].By == why
	if !toldAtOnce || c[1].Why != replica.NoSession || c[1].By != why {
		t.Errorf("the feeds end with %+v", c)
	}
	bob.next = 2
	for _, r := range []replica.Reply{a.ask(bob, replica.Whoami{}), a.do(bob, chat.Void{})} {
		if r.Code != "E_NO_SESSION" || r.Why != why {
			t.Errorf("it is answered %s %q", r.Code, r.Why)
		}
	}
	if r := a.ask(&person{dev: bob.dev}, replica.Whoami{}); r.Why != "" {
		t.Errorf("without its secret: %q", r.Why)
	}
}

// A member gets its own devices, and none of the other lists.
func TestListsAreForAdministrators(t *testing.T) {
	a := start(t, withPasswords)
	bob := device(2)
	ada := administrator(a)
	for _, q := range []replica.Query{
		replica.ListDevices{Name: "ada"}, replica.ListAccounts{}, replica.ListAllRooms{}, replica.ListSettings{},
	} {
		a.want(a.ask(ada, q), session.Applied, "")
		a.want(a.ask(bob, q), session.Rejected, "E_NOT_ADMIN")
	}
	a.want(a.ask(bob, replica.ListDevices{Name: "nobody"}), session.Rejected, "E_NOT_ADMIN")
	if l := a.ask(bob, replica.ListDevices{}).Devices; l == nil || l.Name != "bob" || len(l.Devices) != 1 ||
		!l.Devices[0].Current {
		t.Errorf("his own: %+v", l)
	}
}
