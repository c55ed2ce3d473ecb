package chat

import "testing"

// A run begins with each term, with a term's first date, and where the date jumps. Only the newest ones are kept.
func TestStretches(t *testing.T) {
	w := newWorld(t)
	pass := func(term uint64, dated bool) uint64 {
		at := w.next()
		if !dated {
			at.Date = 0
		}
		w.s.logSummary.Record(at, term, at.Index)
		w.settled()
		_, sum := w.s.logSummary.At(at.Index)
		return sum
	}
	equal(t, "below the level", pass(1, true), 0)
	w.internal(Raise{Level: Teams})
	first := pass(1, true)
	equal(t, "the first entry", first, w.at.Index)
	equal(t, "the same term", pass(1, true), first)
	equal(t, "an entry without a date", pass(1, false), first)
	equal(t, "a new term", pass(2, false), w.at.Index)
	equal(t, "its first date", pass(2, true), w.at.Index)
	w.at.Date += 3600_000
	equal(t, "a date that jumps", pass(2, true), w.at.Index)
	at := func(s *State, index uint64) [2]uint64 {
		entry, sum := s.logSummary.At(index)
		return [2]uint64{entry, sum}
	}
	equal(t, "an old entry of a clone", at(w.s.Clone(), first+1), [2]uint64{first + 1, first})
	equal(t, "an entry that does not count", at(w.s, w.at.Index+5), [2]uint64{w.at.Index, w.at.Index})
	equal(t, "lacks an entry of its own", w.s.logSummary.Excludes(first+1, first), false)
	equal(t, "lacks one with another checksum", w.s.logSummary.Excludes(first+1, first+1), true)
	equal(t, "lacks one after the last stretch", w.s.logSummary.Excludes(w.at.Index+1, w.at.Index), true)
	equal(t, "lacks one before the first stretch", w.s.logSummary.Excludes(first-1, first), true)
	for term := range uint64(maxTermRuns) {
		w.s.logSummary.Record(w.next(), 3+term, 1)
	}
	w.settled()
	equal(t, "an entry before all that are kept", at(w.s, first), [2]uint64{})
	equal(t, "lacks one of a dropped stretch", w.s.logSummary.Excludes(first, first), false)
	equal(t, "stretches", len(w.s.logSummary.termRuns), maxTermRuns)
}

// A checksum for an entry after the newest run proves no rollback while a later entry can still extend that run.
func TestLaggingLogSummaryMayReachAnEntry(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	const term = 7
	const sum = 42
	w.s.logSummary.Record(w.next(), term, sum)
	last := w.at.Index
	equal(t, "in the same term", w.s.logSummary.MayReach(last+1, sum, term), true)
	equal(t, "after an election", w.s.logSummary.MayReach(last+1, sum, term+1), false)
	equal(t, "with another checksum", w.s.logSummary.MayReach(last+1, sum+1, term), false)
	equal(t, "already covered", w.s.logSummary.MayReach(last, sum, term), false)
}
