package check

import (
	"cmp"
	"maps"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
)

// This file adds rules to the "quarantine" checker. A split is a comparison in which most voters have reported their
// digests and no digest has a majority of the votes. A replica stops writes only for a split, and only until a later
// comparison settles it. Stopped writes exempt a cluster from the liveness checks, so the checker requires evidence for
// both stopping and resuming.

// minRememberedComparisons returns a lower bound for the number of recent digest comparisons that a replica remembers.
// The rest of its capacity may be taken by an old comparison without a majority, and by comparisons that the checker
// has not seen it receive.
func (k *Checks) minRememberedComparisons() int {
	return max(0, cmp.Or(k.w.Plan().Knobs.Limits.ComparedDigests, k.defaultLimits.ComparedDigests)-4)
}

// rememberComparison records that a replica has learned of a comparison, and keeps the most recent ones.
func (f *comparisonFacts) rememberComparison(c *digestComparison, keep int) {
	at, known := slices.BinarySearchFunc(f.recent, c, func(a, b *digestComparison) int {
		return cmp.Compare(a.index, b.index)
	})
	if !known {
		f.recent = slices.Insert(f.recent, at, c)
		f.recent = f.recent[max(0, len(f.recent)-keep):]
	}
}

// checkSplitState checks a replica's decision to stop or resume writes in a step. alone means that it is the only
// member, and therefore sends no digests.
func (k *Checks) checkSplitState(s *view.Server, in replica.Input, alone bool) {
	f := &k.facts[s.ID]
	was := f.replicasDiffer
	f.replicasDiffer = s.Status.Diverged
	f.digestComparisons.splitMayBeUnseen = f.replicasDiffer && (alone || f.digestComparisons.splitMayBeUnseen)
	p, _ := in.(replica.Peer)
	// A replica reconsiders whether the replicas have diverged only when it receives a digest.
	concluded := !was || (p.Message != nil && p.Message.Digests != nil && !f.stateInvalid)
	switch c := f.digestComparisons.splitAt; {
	case f.replicasDiffer && concluded && !f.digestComparisons.splitMayBeUnseen && !k.hasUnresolvedSplit(s):
		k.fail(ofQuarantine,
			"n%d blocks writes because of diverged replicas, but the digests that it received show no unresolved divergence",
			s.ID)
	case was && !f.replicasDiffer && c != nil:
		f.digestComparisons.splitAt = nil
		if !alone && !k.splitMayBeResolved(s, f.digestComparisons.sinceSplit) {
			k.fail(ofQuarantine,
				"n%d resumed writes before hearing again from every replica that diverged at entry %d, although none is known to be correct",
				s.ID, c.index)
		}
	}
}

// votersInOwnLog returns the voters of a comparison according to a replica's own log, which may not have reached that
// index yet. The replica cannot wait for it. The "configuration" checker verifies that the replica follows its log.
func votersInOwnLog(s *view.Server, c *digestComparison) ServerSet {
	return votersOf(s.Machine.Raft().MembersAt(c.index))
}

// votersWithKnownDigests returns the voters whose digests a replica knows in a comparison.
func (k *Checks) votersWithKnownDigests(s *view.Server, c *digestComparison) ServerSet {
	return k.comparisons.knownTo(s.ID, c) & votersInOwnLog(s, c)
}

// sawDisagreement reports whether a replica knows of two voters with different digests in a comparison.
func (k *Checks) sawDisagreement(s *view.Server, c *digestComparison) bool {
	heard := k.votersWithKnownDigests(s, c)
	said := slices.DeleteFunc(slices.Clone(c.digests), func(v replica.VoterDigest) bool {
		return heard&GroupOf(v.Voter) == 0
	})
	return heard.Size() > 1 && slices.ContainsFunc(said, func(v replica.VoterDigest) bool {
		return v.Digest != said[0].Digest
	})
}

// mayHaveDiverged reports whether a replica knows the digests of most voters in a comparison, and those digests differ.
func (k *Checks) mayHaveDiverged(s *view.Server, c *digestComparison) bool {
	return 2*k.votersWithKnownDigests(s, c).Size() > votersInOwnLog(s, c).Size() && k.sawDisagreement(s, c)
}

// knowsMajorityDigest reports whether a comparison tells a replica which rows are correct.
func (k *Checks) knowsMajorityDigest(s *view.Server, c *digestComparison) bool {
	return k.verdictAmong(s, c, votersInOwnLog(s, c)) >= outvoted
}

// coversVotersOfSplit reports whether a later digest comparison accounts for every voter of a split, which is a
// comparison in which no digest had a majority. A voter is covered by its own digest, or by that of another voter which
// had the same rows in the split and doesn't hold an unverified snapshot. A server that is no longer a voter need not
// be covered.
func (k *Checks) coversVotersOfSplit(s *view.Server, split, c *digestComparison) bool {
	voters := k.votersWithKnownDigests(s, split)
	heard := k.votersWithKnownDigests(s, c)
	return c != split && !slices.ContainsFunc((voters&votersInOwnLog(s, c)&^heard).IDs(), func(id raft.ID) bool {
		missing, _ := k.digestAt(s, split, id)
		return !slices.ContainsFunc((voters & heard).IDs(), func(o raft.ID) bool {
			before, _ := k.digestAt(s, split, o)
			now, _ := k.digestAt(s, c, o)
			return !now.Copy && before.Digest == missing.Digest
		})
	})
}

// hasUnresolvedSplit reports whether a replica knows of a digest comparison in which no digest had a majority (a
// split), and none of the comparisons that it must remember has resolved that.
func (k *Checks) hasUnresolvedSplit(s *view.Server) bool {
	k.Looked(ofQuarantine)
	return slices.ContainsFunc(k.comparisons.differing, func(split *digestComparison) bool {
		return k.mayHaveDiverged(s, split) &&
			!slices.ContainsFunc(k.facts[s.ID].digestComparisons.recent, func(c *digestComparison) bool {
				if c.index < split.index || c.ambiguous {
					return false
				}
				return k.knowsMajorityDigest(s, c) ||
					(!split.ambiguous && !k.sawDisagreement(s, c) && k.coversVotersOfSplit(s, split, c))
			})
	})
}

// splitMayBeResolved reports whether later digest comparisons may have resolved one in which no digest had a majority (a
// split). A later split supersedes an earlier one.
func (k *Checks) splitMayBeResolved(s *view.Server, since []*digestComparison) bool {
	k.Looked(ofQuarantine)
	return slices.ContainsFunc(since, func(split *digestComparison) bool {
		return (split == since[0] || k.mayHaveDiverged(s, split)) &&
			slices.ContainsFunc(since, func(c *digestComparison) bool {
				if c.index < split.index {
					return false
				}
				eitherUnclear := split.ambiguous || c.ambiguous
				return eitherUnclear || k.knowsMajorityDigest(s, c) ||
					(!k.sawDisagreement(s, c) && k.coversVotersOfSplit(s, split, c))
			})
	})
}

// SplitAwaits reports whether a server knows of a divergence between replicas that cannot be resolved without one of
// the absent servers in away. That server took part in the digest comparison, and no other can substitute for it,
// because those that had the same rows are also absent or hold an unverified snapshot.
func (k *Checks) SplitAwaits(s *view.Server, away ServerSet) bool {
	return away != 0 && slices.ContainsFunc(k.comparisons.differing, func(split *digestComparison) bool {
		if !split.ambiguous && k.verdictAmong(s, split, votersInOwnLog(s, split)) != noMajorityDigest {
			return false
		}
		for _, index := range slices.Sorted(maps.Keys(k.comparisons.at)) {
			c := k.comparisons.at[index]
			bothClear := !c.ambiguous && !split.ambiguous
			if c.index > split.index && bothClear && (k.knowsMajorityDigest(s, c) || k.coversVotersOfSplit(s, split, c)) {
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
