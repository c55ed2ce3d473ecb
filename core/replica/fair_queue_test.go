package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
)

// greedy is a server with somebody who has said much to himself, and bob, who has said little. What is read from the
// store waits until the test has it answered, one after the other.
func greedy(t *testing.T, answers int) (a *alone, ada, bob *person) {
	a = start(t, func(s *chat.Settings) { s.MaxBody = 1000 })
	_ = a.store.Close()
	a.answers = answers
	a.open()
	ada = a.signup(1, "ada")
	bob = a.signup(2, "bob")
	for range 500 {
		a.do(ada, chat.Send{To: "ada", Body: strings.Repeat("x", 1000)})
	}
	a.do(bob, chat.Send{To: "bob", Body: "hello"})
	a.wait(5 * time.Second) // until all of it is stored
	a.held = &[]replica.Fetch{}
	return a, ada, bob
}

// history asks for a page under an id.
func (a *alone) history(p *person, conn replica.Conn, id uint64, with string, limit int) replica.Call {
	return replica.Call{Conn: conn, ID: id, Device: p.dev, Token: p.tok,
		Query: replica.History{With: with, Latest: true, Limit: limit}}
}

// serve has the store answer what it was asked first.
func (a *alone) serve() {
	a.t.Helper()
	f := (*a.held)[0]
	*a.held = (*a.held)[1:]
	rows, err := a.store.Rows(f.Ranges)
	if err != nil {
		a.t.Fatal(err)
	}
	a.step(replica.Fetched{ID: f.ID, Rows: rows})
}

// answered is the reply to a call, if it is there.
func (a *alone) answered(conn replica.Conn, id uint64) *replica.Reply {
	for i := range a.replies {
		if r := &a.replies[i]; r.Conn == conn && r.ID == id {
			return r
		}
	}
	return nil
}

// Somebody asks for five hundred long pages at once. Who asks for one page after that waits for two pieces of them.
func TestReadsAreServedInTurn(t *testing.T) {
	a, ada, bob := greedy(t, 0)
	var many []replica.Call
	for id := range uint64(500) {
		many = append(many, a.history(ada, 7, id+1, "ada", 500))
	}
	a.step(replica.Calls{List: many})
	for round := range uint64(20) {
		a.step(replica.Calls{List: []replica.Call{a.history(bob, 8, round+1, "bob", 50)}})
		served := 0
		for a.answered(8, round+1) == nil {
			a.serve()
			served++
		}
		if served > 4 { // his own two, and one before each
			t.Fatalf("round %d: the store was asked %d times before bob had his page", round, served)
		}
	}
	for a.answered(7, 3) == nil {
		a.serve()
	}
	if n := len(a.answered(7, 3).Thread.Messages); n != 500 {
		t.Errorf("ada's page has %d messages, want 500", n)
	}
}

// Clients that take no answers hold what the server allows, and no more. When others wait for that memory, and the
// clients have had time, one of them loses its connection, and the others go on.
func TestAnswersThatNobodyTakes(t *testing.T) {
	tier.Slow(t)
	const most = 4 << 20
	a, ada, bob := greedy(t, most)
	people := []*person{ada}
	for n := range byte(9) {
		p := a.signup(10+n, "p"+string('a'+rune(n)))
		for range 500 {
			a.do(p, chat.Send{To: "p" + string('a'+rune(n)), Body: strings.Repeat("x", 1000)})
		}
		people = append(people, p)
	}
	for i, p := range people {
		name := "ada"
		if i > 0 {
			name = "p" + string('a'+rune(i-1))
		}
		for id := range uint64(5) {
			a.step(replica.Calls{List: []replica.Call{a.history(p, replica.Conn(100+i), id+1, name, 500)}})
		}
		for len(*a.held) > 0 {
			a.serve()
		}
	}
	held := 0
	for _, r := range a.replies {
		if r.Long {
			for _, m := range r.Thread.Messages {
				held += len(m.Body)
			}
		}
	}
	if held > most || held < most/2 {
		t.Errorf("%d bytes of answers wait, of %d that may", held, most)
	}
	a.step(replica.Calls{List: []replica.Call{a.history(bob, 8, 1, "ada", 500)}})
	a.step(replica.Calls{List: []replica.Call{a.history(bob, 8, 2, "bob", 500)}})
	for i := 0; a.answered(8, 2) == nil; i++ {
		if i > 100 {
			t.Fatal("bob waits for the memory that others hold")
		}
		for len(*a.held) > 0 {
			a.serve()
		}
		a.wait(time.Second)
		for _, conn := range a.cuts {
			a.step(replica.Hangup{Conn: conn})
		}
		a.cuts = nil
	}
}

// Who has too many requests open is refused more, and told why. Others are not.
func TestTooManyRequests(t *testing.T) {
	a, ada, bob := greedy(t, 0)
	for id := range uint64(1030) {
		a.step(replica.Calls{List: []replica.Call{a.history(ada, replica.Conn(100+id%50), id+1, "ada", 500)}})
	}
	refused := 0
	for _, r := range a.replies {
		if r.Code == string(replica.Busy) {
			refused++
			if r.AfterMs == 0 || !strings.Contains(r.Why, "pending: 1024 for this account") {
				t.Fatalf("refused with %+v", r)
			}
		}
	}
	if refused != 6 {
		t.Errorf("%d of 1,030 requests are refused, want 6", refused)
	}
	a.held = nil
	if r := a.ask(bob, replica.Whoami{}); r.Code != "" {
		t.Errorf("bob is refused: %+v", r)
	}
	for conn := range replica.Conn(50) { // and when they are gone, nothing is left of them
		a.step(replica.Hangup{Conn: 100 + conn})
	}
	if r := a.ask(ada, replica.Whoami{}); r.Code != "" {
		t.Errorf("ada is refused: %+v", r)
	}
}

// Somebody sends long messages as fast as he can. What others send goes into the log between them, not after all.
func TestSendsGoInTurn(t *testing.T) {
	c := newTrio(t, 0)
	people := c.signup(2)
	body := strings.Repeat("b", 16<<10)
	var many []replica.Call
	for i := range uint64(100) {
		k := people.calls[0]
		k.ID = 10 + i
		k.DSeq = 2 + i
		k.Through = 1
		k.Command = chat.Send{To: "u0", Body: body}
		many = append(many, k)
	}
	k := people.calls[1]
	k.ID = 10
	k.DSeq = 2
	k.Through = 1
	c.step(people.leader, replica.Calls{List: append(many, k)})
	before := 0
	for _, r := range c.replies {
		if r.Code != "" {
			t.Fatalf("refused: %+v", r)
		}
		if r.Conn == k.Conn {
			break
		}
		before++
	}
	if len(c.replies) != 101 || before > 16 {
		t.Errorf("%d replies, of which %d to the one who sends much come before that to the other",
			len(c.replies), before)
	}
}

// Somebody waits for memory that a page holds which is being read. That page is read to its end all the same.
func TestWhatHasBegunEnds(t *testing.T) {
	a, ada, bob := greedy(t, 200_000) // a page of 500 is more than there is: it goes alone
	a.step(replica.Calls{List: []replica.Call{a.history(ada, 7, 1, "ada", 500)}})
	a.step(replica.Calls{List: []replica.Call{a.history(bob, 8, 1, "bob", 500)}})
	for len(*a.held) > 0 {
		a.serve()
	}
	if a.answered(7, 1) == nil {
		t.Fatal("ada's page is not read to its end")
	}
	a.step(replica.Taken{Conn: 7, ID: 1})
	for len(*a.held) > 0 {
		a.serve()
	}
	if a.answered(8, 1) == nil {
		t.Error("bob has no answer, though ada has taken hers")
	}
}

// Somebody opens far more feeds than he has devices, from the first event on. He gets some of them, and when they
// have ended nothing is left of them.
func TestManyFeedsOfOneAccount(t *testing.T) {
	a, ada, bob := greedy(t, 0)
	var out replica.Output
	for sub := range uint64(20_000) {
		a.m.Step(a.now, replica.Attach{Conn: replica.Conn(100 + sub%10), Sub: sub, Device: ada.dev, Token: ada.tok},
			&out)
	}
	if len(out.Attached) != 1024 || len(out.Closings) != 20_000-1024 || out.Closings[0].Why != replica.Resume {
		t.Errorf("%d feeds are open and %d are not", len(out.Attached), len(out.Closings))
	}
	for conn := range replica.Conn(10) {
		a.m.Step(a.now, replica.Hangup{Conn: 100 + conn}, &out)
	}
	a.step(replica.Attach{Conn: 100, Sub: 1, Device: ada.dev, Token: ada.tok, FromCursor: true})
	a.step(replica.Attach{Conn: 200, Sub: 1, Device: bob.dev, Token: bob.tok, FromCursor: true})
	if len(a.attached) != 2 {
		t.Errorf("%d of 2 feeds are granted after all others have gone", len(a.attached))
	}
}

// A stranger asks for feeds from a position that the server will never reach. Only so many of them wait.
func TestFeedsThatWaitAreBounded(t *testing.T) {
	a := start(t, nil)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	for sub := range uint64(1100) {
		a.step(replica.Attach{Conn: 7, Sub: sub, Pos: replica.Pos{Index: 1 << 40}})
	}
	if len(a.closed) != 1100-1024 {
		t.Errorf("%d of 1,100 are declined at once, want all but 1,024", len(a.closed))
	}
}
