package replica

import (
	"fmt"

	"parley/core/raft"
	"parley/core/store"
)

// A store that was put back from a copy, or runs twice, is whole and opens, and has forgotten what it
// promised since. Only others can tell. So each replica's shell remembers of every peer what it has Seen, and
// both ends of a new link tell each other before anything else. Whoever has Forgotten any of it says nothing
// more, for good: it may vote a second time, or help to elect a leader who lacks what it acknowledged.

// Life is drawn at random whenever a replica opens its store. The store's directory keeps all that were.
type Life [16]byte

// Seen is what a replica has seen of a peer's store. It only grows.
type Seen struct {
	Boot  uint64     // how often the store had been opened: the newest life; 0: it was never met …
	Life  Life       // … and what was drawn for it
	Term  raft.Term  // the newest in which it promised anything
	Voted raft.Term  // the newest in which it voted for the one who saw
	In    raft.Term  // the newest in which it acknowledged entries to the one who saw …
	Acked raft.Index // … and up to where
	Level uint8      // the feature level that its program said to know last; 0: it was not asked yet
}

// Admits says whether a peer that comes in this life may be listened to, as far as can be seen from
// outside: later lives have higher numbers.
func (s *Seen) Admits(boot uint64, life Life) bool {
	return boot > s.Boot || boot == s.Boot && life == s.Life
}

// Hear takes note of what a message of the peer promises, before it is acted on.
func (s *Seen) Hear(m *raft.Message) {
	switch {
	case m.Kind == raft.Vote || m.Kind == raft.Append: // it has voted for itself
	case m.Kind == raft.VoteReply && !m.Reject:
		s.Voted = max(s.Voted, m.Term)
	case m.Kind == raft.AppendReply && !m.Reject:
		if m.Term > s.In {
			s.In, s.Acked = m.Term, 0
		}
		if m.Term == s.In {
			s.Acked = max(s.Acked, m.Index)
		}
	default:
		return
	}
	s.Term = max(s.Term, m.Term)
}

// Kept is how much a store durably holds of what others may have seen.
type Kept struct {
	Boot uint64
	Hard raft.Hard
	Last raft.Index
}

// KeptBy says how much a store holds that was opened just now.
func KeptBy(rec *store.Recovered) Kept {
	k := Kept{Boot: rec.Boot, Hard: rec.Raft.Hard, Last: max(rec.Raft.Compact.Index, rec.End.Index)}
	if n := len(rec.Raft.Entries); n > 0 {
		k.Last = max(k.Last, rec.Raft.Entries[n-1].Index)
	}
	return k
}

// Saved adds a Save that is durable. The machine may only hear of it afterwards: then no peer sees
// anything that is not in here.
func (k *Kept) Saved(s *store.Save) {
	if s.Hard != nil {
		k.Hard = *s.Hard
	}
	if s.CutFrom != 0 {
		k.Last = min(k.Last, s.CutFrom-1)
	}
	if s.Install != nil {
		k.Last = max(k.Last, s.Install.Mark.Index)
	}
	for _, list := range [][]raft.Entry{s.Append, s.Mend} {
		if n := len(list); n > 0 {
			k.Last = list[n-1].Index
		}
	}
}

// Forgot says what is missing here of what the peer by has seen of this store; nothing: "". Then is what was drawn
// when this store was opened for the seen.Boot-th time: zero if that was not for serving, nil if nobody knows.
func (k *Kept) Forgot(by raft.ID, seen *Seen, then *Life) string {
	switch {
	case seen.Boot > k.Boot:
		return fmt.Sprintf("%v has already seen it start for the %s time, but this is its %s start",
			by, ordinal(seen.Boot), ordinal(k.Boot))
	case seen.Boot != 0 && then != nil && *then != seen.Life:
		return fmt.Sprintf("%v has seen a different copy of it start for the %s time", by, ordinal(seen.Boot))
	case seen.Term > k.Hard.Term:
		return fmt.Sprintf("%v has seen it in term %d, but its latest term is %d", by, seen.Term, k.Hard.Term)
	case seen.Voted != 0 && seen.Voted == k.Hard.Term && k.Hard.Vote != by:
		return fmt.Sprintf("%v received its vote in term %d, but it has no record of that vote", by, seen.Voted)
	case seen.In != 0 && seen.In == k.Hard.Term && seen.Acked > k.Last:
		return fmt.Sprintf("it acknowledged entry %d to %v, but its log ends at entry %d", seen.Acked, by, k.Last)
	}
	return ""
}

func ordinal(n uint64) string {
	suffix := "th"
	if n%100 < 11 || n%100 > 13 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return fmt.Sprint(n, suffix)
}
