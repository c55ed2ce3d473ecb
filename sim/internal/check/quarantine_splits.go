package check

import (
	"cmp"
	"maps"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
)

// More of the checker "quarantine". A split is a comparison at which most voters have told their digests, and no digest
// has most of the voices. A replica stops writes for a split, for nothing else, and until a later comparison settles
// it. Stopped writes excuse a cluster from liveness, so the checker demands the evidence for both the stop and its end.

// surelyKept is fewer comparisons than a replica remembers.
const surelyKept = 12

// keep notes that a replica has heard of a comparison.
func (f *comparedFacts) keep(c *comparison) {
	at, known := slices.BinarySearchFunc(f.recent, c, func(a, b *comparison) int {
		return cmp.Compare(a.index, b.index)
	})
	if !known {
		f.recent = slices.Insert(f.recent, at, c)
		f.recent = f.recent[max(0, len(f.recent)-surelyKept):]
	}
}

// followsSplit looks at whether a replica has stopped writes after a step. One that is alone tells nobody its digests.
func (k *Checks) followsSplit(s *view.Server, in replica.Input, alone bool) {
	f := &k.facts[s.ID]
	was := f.split
	f.split = s.Status.Diverged
	f.compared.unseen = f.split && (alone || f.compared.unseen)
	p, _ := in.(replica.Peer)
	// it does so only when it gets a digest
	concluded := !was || (p.Message != nil && p.Message.Digests != nil && !f.condemned)
	switch c := f.compared.splitAt; {
	case f.split && concluded && !f.compared.unseen && !k.splitStands(s):
		k.fail(ofQuarantine,
			"n%d stops writes because replicas differ, and by the digests that it has heard no split is open", s.ID)
	case was && !f.split && c != nil:
		f.compared.splitAt = nil
		if !alone && !s.Older && !k.settled(s, f.compared.since) { // the version before forgets an old split
			k.fail(ofQuarantine,
				"n%d lets writes go on, but it has not heard again from all who differed at entry %d, and none is known to be right",
				s.ID, c.index)
		}
	}
}

// votersKnown are those who vote at a comparison by a replica's log. The log may not have come that far, and the
// replica cannot wait for it. The checker "configuration" holds the replica to its log.
func votersKnown(s *view.Server, c *comparison) Group {
	return votersOf(s.Machine.Raft().MembersAt(c.index))
}

// voicesHeard are the voters whose digests a replica has at a comparison.
func (k *Checks) voicesHeard(s *view.Server, c *comparison) Group {
	return k.comparisons.knownTo(s.ID, c) & votersKnown(s, c)
}

// differs says that a replica has heard two voters disagree at a comparison.
func (k *Checks) differs(s *view.Server, c *comparison) bool {
	heard := k.voicesHeard(s, c)
	said := slices.DeleteFunc(slices.Clone(c.said), func(v replica.VoterDigest) bool {
		return heard&GroupOf(v.Voter) == 0
	})
	return heard.Size() > 1 && slices.ContainsFunc(said, func(v replica.VoterDigest) bool {
		return v.Digest != said[0].Digest
	})
}

// maySplit says that a replica has heard most voters at a comparison, and that they differ.
func (k *Checks) maySplit(s *view.Server, c *comparison) bool {
	return 2*k.voicesHeard(s, c).Size() > votersKnown(s, c).Size() && k.differs(s, c)
}

// decides says that a replica knows whose rows are right at a comparison.
func (k *Checks) decides(s *view.Server, c *comparison) bool {
	return k.verdictAmong(s, c, votersKnown(s, c)) >= outvoted
}

// heardAgain says that the rows of each voter of a split are compared again at a later comparison: its own, or the same
// ones of another that is no copy. Nobody waits for a server that has lost its vote since.
func (k *Checks) heardAgain(s *view.Server, split, c *comparison) bool {
	voters := k.voicesHeard(s, split)
	heard := k.voicesHeard(s, c)
	return c != split && !slices.ContainsFunc((voters&votersKnown(s, c)&^heard).IDs(), func(id raft.ID) bool {
		missing, _ := k.digestAt(s, split, id)
		// the version before takes no other
		return s.Older || !slices.ContainsFunc((voters&heard).IDs(), func(o raft.ID) bool {
			before, _ := k.digestAt(s, split, o)
			now, _ := k.digestAt(s, c, o)
			return !now.Copy && before.Digest == missing.Digest
		})
	})
}

// splitStands says that a replica has heard of a split which none of the comparisons that it must remember has settled.
func (k *Checks) splitStands(s *view.Server) bool {
	k.Looked(ofQuarantine)
	return slices.ContainsFunc(k.comparisons.differing, func(split *comparison) bool {
		return k.maySplit(s, split) && !slices.ContainsFunc(k.facts[s.ID].compared.recent, func(c *comparison) bool {
			if c.index < split.index || c.unclear {
				return false
			}
			return k.decides(s, c) || (!split.unclear && !k.differs(s, c) && k.heardAgain(s, split, c))
		})
	})
}

// settled says that a split may be over, by the comparisons from there on. A later split takes the place
// of the one before.
func (k *Checks) settled(s *view.Server, since []*comparison) bool {
	k.Looked(ofQuarantine)
	return slices.ContainsFunc(since, func(split *comparison) bool {
		return (split == since[0] || k.maySplit(s, split)) && slices.ContainsFunc(since, func(c *comparison) bool {
			if c.index < split.index {
				return false
			}
			eitherUnclear := split.unclear || c.unclear
			return eitherUnclear || k.decides(s, c) || (!k.differs(s, c) && k.heardAgain(s, split, c))
		})
	})
}

// SplitAwaits says that a server knows of a split which cannot be settled without one who is away. That one took part
// in it, and nobody else stands for its rows: those who had the same ones are away too, or hold a copy.
func (k *Checks) SplitAwaits(s *view.Server, away Group) bool {
	return away != 0 && slices.ContainsFunc(k.comparisons.differing, func(split *comparison) bool {
		if !split.unclear && k.verdictAmong(s, split, votersKnown(s, split)) != nobodyRight {
			return false
		}
		for _, index := range slices.Sorted(maps.Keys(k.comparisons.at)) {
			c := k.comparisons.at[index]
			bothClear := !c.unclear && !split.unclear
			if c.index > split.index && bothClear && (k.decides(s, c) || k.heardAgain(s, split, c)) {
				return false
			}
		}
		heard := k.comparisons.knownTo(s.ID, split) & GroupOf(k.Members().Voters...)
		return slices.ContainsFunc((heard & away).IDs(), func(id raft.ID) bool {
			its, _ := k.digestAt(s, split, id)
			return !slices.ContainsFunc((heard &^ away).IDs(), func(o raft.ID) bool {
				other, _ := k.digestAt(s, split, o)
				return other.Digest == its.Digest && !k.RowsAreCopy(o)
			})
		})
	})
}
