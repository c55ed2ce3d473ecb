package logsurvey

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"parley/core/raft"
)

const wait = time.Second

func at(index raft.Index) raft.Mark { return raft.Mark{Index: index, Term: 1} }

// Server 1 restarts with ten entries, and server 3 reports the same. The cases differ in what server 2 does.
func TestHowLongAPeerDelaysTheVote(t *testing.T) {
	members := raft.Founders([]raft.ID{1, 2, 3})
	report := func(last, committed raft.Index) func(*Survey) {
		return func(s *Survey) { s.Record(2, &Report{Term: 1, Last: at(last), Committed: at(committed)}, members) }
	}
	silent := func(*Survey) {}
	refuses := func(s *Survey) { s.RecordRefused(2) }
	stopped := func(s *Survey) { s.RecordRefused(2); s.Record(3, &Report{Refusing: []raft.ID{2}}, members) }
	reconnects := func(s *Survey) { s.RecordRefused(2); s.RecordAccepted(2) }
	const indefinitely = 100 * wait
	for _, c := range []struct {
		name         string
		first, later func(*Survey)
		want         time.Duration
	}{
		{"same log", report(10, 10), silent, 0},
		{"not running", stopped, silent, 0},
		{"one link refuses", refuses, silent, wait},
		{"silent", silent, silent, wait},
		{"crash loop", reconnects, reconnects, 3 * wait},
		{"longer log, then silent", report(11, 10), silent, wait},
		{"longer log, never wins", report(11, 10), report(11, 10), 6 * wait},
		{"more commits, then stopped", report(11, 11), stopped, indefinitely},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := New(1, wait)
			s.Include(members)
			for range 1000 { // time without a network doesn't count
				s.Round(at(10))
			}
			s.Record(3, &Report{Term: 1, Last: at(10)}, members)
			c.first(&s)
			var waited time.Duration
			for ; waited < indefinitely && len(s.PeersBlockingVote(at(10), members)) > 0; waited += Interval {
				s.Round(at(10))
				c.later(&s)
			}
			if waited != c.want {
				t.Errorf("waited %v, want %v", waited, c.want)
			}
		})
	}
}

// Whichever majority stored an entry and whichever peers have reported so far, a candidate without it is rejected.
func TestCandidateWithoutACommitIsRejected(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ids := []raft.ID{1, 2, 3, 4, 5, 6, 7}[:rapid.IntRange(2, 7).Draw(t, "voters")]
		members := raft.Founders(ids)
		holders := rapid.Permutation(ids).Draw(t, "holders")[:len(ids)/2+1]
		s := New(1, wait)
		s.Include(members)
		for _, id := range ids[1:] {
			last := at(10)
			if slices.Contains(holders, id) {
				last = at(11)
			}
			if rapid.Bool().Draw(t, "reports") {
				s.Record(id, &Report{Term: 1, Last: last}, members)
			}
		}
		if len(s.PeersBlockingVote(at(10), members)) == 0 {
			t.Fatal("the candidate is supported")
		}
	})
}

func TestOneSilentPeerOfFiveMattersOnlyAfterAMembershipChange(t *testing.T) {
	members := raft.Founders([]raft.ID{1, 2, 3, 4, 5})
	newer := raft.Founders([]raft.ID{1, 5, 6})
	newer.Index = 9
	for reported, want := range map[*raft.Members][]raft.ID{nil: nil, newer: {5, 6}} {
		s := New(1, wait)
		s.Include(members)
		for _, id := range []raft.ID{2, 3, 4} {
			s.Record(id, &Report{Term: 1, Last: at(10), Members: reported}, members)
		}
		if got := s.PeersBlockingVote(at(10), members); !slices.Equal(got, want) {
			t.Errorf("waiting for %v, want %v", got, want)
		}
	}
}

// Server 1 has ten entries, and the learner 4 has committed eleven. It counts as ahead only if voter 2 has fewer.
func TestLearnerIsAheadOnlyOfAllVoters(t *testing.T) {
	members := raft.Founders([]raft.ID{1, 2, 3})
	for last, want := range map[raft.Index][]raft.ID{10: {4}, 11: nil} {
		s := New(1, wait)
		s.Record(2, &Report{Term: 1, Last: at(last), Committed: at(10)}, members)
		s.Record(4, &Report{Term: 1, Last: at(11), Committed: at(11)}, members)
		if got := s.PeersAhead(at(10), members); !slices.Equal(got, want) {
			t.Errorf("the voter has %d entries: %v are ahead, want %v", last, got, want)
		}
	}
}
