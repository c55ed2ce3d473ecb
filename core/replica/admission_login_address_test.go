package replica_test

import (
	"reflect"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

const adasAddress = "ada@example.com"

// startWithAddress starts a cluster that doesn't hide names, in which ada has a confirmed address.
func startWithAddress(t *testing.T) (a *alone, ada *person) {
	a = start(t, func(s *chat.Settings) {
		s.OpenAuth = false
		s.MultiLogin = true
		s.SendPerSec = 5
	})
	ada = administrator(a)
	relay := chat.MailRelay{Server: "relay:587", From: "chat@example.org", PublicURL: "https://example.org"}
	a.operator(chat.SetMailRelay{Relay: relay, Epoch: 1})
	a.apply(ada, requestAddress(adasAddress)...)
	a.apply(ada, confirmAddress)
	return a, ada
}

var confirmAddress = chat.ConfirmEmail{Hash: chat.InviteHash{1}}

func requestAddress(address string) []chat.Command {
	return []chat.Command{chat.Prove{}, chat.SetEmail{Address: address, Link: chat.MailLink{Hash: confirmAddress.Hash}}}
}

// logInAs sends the first command of device n.
func (a *alone) logInAs(n byte, name string) replica.Reply {
	a.t.Helper()
	p := device(n)
	return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Origin: "here",
		Command: chat.Login{Name: name, Token: chat.Token(p.tok)}})
}

// A confirmed address signs in and returns the account's name. A retry gets the same response, even after the address
// has been removed.
func TestLoginByAddress(t *testing.T) {
	a, ada := startWithAddress(t)
	first := a.logInAs(10, "Ada@Example.com")
	a.apply(ada, chat.RemoveEmail{})
	retry := a.logInAs(10, "Ada@Example.com")
	for _, r := range []replica.Reply{first, retry} {
		a.want(r, session.Applied, "")
		if r.Name != "ada" || r.Pos != first.Pos {
			t.Errorf("signed in as %q at %v, want ada at %v", r.Name, r.Pos, first.Pos)
		}
	}
}

// Only a confirmed address that identifies one account selects a password hash to check.
func TestLoginAddressMustIdentifyOneAccount(t *testing.T) {
	a, ada := startWithAddress(t)
	next := byte(10)
	expect := func(address, want string) {
		t.Helper()
		next++
		a.slow = true
		p := device(next)
		a.step(replica.Calls{List: []replica.Call{{Conn: 9, ID: uint64(next), Device: p.dev, Token: p.tok, DSeq: 1,
			Secret: true, Command: chat.Login{Name: address, Token: chat.Token(p.tok)}}}})
		a.slow = false
		check := a.unseen[len(a.unseen)-1]
		a.step(replica.Verified{ID: check.ID, OK: check.Hash != ""})
		if got := a.replies[len(a.replies)-1]; got.Name != want || (got.Code == "") != (want != "") {
			t.Errorf("%s signs in as %q (%s), want %q", address, got.Name, got.Code, want)
		}
	}
	cy := a.signup(3, "cy")
	a.apply(cy, requestAddress("cy@example.com")...)
	expect("cy@example.com", "")
	a.apply(cy, requestAddress(adasAddress)...)
	expect(adasAddress, "ada")
	a.apply(cy, confirmAddress)
	expect(adasAddress, "")
	a.apply(ada, chat.Suspend{Name: "cy"})
	expect(adasAddress, "ada")
}

// An unknown address gets the response to a wrong password and leaves no entry, even if names are not hidden and the
// account has reached max-logins.
func TestLoginHidesAddresses(t *testing.T) {
	a, ada := startWithAddress(t)
	a.apply(ada, chat.Set{Name: "max-logins", Value: "1"})
	a.want(a.logInAs(10, "ada"), session.Applied, "")
	a.want(a.logInAs(11, adasAddress), session.NotApplied, string(replica.Rate))
	a.wrong = true
	known := a.logInAs(12, adasAddress)
	unknown := a.logInAs(13, "nobody@example.com")
	a.want(known, session.NotApplied, string(replica.BadPassword))
	unknown.ID = known.ID
	if !reflect.DeepEqual(known, unknown) {
		t.Errorf("a known address gets %+v, and an unknown address gets %+v", known, unknown)
	}
}

// Known and unknown addresses have the same limit on wrong passwords as a name. Reaching the limit of a name doesn't
// affect its address, or the other way round, because that would reveal whose address it is.
func TestLoginAddressHasOwnGuessLimit(t *testing.T) {
	for _, c := range []struct{ guessed, other string }{
		{"ada", adasAddress}, {adasAddress, "ada"}, {"nobody@example.com", "ada"},
	} {
		a, _ := startWithAddress(t)
		a.wrong = true
		for n := range byte(10) {
			a.want(a.logInAs(10+n, c.guessed), session.NotApplied, string(replica.BadPassword))
		}
		a.want(a.logInAs(30, strings.ToUpper(c.guessed)), session.NotApplied, string(replica.Guesses))
		a.want(a.logInAs(31, c.other), session.NotApplied, string(replica.BadPassword))
	}
}
