package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// While the index does not answer, an account's second search is turned away, and its other calls go on. When it names
// others' messages, entries that are none, or a text that was edited since, they are left out.
func TestSearchDoesNotRelyOnTheIndex(t *testing.T) {
	a := start(t, nil)
	ada := device(1)
	bob := device(2)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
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
	if r := a.call(
		replica.Call{Device: ada.dev, Token: ada.tok, Query: replica.History{With: "bob"}},
	); len(r.Thread.Messages) != 2 {
		t.Errorf("history: %+v", r.Thread)
	}
	a.do(bob, chat.Edit{In: chat.Where{Name: "ada"}, Seq: 2, Body: "other"})
	a.step(replica.Matched{ID: match.ID, Indexed: match.Through, Entries: []uint64{99, 9, 8, 7, 6, 5, 4, 3, 2, 1}})
	if hits := a.replies[len(a.replies)-1].Found.Hits; len(hits) != 1 || hits[0].Message.Body != "hit" {
		t.Errorf("hits %+v, want one", hits)
	}
}

// The index is asked with a search's filters, and what it names against them is left out. An author is
// the last account of a name.
func TestSearchFilters(t *testing.T) {
	a := start(t, nil)
	ada := device(1)
	bob := device(2)
	namesake := device(3)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.do(ada, chat.Signup{Name: "ada", Token: chat.Token(ada.tok)})
	a.do(bob, chat.Signup{Name: "bob", Token: chat.Token(bob.tok)})
	a.do(bob, chat.Send{To: "bob", Body: "secret"})
	say := func(date int64, p *person, to, body string) {
		a.step(replica.Calls{List: []replica.Call{{Conn: 3, Device: p.dev, Token: p.tok, DSeq: p.next,
			Through: p.next - 1, Date: date, Command: chat.Send{To: to, Body: body}}}})
		a.wait(time.Second)
		p.next++
	}
	say(1000, bob, "ada", "one")
	say(2000, ada, "bob", "two")
	say(3000, bob, chat.General, "three")
	finds := func(q replica.Search, want string) {
		t.Helper()
		var out replica.Output
		a.m.Step(a.now,
			replica.Calls{List: []replica.Call{{Conn: 2, Device: ada.dev, Token: ada.tok, Stale: true, Query: q}}},
			&out)
		for _, in := range a.perform(&out) {
			a.step(in)
		}
		for _, m := range out.Matches {
			if f := m.Filter; f.Since != q.Since || f.Until != q.Until || (f.Author == 0) != (q.From == "") {
				t.Errorf("%+v: the index is asked with %+v", q, f)
			}
			answer := replica.Matched{ID: m.ID, Indexed: m.Through}
			for entry := m.Before - 1; entry > 0; entry-- {
				answer.Entries = append(answer.Entries, entry)
			}
			a.step(answer)
		}
		r := a.replies[len(a.replies)-1]
		got := r.Code
		for i := 0; r.Found != nil && i < len(r.Found.Hits); i++ {
			got += r.Found.Hits[i].Message.Body + ";"
		}
		if got != want {
			t.Errorf("%+v finds %q, want %q", q, got, want)
		}
	}
	finds(replica.Search{From: "BOB"}, "three;one;")
	finds(replica.Search{Since: 2000}, "three;two;")
	finds(replica.Search{Since: 1000, Until: 2000}, "one;")
	finds(replica.Search{From: "bob", Since: 1001}, "three;")
	finds(replica.Search{From: "eve"}, "E_BAD_SEARCH")
	finds(replica.Search{NotFrom: "bob"}, "two;")
	finds(replica.Search{NotFrom: "bob\nADA"}, "")
	finds(replica.Search{NotIn: "ada\n" + chat.General}, "two;one;")
	finds(replica.Search{From: "bob", NotIn: "bob"}, "three;")
	finds(replica.Search{NotFrom: "eve"}, "E_BAD_SEARCH")
	finds(replica.Search{NotIn: "#none"}, "E_BAD_SEARCH")
	finds(replica.Search{NotFrom: strings.Repeat("bob\n", 16) + "bob"}, "E_BAD_SEARCH")
	a.do(bob, chat.DeleteAccount{})
	finds(replica.Search{From: "bob"}, "three;one;")
	a.do(namesake, chat.Signup{Name: "Bob", Token: chat.Token(namesake.tok)})
	a.do(namesake, chat.Send{To: chat.General, Body: "four"})
	finds(replica.Search{From: "bob"}, "four;")
	a.do(namesake, chat.DeleteAccount{})
	finds(replica.Search{From: "bob"}, "four;")
	a.do(ada, chat.Send{To: chat.General, Body: "[file: only typed]"})
	finds(replica.Search{With: replica.HasFile}, "")
	finds(replica.Search{With: replica.IsThread}, "")
	finds(replica.Search{From: "bob", Without: replica.HasFile | replica.IsThread}, "four;")
}
