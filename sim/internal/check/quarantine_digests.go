package check

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "quarantine" checker also follows the comparisons of row digests (core/replica/digests.go). It records which
// digests each replica has received, and counts their votes itself. A replica forgets old comparisons, so there are two
// rules of different strength:
//
//   - Every conclusion that a replica draws needs evidence among all digests that it has received in this incarnation.
//   - A replica must immediately draw every conclusion that follows from the newest comparison.

// digestComparison records the digests of their database rows that servers have reported for one log index.
type digestComparison struct {
	index   raft.Index
	digests []replica.VoterDigest
	differ  bool
	// ambiguous is true if a server has reported two different digests, or if a receiver may have ignored one. The
	// checker doesn't track which replica knows which.
	ambiguous    bool
	receivedFrom [plan.MaxMachines + 1]ServerSet // for each receiver, the servers whose digests it has received
	// incarnations is, for each receiving server, the incarnation (process run) to which receivedFrom applies.
	incarnations [plan.MaxMachines + 1]int
	// sentGeneration is, for each server, the generation of its database rows whose digest it has sent. A restart, a
	// snapshot or a quarantine starts a new generation.
	sentGeneration [plan.MaxMachines + 1]int
}

type digestComparisons struct {
	at                           map[raft.Index]*digestComparison
	differing                    []*digestComparison
	incarnations, rowGenerations [plan.MaxMachines + 1]int // each server's current incarnation and generation of rows
}

// comparisonFacts is what one replica knows about the comparisons of state digests among the servers.
type comparisonFacts struct {
	newest *digestComparison
	// recent holds the newest digest comparisons that the replica has learned of and must still remember, sorted by log
	// index.
	recent []*digestComparison
	// splitMayBeUnseen is true if the replica has stopped writes, possibly because its own digest left no state with a
	// majority. The checker never saw that digest, because the replica had no peer to send it to.
	splitMayBeUnseen bool
	// sentOwnDigestIn lists the comparisons for which the replica has sent the digest of its current database rows. It
	// is filled only while those rows are from an unverified snapshot, or while the replica keeps data from before a
	// repair.
	sentOwnDigestIn []*digestComparison
	// majorityHasPreRepairData is true once the replica knows that a majority has everything in the data that it set
	// aside before a repair.
	majorityHasPreRepairData bool
	// splitAt is the last digest comparison in which the replica found that no state has a majority.
	splitAt *digestComparison
	// sinceSplit holds splitAt and all later digest comparisons.
	sinceSplit []*digestComparison
	// verificationUnsaved is true if a comparison has verified the replica's database rows, but its store has not
	// recorded that yet.
	verificationUnsaved bool
}

// startNewGeneration records that a server's database rows were replaced or discarded, so its earlier digests no longer
// count. A server that has restarted has also forgotten the digests that it received.
func (all *digestComparisons) startNewGeneration(id raft.ID, hasRestarted bool) {
	all.rowGenerations[id]++
	all.incarnations[id] += int(boolToBit(hasRestarted))
}

// recordDigest records that a server has sent or received a voter's digest in a comparison.
func (all *digestComparisons) recordDigest(id raft.ID, c *digestComparison, v replica.VoterDigest) {
	if c.incarnations[id] != all.incarnations[id] {
		c.incarnations[id] = all.incarnations[id]
		c.receivedFrom[id] = 0
	}
	if v.Voter == id {
		c.sentGeneration[id] = all.rowGenerations[id]
	} else {
		c.receivedFrom[id] |= GroupOf(v.Voter)
	}
	if slices.Contains(c.digests, v) {
		return
	}
	c.ambiguous = c.ambiguous || slices.ContainsFunc(c.digests, func(o replica.VoterDigest) bool { return o.Voter == v.Voter })
	if c.digests = append(c.digests, v); !c.differ && v.Digest != c.digests[0].Digest {
		c.differ = true
		all.differing = append(all.differing, c)
	}
}

func (all *digestComparisons) findOrAdd(index raft.Index) *digestComparison {
	c := all.at[index]
	if c == nil {
		c = &digestComparison{index: index}
		all.at[index] = c
	}
	return c
}

// knownTo returns the servers whose digests the server id knows in a comparison.
func (all *digestComparisons) knownTo(id raft.ID, c *digestComparison) (g ServerSet) {
	if c.incarnations[id] == all.incarnations[id] {
		g = c.receivedFrom[id]
	}
	if c.sentGeneration[id] == all.rowGenerations[id] {
		g |= GroupOf(id)
	}
	return g
}

// digestVerdict is what a replica can conclude about its own rows from a comparison.
type digestVerdict uint8

const (
	undecided        digestVerdict = iota
	noMajorityDigest               // most voters have reported, and no digest has a majority of the votes
	outvoted
	confirmedByMajority // a majority of the votes agrees with the replica
)

// verdictOf counts the votes in the digests that a server has received. Each voter that has computed its own rows has
// one vote, even if it has not reported. Voters with copied rows share one vote per digest, if no voter with its own
// rows has that digest.
func (k *Checks) verdictOf(s *view.Server, c *digestComparison) digestVerdict {
	return k.verdictAmong(s, c, votersOf(k.MembersAt(c.index)))
}

func votersOf(c *raft.Members) ServerSet { return GroupOf(c.Voters...) | GroupOf(c.Old...) }

func (k *Checks) verdictAmong(s *view.Server, c *digestComparison, voters ServerSet) digestVerdict {
	known := k.comparisons.knownTo(s.ID, c)
	var own row.Digest
	digests := make([]row.Digest, 0, plan.MaxMachines)
	originals := [plan.MaxMachines]int{}
	for _, v := range c.digests {
		if v.Voter == s.ID {
			own = v.Digest
		}
		if known&voters&GroupOf(v.Voter) == 0 {
			continue
		}
		if !slices.Contains(digests, v.Digest) {
			digests = append(digests, v.Digest)
		}
		originals[slices.Index(digests, v.Digest)] += int(boolToBit(!v.Copy))
	}
	silent := (voters &^ known).Size()
	all := silent
	for i := range digests {
		all += max(1, originals[i])
	}
	for i, d := range digests {
		switch {
		case 2*max(1, originals[i]) <= all:
		case d == own:
			return confirmedByMajority
		default:
			return outvoted
		}
	}
	if len(digests) > 1 && 2*silent < voters.Size() {
		return noMajorityDigest
	}
	return undecided
}

// checkComparisons records the digests of a step, and checks what the replica has concluded from them.
func (k *Checks) checkComparisons(s *view.Server, in replica.Input) {
	f := &k.facts[s.ID]
	st := &s.Status
	all := &k.comparisons
	news := k.recordDigests(s, in)
	wasSplit := f.replicasDiffer
	if st.Quarantine != "" && !f.stateInvalid && slices.ContainsFunc(all.differing, func(c *digestComparison) bool {
		return k.hasEvidenceFor(s, c, outvoted)
	}) {
		k.recordStateInvalid(s)
	}
	alone := len(s.InForce().Servers) == 1 // a single server sends no digests
	if f.unverifiedSnapshot && !st.Copy &&
		(alone || slices.ContainsFunc(f.digestComparisons.sentOwnDigestIn,
			func(c *digestComparison) bool { return k.hasEvidenceFor(s, c, confirmedByMajority) })) {
		f.unverifiedSnapshot = false
		f.digestComparisons.verificationUnsaved = true
	}
	k.checkSplitState(s, in, alone)
	if f.keepsPreRepairData {
		k.checkPreRepairDataDeletion(s, alone)
	}
	if c := f.digestComparisons.newest; news && !f.stateInvalid && !c.ambiguous &&
		all.knownTo(s.ID, c)&GroupOf(s.ID) != 0 {
		k.checkConclusion(s, c)
	}
	if save := s.Out.Save; save != nil && save.Install == nil {
		if (save.Proven && f.unverifiedSnapshot) || (!save.Proven && f.digestComparisons.verificationUnsaved) {
			k.fail(ofQuarantine,
				"n%d saved its state with verified = %t, but the digests that it received imply %t",
				s.ID, save.Proven, !f.unverifiedSnapshot)
		}
		f.digestComparisons.verificationUnsaved = false
	}
	if wasSplit && f.replicasDiffer {
		k.checkWritesStopped(s, in)
	}
}

// hasEvidenceFor reports whether the digests that a server knows in a comparison justify the given verdict on its own
// database rows.
func (k *Checks) hasEvidenceFor(s *view.Server, c *digestComparison, v digestVerdict) bool {
	return k.comparisons.knownTo(s.ID, c)&GroupOf(s.ID) != 0 && (c.ambiguous || k.verdictOf(s, c) == v)
}

// digestAt returns the digest that another server reported in a comparison, and whether the given server knows that
// digest.
func (k *Checks) digestAt(s *view.Server, c *digestComparison, of raft.ID) (replica.VoterDigest, bool) {
	i := slices.IndexFunc(c.digests, func(v replica.VoterDigest) bool { return v.Voter == of })
	if i < 0 || k.comparisons.knownTo(s.ID, c)&GroupOf(of) == 0 {
		return replica.VoterDigest{}, false
	}
	return c.digests[i], true
}

// checkPreRepairDataDeletion checks when a replica deletes the old data that it set aside before a repair. It must know
// that most voters have the same database rows as it does, at or after the end of the old log.
func (k *Checks) checkPreRepairDataDeletion(s *view.Server, alone bool) {
	f := &k.facts[s.ID]
	f.digestComparisons.majorityHasPreRepairData = f.digestComparisons.majorityHasPreRepairData || alone ||
		slices.ContainsFunc(f.digestComparisons.sentOwnDigestIn, func(c *digestComparison) bool {
			if c.index < f.preRepairDataUpTo || !k.hasEvidenceFor(s, c, confirmedByMajority) {
				return false
			}
			own, _ := k.digestAt(s, c, s.ID)
			voters := votersOf(k.MembersAt(c.index))
			same := k.serversWhere(func(o *view.Server) bool {
				v, isKnown := k.digestAt(s, c, o.ID)
				return isKnown && v.Digest == own.Digest
			})
			return c.ambiguous || 2*(same&voters).Size() > voters.Size()
		})
	if save := s.Out.Save; save != nil && save.Release {
		if !f.digestComparisons.majorityHasPreRepairData {
			k.fail(ofRepair,
				"n%d deleted its pre-repair copy before learning that a majority of the voters has its state at entry %d or later",
				s.ID, f.preRepairDataUpTo)
		}
		f.keepsPreRepairData = false
		f.preRepairDataUpTo = 0
		f.digestComparisons.majorityHasPreRepairData = false
	}
}

// recordDigests records the digests that a step has received and sent, and reports whether the replica has learned more
// about its newest comparison.
func (k *Checks) recordDigests(s *view.Server, in replica.Input) (news bool) {
	f := &k.facts[s.ID]
	all := &k.comparisons
	note := func(c *digestComparison, v replica.VoterDigest) {
		before := all.knownTo(s.ID, c)
		all.recordDigest(s.ID, c, v)
		if f.digestComparisons.newest == nil || c.index > f.digestComparisons.newest.index {
			f.digestComparisons.newest = c
		}
		f.digestComparisons.rememberComparison(c, k.minRememberedComparisons())
		if split := f.digestComparisons.splitAt; split != nil && c.index > split.index &&
			!slices.Contains(f.digestComparisons.sinceSplit, c) {
			f.digestComparisons.sinceSplit = append(f.digestComparisons.sinceSplit, c)
		}
		news = news || (c == f.digestComparisons.newest && before != all.knownTo(s.ID, c))
	}
	// A stalled server drops all messages.
	if p, ok := in.(replica.Peer); ok && p.Message.Digests != nil && s.Status.Stalled == 0 {
		c := all.findOrAdd(p.Message.Digests.Index)
		// A server drops the messages of a voter that it has promised to ignore, until that promise expires.
		c.ambiguous = c.ambiguous || slices.Contains(s.Machine.AbsentToStore(), p.Message.From)
		members := s.Machine.Raft().MembersAt(p.Message.Digests.Index)
		for _, v := range p.Message.Digests.Of {
			if v.Voter != s.ID && members.Has(v.Voter) {
				note(c, v)
			}
		}
	}
	for i := range s.Out.Sends {
		d := s.Out.Sends[i].Digests
		if d == nil {
			continue
		}
		c := all.findOrAdd(d.Index)
		at := slices.IndexFunc(d.Of, func(v replica.VoterDigest) bool { return v.Voter == s.ID })
		if at < 0 || all.knownTo(s.ID, c)&GroupOf(s.ID) != 0 {
			continue
		}
		if stored, ok := in.(replica.Stored); ok && d.Index == s.Status.Durable {
			k.checkOwnDigest(s, d.Of[at], stored.Saved.Digest)
		}
		note(c, d.Of[at])
		if f.unverifiedSnapshot || f.keepsPreRepairData {
			f.digestComparisons.sentOwnDigestIn = append(f.digestComparisons.sentOwnDigestIn, c)
		}
	}
	return news
}

func (k *Checks) checkOwnDigest(s *view.Server, v replica.VoterDigest, saved row.Digest) {
	switch f := &k.facts[s.ID]; {
	case f.stateInvalid:
		k.fail(ofQuarantine, "n%d joined a digest comparison with state that it had discarded as corrupt", s.ID)
	case v.Digest != saved:
		k.fail(ofQuarantine, "n%d announced the digest %v, but its store has %v", s.ID, v.Digest, saved)
	case v.Copy != f.unverifiedSnapshot:
		k.fail(ofQuarantine,
			"n%d announced unverified copy = %t, expected %t (whether its state is from an unverified snapshot)",
			s.ID, v.Copy, f.unverifiedSnapshot)
	}
}

// checkConclusion verifies that a replica has drawn the conclusion that follows from its newest comparison.
func (k *Checks) checkConclusion(s *view.Server, c *digestComparison) {
	k.Looked(ofQuarantine)
	f := &k.facts[s.ID]
	heard := k.comparisons.knownTo(s.ID, c)
	switch v := k.verdictOf(s, c); {
	case v == outvoted:
		k.fail(ofQuarantine,
			"n%d differs from the majority at entry %d, but did not quarantine itself\nit has the digests of %v",
			s.ID, c.index, heard.IDs())
	case v == noMajorityDigest && !f.replicasDiffer:
		k.fail(ofQuarantine,
			"n%d did not block writes, although replicas diverged at entry %d and none is known to be correct\nit has the digests of %v",
			s.ID, c.index, heard.IDs())
	case v == noMajorityDigest:
		f.digestComparisons.splitAt = c
		f.digestComparisons.sinceSplit = []*digestComparison{c}
	case v == confirmedByMajority && f.replicasDiffer:
		k.fail(ofQuarantine,
			"n%d still blocks writes, although the majority agrees with it at entry %d\nit has the digests of %v",
			s.ID, c.index, heard.IDs())
	case v == confirmedByMajority && f.unverifiedSnapshot:
		k.fail(ofQuarantine,
			"n%d still marks its state as an unverified copy, although the comparison at entry %d verified it\nit has the digests of %v",
			s.ID, c.index, heard.IDs())
	}
}

// checkWritesStopped verifies that a leader accepts no new command while no replica is known to be correct. Commands
// that it had already accepted may proceed.
func (k *Checks) checkWritesStopped(s *view.Server, in replica.Input) {
	calls, _ := in.(replica.Calls)
	for i := k.facts[s.ID].lastIndex + 1; s.LeaderTerm() != 0 && len(calls.List) > 0 &&
		i <= s.Status.Raft.Last.Index; i++ {
		list, _ := s.Machine.Raft().Entries(i, 0)
		req, err := store.DecodeRequest(list[0].Data)
		if list[0].Kind != raft.Command || err != nil || req.DSeq == 0 {
			continue
		}
		if !slices.ContainsFunc(k.Calls[s.ID], func(c *OpenCall) bool {
			return c.Device == req.Device && c.DSeq == req.DSeq && c.arrivedAt < k.w.Now()
		}) &&
			slices.ContainsFunc(calls.List, func(c replica.Call) bool {
				return c.Device == req.Device && c.DSeq == req.DSeq
			}) {
			k.fail(ofQuarantine,
				"n%d appended a new command as entry %d, although replicas have diverged and none is known to be correct",
				s.ID, i)
		}
	}
}
