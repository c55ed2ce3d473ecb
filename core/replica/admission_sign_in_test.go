package replica_test

import (
	"reflect"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
)

// With hide-names, an unknown name costs a check of the password, gets the very reply of a wrong one, and leaves no
// entry. The operator hears of both, but not what was typed as the unknown name.
func TestHiddenNames(t *testing.T) {
	a := start(t, func(s *chat.Settings) {
		s.OpenAuth = false
		s.HideNames = true
	})
	newest(a)
	a.slow = true
	var replies []replica.Reply
	for i, c := range [][2]string{{"ADA", "ada"}, {"nobody", ""}} {
		p := device(byte(10 + i))
		a.step(replica.Calls{List: []replica.Call{{Conn: 9, ID: 1, Device: p.dev, Token: p.tok, DSeq: 1,
			Secret: true, Origin: "there",
			Command: chat.Login{Name: c[0], Token: chat.Token(p.tok)}}}})
		var out replica.Output
		a.m.Step(a.now, replica.Verified{ID: a.unseen[i].ID}, &out)
		if want := (replica.Note{Kind: replica.WrongGuess, Name: c[1], Origin: "there"}); !slices.Contains(out.Notes,
			want) || out.Save != nil {
			t.Errorf("%s: notes %+v, save %v", c[0], out.Notes, out.Save)
		}
		replies = append(replies, out.Replies...)
	}
	if len(replies) != 2 || !reflect.DeepEqual(replies[0], replies[1]) ||
		replies[0].Code != string(replica.BadPassword) {
		t.Errorf("the replies are %+v", replies)
	}
}

// With hide-names, only somebody with the password learns that an account is at max-logins.
func TestHiddenNameAtMaxLogins(t *testing.T) {
	a := start(t, func(s *chat.Settings) {
		s.OpenAuth = false
		s.HideNames = true
		s.SendPerSec = 5
	})
	a.apply(administrator(a), chat.Set{Name: "max-logins", Value: "1"})
	a.slow = true
	login := func(n byte, right bool) replica.Reply {
		p := device(n)
		a.step(replica.Calls{List: []replica.Call{{Conn: 9, ID: uint64(n), Device: p.dev, Token: p.tok, DSeq: 1,
			Secret: true, Origin: "there",
			Command: chat.Login{Name: "bob", Token: chat.Token(p.tok), Takeover: true}}}})
		a.step(replica.Verified{ID: a.unseen[len(a.unseen)-1].ID, OK: right})
		return a.replies[len(a.replies)-1]
	}
	a.want(login(10, true), session.Applied, "")
	a.want(login(11, false), session.NotApplied, string(replica.BadPassword))
	a.want(login(12, true), session.NotApplied, string(replica.Rate))
}

// Thousands of threads are marked at once, and conversations after them. A flood still gets only the rate.
func TestMarksOfThreadsDoNotWait(t *testing.T) {
	tier.Slow(t)
	a := start(t, func(s *chat.Settings) {
		s.SendPerSec = 5
		s.SendBurst = 20
	})
	ada := newest(a)
	a.apply(ada, chat.Send{To: chat.General, Body: "root"})
	mark := chat.MarkThread{In: general, Root: 1, Seq: 1}
	for range 5000 + 4*20 {
		a.apply(ada, mark)
	}
	a.apply(ada, chat.MarkRead{In: general, Seq: 1})
	a.want(a.do(ada, mark), session.NotApplied, string(replica.Rate))
}
