package replica

import (
	"strings"
	"testing"

	"parley/core/raft"
)

// What a peer has seen and a store does not hold was forgotten. Nothing else is: a store that knows more
// than its peers, has cut its log in a later term, or does not know its old lives, is sound.
func TestForgot(t *testing.T) {
	life, other := &Life{1}, &Life{2}
	kept := Kept{Boot: 5, Hard: raft.Hard{Term: 9, Vote: 3}, Last: 100}
	for _, c := range []struct {
		seen Seen
		then *Life
		want string // empty: nothing is forgotten
	}{
		{Seen{}, nil, ""},
		{Seen{Boot: 5, Life: *life, Term: 9, Voted: 8, In: 9, Acked: 100}, life, ""},
		{Seen{Boot: 5, Life: *life}, nil, ""},
		{Seen{Boot: 4, Life: *life, Term: 8, In: 8, Acked: 200}, life, ""},
		{Seen{Boot: 6, Life: *life}, nil, "start for the 6th time, but this is its 5th"},
		{Seen{Boot: 5, Life: *life}, other, "start for the 5th time"},
		{Seen{Boot: 3, Life: *life}, other, "start for the 3rd time"},
		{Seen{Boot: 3, Life: *life}, &Life{}, "a different copy of it"},
		{Seen{Boot: 5, Life: *life, Term: 10}, life, "in term 10, but its latest term is 9"},
		{Seen{Boot: 5, Life: *life, Term: 9, Voted: 9}, life, "received its vote in term 9"},
		{Seen{Boot: 5, Life: *life, Term: 9, In: 9, Acked: 101}, life, "acknowledged entry 101 to n2, but its log ends at entry 100"},
	} {
		if why := kept.Forgot(2, &c.seen, c.then); (why == "") != (c.want == "") || !strings.Contains(why, c.want) {
			t.Errorf("seen %+v: %q, want %q", c.seen, why, c.want)
		}
	}
}

// Only promises count: who asks whether an election would succeed names a term that it may never enter.
func TestSeenHearsPromises(t *testing.T) {
	var s Seen
	for _, m := range []raft.Message{
		{Kind: raft.PreVote, Term: 99}, {Kind: raft.PreVoteReply, Term: 99}, {Kind: raft.AppendReply, Term: 99, Index: 99, Reject: true},
		{Kind: raft.VoteReply, Term: 99, Reject: true},
		{Kind: raft.AppendReply, Term: 3, Index: 50}, {Kind: raft.AppendReply, Term: 4, Index: 20}, {Kind: raft.AppendReply, Term: 4, Index: 19},
		{Kind: raft.AppendReply, Term: 3, Index: 60}, {Kind: raft.VoteReply, Term: 5}, {Kind: raft.Vote, Term: 6},
	} {
		s.Hear(&m)
	}
	if want := (Seen{Term: 6, Voted: 5, In: 4, Acked: 20}); s != want {
		t.Errorf("%+v, want %+v", s, want)
	}
}
