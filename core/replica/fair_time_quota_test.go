package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
)

// sharing is greedy's server with shares of a tenth, and a store that answers at once. Nobody has been
// active for a while.
func sharing(t *testing.T) (a *alone, ada, bob *person) {
	a, ada, bob = greedy(t, 1<<30)
	_ = a.store.Close()
	a.share = 10
	a.held = nil
	a.open()
	a.replies = nil
	return a, ada, bob
}

// An account that reads much has the whole server while it is alone. Beside another it waits, and the other does not.
func TestReadsKeepToTheirShare(t *testing.T) {
	tier.Slow(t)
	a, ada, bob := sharing(t)
	ask := func(conn replica.Conn) {
		for id := range uint64(30) {
			a.step(replica.Calls{List: []replica.Call{a.history(ada, conn, id+1, "ada", 500)}})
		}
		a.wait(time.Millisecond)
	}
	ask(7)
	if a.answered(7, 30) == nil {
		t.Fatal("ada waits though she is alone")
	}
	a.ask(bob, replica.Whoami{})
	ask(8)
	if a.answered(8, 5) == nil || a.answered(8, 15) != nil {
		t.Fatalf("beside bob, ada has %d of 30 pages at once, want about 8", len(a.replies)-31)
	}
	before := a.now
	for range 5000 {
		a.ask(bob, replica.History{With: "bob", Latest: true})
	}
	a.do(ada, chat.Send{To: "bob", Body: "still here"})
	if a.now != before {
		t.Errorf("bob's pages, one at a time, and ada's message had to wait for %v", a.now-before)
	}
	a.wait(4 * time.Second)
	if a.answered(8, 30) == nil {
		t.Error("ada does not get all her pages")
	}
	a.wait(time.Minute)
	ask(9)
	if a.answered(9, 30) == nil {
		t.Error("ada waits though bob has been silent for a minute")
	}
}

// The same holds for many long messages. They are applied in their order.
func TestSendsKeepToTheirShare(t *testing.T) {
	a, ada, bob := sharing(t)
	a.ask(bob, replica.Whoami{})
	before := a.now
	for range 100 {
		var calls []replica.Call
		for i := range uint64(20) {
			calls = append(calls,
				replica.Call{Conn: 7, ID: ada.next + i, Device: ada.dev, Token: ada.tok, DSeq: ada.next + i,
					Through: ada.next - 1, Command: chat.Send{To: "ada", Body: strings.Repeat("x", 1000)}})
		}
		ada.next += 20
		a.step(replica.Calls{List: calls})
		for a.answered(7, ada.next-1) == nil && a.now < before+time.Minute {
			a.wait(time.Millisecond)
		}
		if r := a.answered(7, ada.next-1); r == nil || r.Code != "" {
			t.Fatalf("command %d: %+v", ada.next-1, r)
		}
	}
	if took := a.now - before; took < time.Second || took > 2*time.Second {
		t.Errorf("2,000 messages that cost 240 ms took %v, want ten times that, less one second", took)
	}
}

// Logins from one address never fill the queue for passwords, though they guess at no name twice.
func TestPasswordsOfOneAddressLeaveRoom(t *testing.T) {
	a := start(t, func(s *chat.Settings) { s.OpenAuth = false })
	_ = a.store.Close()
	a.share = 10
	a.slow = true
	a.open()
	login := func(n byte, origin string) {
		p := device(n)
		a.step(replica.Calls{List: []replica.Call{{Conn: 1, ID: uint64(n), Device: p.dev, Token: p.tok,
			DSeq: 1, Secret: true,
			Origin: origin, Command: chat.Login{Name: "p" + string('a'+rune(n)), Token: chat.Token(p.tok)}}}})
	}
	for n := range byte(20) {
		login(n+1, "there")
	}
	login(21, "home")
	if len(a.unseen) != 9 || a.unseen[8].Call != 21 || a.answered(1, 20).Code != string(replica.Busy) {
		t.Errorf("passwords that wait: %+v, want 8 of the first address and that of the second", a.unseen)
	}
}
