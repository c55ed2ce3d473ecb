package replica_test

import (
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// While the index does not answer, an account's second search is turned away, and its other calls go on. When it names others'
// messages, entries that are none, or a text that was edited since, they are left out.
func TestSearchDoesNotRelyOnTheIndex(t *testing.T) {
	a, ada, bob := start(t, nil), device(1), device(2)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.call(replica.Call{Query: replica.Require{Level: chat.Rooms}})
	a.do(ada, chat.Signup{Name: "ada", Token: chat.Token(ada.tok)})
	a.do(bob, chat.Signup{Name: "bob", Token: chat.Token(bob.tok)})
	a.do(bob, chat.Send{To: "bob", Body: "secret"})
	a.do(bob, chat.Send{To: "ada", Body: "hit"})
	a.do(bob, chat.Send{To: "ada", Body: "hit"})
	search := replica.Call{Conn: 2, Device: ada.dev, Token: ada.tok, Stale: true, Query: replica.Search{Words: "hit"}}
	var out replica.Output
	a.m.Step(a.now, replica.Calls{List: []replica.Call{search}}, &out)
	for _, in := range a.perform(&out) {
		a.step(in)
	}
	match := out.Matches[0]
	if durable := a.m.Status().Durable; durable != match.Through {
		t.Errorf("the index is to wait for entry %d, and %d are stored", match.Through, durable)
	}
	if r := a.call(search); r.Code != string(replica.Busy) {
		t.Errorf("a second search: %q", r.Code)
	}
	if r := a.call(replica.Call{Device: ada.dev, Token: ada.tok, Query: replica.History{With: "bob"}}); len(r.Thread.Messages) != 2 {
		t.Errorf("history: %+v", r.Thread)
	}
	a.do(bob, chat.Edit{In: chat.Where{Name: "ada"}, Seq: 2, Body: "other"})
	a.step(replica.Matched{ID: match.ID, Indexed: match.Through, Entries: []uint64{99, 9, 8, 7, 6, 5, 4, 3, 2, 1}})
	if hits := a.replies[len(a.replies)-1].Found.Hits; len(hits) != 1 || hits[0].Message.Body != "hit" {
		t.Errorf("hits %+v, want one", hits)
	}
}
