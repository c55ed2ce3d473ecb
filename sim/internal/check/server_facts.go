package check

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
)

// Checkers exempt a replica that is in quarantine, is repairing its log, is shutting down or is out of space. A replica
// that wrongly claimed such a state would disable the checkers. They therefore derive each server's state
// independently, from the disk that it started with and from the inputs that it has received since. If the replica's
// Status disagrees, the failure is reported under the checker that it would have misled.

// serverFacts is what the checkers know about one incarnation of a server without asking its replica.
type serverFacts struct {
	// stateInvalid is true if the server knows that its database rows are wrong, or has just joined and has none yet.
	stateInvalid bool
	// hasCorruptEntries is true if the server started with corrupt log entries and has not rewritten them yet.
	hasCorruptEntries bool
	resigning         bool
	diskLow, diskFull bool // its disk is low on space, or full
	// unverifiedSnapshot is true if the server's database rows came from a snapshot, and no digest comparison with its
	// peers has verified them.
	unverifiedSnapshot bool
	// replicasDiffer is true if the server has learned that the replicas' states have diverged and that none is known
	// to be correct.
	replicasDiffer bool
	// keepsPreRepairData is true if the server has repaired itself and still keeps the old data that its store set
	// aside.
	keepsPreRepairData bool

	// pendingSave is the disk write that the server is waiting for, or nil.
	pendingSave *store.Save
	// diskBusySince is the time, on the server's own clock, since which it has always had a disk write in progress.
	diskBusySince time.Duration
	// scrubbing is true while the server waits for the result of a scrub, which checks its disk for corruption.
	scrubbing bool
	// scrubStale is true if the running disk scrub may have read database rows that a snapshot has since replaced.
	scrubStale  bool
	corruptUpTo raft.Index // the highest entry that the scrubber has found corrupt
	// preRepairDataUpTo is the highest log index that the old data set aside by a repair may contain.
	preRepairDataUpTo raft.Index
	// snapshotTerms is, for each snapshot index, the lowest term in which that snapshot was sent to the server while
	// its log had corrupt entries.
	snapshotTerms map[raft.Index]raft.Term
	initialDisk   diskSummary // what its disk held when it started

	reads             readFacts
	leader            leaderFacts
	digestComparisons comparisonFacts
	levels            levelFacts
	files             fileFacts
	feeds             feedFacts

	stepInput replica.Input // the input of the step that is being checked

	// The server's state after its previous step.
	members   *raft.Members
	applied   raft.Index
	lastIndex raft.Index
}

// ServerStarted is called when a server has started a new incarnation, before its first step.
func (k *Checks) ServerStarted(s *view.Server) {
	d := s.Disk
	spoilt := d.RowDamage() != ""
	k.facts[s.ID] = serverFacts{stateInvalid: spoilt || (s.Joined != nil && d.Applied == 0),
		hasCorruptEntries:  d.Hole() != 0,
		unverifiedSnapshot: d.Copied && !spoilt,
		keepsPreRepairData: d.Aside != nil, initialDisk: summarizeDisk(d), applied: d.Applied}
	if d.Aside != nil {
		k.facts[s.ID].preRepairDataUpTo = d.Last()
	}
	k.facts[s.ID].levels.supported = chat.NewestLevel - k.w.Config(s).Older
	k.comparisons.startNewGeneration(s.ID, true)
	k.checkStoredLevel(s)
}

// RowsAreCopy reports whether a server's rows came from a snapshot and no comparison has verified them.
func (k *Checks) RowsAreCopy(id raft.ID) bool { return k.facts[id].unverifiedSnapshot }

// WritesStopped reports whether a server has learned that replicas differ and that none is known to be correct.
func (k *Checks) WritesStopped(id raft.ID) bool { return k.facts[id].replicasDiffer }

// HasQuarantinedData reports whether a server has repaired itself and still keeps the data that its store set aside.
func (k *Checks) HasQuarantinedData(id raft.ID) bool { return k.facts[id].keepsPreRepairData }

// HadUncommittedEntries reports whether any server has ever started to save an entry beyond the last committed one.
func (k *Checks) HadUncommittedEntries() bool { return len(k.allEntries.slots) > len(k.Log) }

// checkStatusMatchesFacts updates what the checkers have observed about a server from one step, and compares that with
// the Status that the replica reports. It runs before the checkers that use those observations.
func (k *Checks) checkStatusMatchesFacts(step view.Step) {
	s := step.Server
	in := step.In
	f := &k.facts[s.ID]
	st := &s.Status
	rowless := f.stateInvalid
	mending := f.hasCorruptEntries && (st.Mending != "" || (f.pendingSave != nil && f.members == nil))
	f.stepInput = in
	k.recordInput(s, in, mending)
	stopping := f.resigning || f.feeds.drainRequestedAt != 0
	f.resigning = f.resigning || (stopping && st.Feeds == 0)
	f.hasCorruptEntries = f.hasCorruptEntries && st.Mending != ""
	if st.Mending != "" {
		k.checkRepairInProgress(s)
		return
	}
	k.updateLeaderFacts(step)
	if !mending {
		k.checkComparisons(s, in)
	}
	keepsRotten := f.corruptUpTo != 0 && st.Durable > f.corruptUpTo && st.Raft.Compact.Index < f.corruptUpTo
	switch quarantined := st.Quarantine != ""; {
	case f.stateInvalid && !quarantined:
		k.fail(ofQuarantine, "n%d knows that its state is corrupt or missing, but is not in quarantine", s.ID)
	case quarantined && !f.stateInvalid:
		k.fail(ofQuarantine,
			"n%d is in quarantine, although neither its store nor a digest comparison found a problem: %s",
			s.ID, st.Quarantine)
	case st.Copy && !f.unverifiedSnapshot:
		k.fail(ofQuarantine,
			"n%d marks its state as an unverified copy, although it computed or verified that state itself",
			s.ID)
	case f.unverifiedSnapshot && !st.Copy:
		k.fail(ofQuarantine,
			"n%d treats its state as verified, although it came from a snapshot and no digest comparison has verified it",
			s.ID)
	case st.Resigning != stopping:
		k.fail(ofLiveness, "n%d reports resigning = %t, expected %t (whether it was asked to shut down)",
			s.ID, st.Resigning, stopping)
	case st.Short != f.diskLow || st.Full != f.diskFull:
		k.fail(ofLatency, "n%d reports low disk space = %t and disk full = %t, but its inputs imply %t and %t",
			s.ID, st.Short, st.Full, f.diskLow, f.diskFull)
	case slices.Contains(s.Out.Notes, replica.Note{Kind: replica.BallastWanted}) &&
		!(f.diskFull && SoleVoter(s.InForce(), s.ID)):
		k.fail(ofLatency,
			"n%d asked to release its reserved disk space, which only a sole voter with a full disk may do",
			s.ID)
	case s.Machine.Raft().Starved() && !f.diskFull && !f.stateInvalid:
		k.fail(ofLatency, "n%d reported having no space for the leader's entries, but its disk is not full", s.ID)
	case st.Crowded && int(st.Applied-st.Durable) <= k.minUnsavedEntryAllowance():
		k.fail(ofLatency, "n%d reports too many unsaved rows, but only the rows of %d entries are unsaved",
			s.ID, st.Applied-st.Durable)
	case st.Raft.Patience > timing.LongestTimeout:
		k.fail(ofLiveness, "n%d uses a timeout of %v for silent peers, but the limit is %v",
			s.ID, st.Raft.Patience, timing.LongestTimeout)
	case st.Durable > s.Disk.Applied:
		k.fail(ofDurableAck, "n%d reports the state of %d entries as saved, but its disk has the state of %d",
			s.ID, st.Durable, s.Disk.Applied)
	case keepsRotten && f.pendingSave == nil && !f.stateInvalid:
		k.fail(ofRepair,
			"n%d should have compacted entry %d, which is corrupt and already applied, but still has it in its log",
			s.ID, f.corruptUpTo)
	case f.stateInvalid && st.Feeds > 0:
		k.fail(ofQuarantine, "n%d is in quarantine and should have closed its feeds, but %d are still open",
			s.ID, st.Feeds)
	case rowless && f.stateInvalid:
		k.checkQuarantineIsolation(s)
	}
}

// minUnsavedEntryAllowance returns how many applied entries may always have unsaved rows before the replica stops
// applying more. Each batch covers at least one entry, but one entry can exceed a very small byte limit.
func (k *Checks) minUnsavedEntryAllowance() int {
	l := &k.w.Plan().Knobs.Limits
	if l.SealedBytes != 0 {
		return 0
	}
	return cmp.Or(l.SealedBatches, k.defaultLimits.SealedBatches)
}

// recordInput updates a server's facts from an input.
func (k *Checks) recordInput(s *view.Server, in replica.Input, mending bool) {
	f := &k.facts[s.ID]
	switch in := in.(type) {
	case replica.Knows:
		f.levels.recordAnnouncement(in, k.w.Now())
	case replica.Resign:
		f.resigning = true
	case replica.Drain:
		f.feeds.drainRequestedAt = k.w.LocalTime(s)
	case replica.Disk:
		if !mending {
			f.diskLow = in.Free < k.w.Config(s).SoftSpace
			f.diskFull = in.Free < k.w.Config(s).HardSpace || (f.diskFull && f.diskLow)
		}
	case replica.Scrubbed:
		if in.Verdict == store.StateDamaged && !f.scrubStale {
			k.recordStateInvalid(s)
		}
		if in.Verdict == store.EntryDamaged && !f.scrubStale {
			f.corruptUpTo = max(f.corruptUpTo, in.Entry)
		}
		f.scrubbing = false
		f.scrubStale = false
	case replica.Peer:
		if c := in.Message.Chunk; c != nil && mending {
			if f.snapshotTerms == nil {
				f.snapshotTerms = map[raft.Index]raft.Term{}
			}
			f.snapshotTerms[c.Mark.Index] = min(c.Term, cmp.Or(f.snapshotTerms[c.Mark.Index], c.Term))
		}
	case replica.Stored:
		if mending {
			k.checkRepairedLog(s, f.pendingSave)
		}
		if f.pendingSave.Install != nil {
			if f.stateInvalid && s.Disk.Aside != nil {
				f.keepsPreRepairData = true
				f.preRepairDataUpTo = max(f.preRepairDataUpTo, f.pendingSave.Install.Mark.Index)
			}
			f.stateInvalid = false
			f.unverifiedSnapshot = true
			f.scrubStale = f.scrubbing
			k.comparisons.startNewGeneration(s.ID, false)
			f.digestComparisons.sentOwnDigestIn = nil
			f.digestComparisons.splitAt = nil
			f.digestComparisons.verificationUnsaved = false
		}
		f.pendingSave = nil
		if s.Out.Save == nil {
			f.diskBusySince = 0
		}
	}
	f.scrubbing = f.scrubbing || s.Out.Scrub > 0
	if save := s.Out.Save; save != nil {
		f.pendingSave = save
		if f.diskBusySince == 0 {
			f.diskBusySince = k.w.LocalTime(s)
		}
	}
}

// recordStateInvalid records that a replica has learned that its database rows are wrong.
func (k *Checks) recordStateInvalid(s *view.Server) {
	f := &k.facts[s.ID]
	f.stateInvalid = true
	f.digestComparisons.sentOwnDigestIn = nil
	f.digestComparisons.splitAt = nil
	k.comparisons.startNewGeneration(s.ID, false)
}

// checkQuarantineIsolation verifies that a replica neither applies entries to rows that it knows to be wrong, nor
// serves anything from them.
func (k *Checks) checkQuarantineIsolation(s *view.Server) {
	if s.Status.Applied != k.facts[s.ID].applied {
		k.fail(ofQuarantine, "n%d applied entry %d to state that it had discarded as corrupt", s.ID, s.Status.Applied)
	}
	if len(s.Out.Pushes)+len(s.Out.Attached)+len(s.Out.Fetches) > 0 {
		k.fail(ofQuarantine, "n%d served a feed or a read from state that it had discarded as corrupt\n"+
			"in this step, it pushed %d events, opened %d feeds and started %d reads",
			s.ID, len(s.Out.Pushes), len(s.Out.Attached), len(s.Out.Fetches))
	}
	// The result of a test push notification doesn't depend on the database, so it may still be returned.
	_, ofPushService := k.facts[s.ID].stepInput.(replica.NotificationDone)
	for i := range s.Out.Replies {
		if r := &s.Out.Replies[i]; isFinalClass(r.Class) && !k.isChangeResponse(s, r) && !ofPushService {
			k.fail(ofQuarantine, "n%d responded to a request from state that it had discarded as corrupt\nresponse: %s",
				s.ID, describe.Reply(r))
		}
	}
	for i := range s.Out.Sends {
		switch p := &s.Out.Sends[i]; {
		case p.Entries != nil && p.Entries.Gone:
			k.fail(ofRepair,
				"n%d told n%d that its state covers entry %d, although it had discarded that state as corrupt",
				s.ID, p.To, p.Entries.From)
		case p.Change != nil && p.Change.Change.Ready:
			k.fail(ofConfiguration, "n%d reported being ready to vote, although it has no valid state", s.ID)
		}
	}
}

// checkRepairInProgress verifies that a replica repairs its log only if the log has corrupt entries, and that it sends
// no Raft messages meanwhile.
func (k *Checks) checkRepairInProgress(s *view.Server) {
	k.Looked(ofRepair)
	if !k.facts[s.ID].hasCorruptEntries {
		k.fail(ofRepair, "n%d is waiting for a log repair, although its log is not corrupt: %s", s.ID, s.Status.Mending)
	}
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Raft; m != nil {
			k.fail(ofRepair, "n%d sent n%d a %v, but must stay silent while its log has gaps", s.ID, m.To, m.Kind)
		}
	}
}

// checkRepairedLog verifies that a repaired log contains every entry that its server may have acknowledged
// (core/replica/mend.go).
func (k *Checks) checkRepairedLog(s *view.Server, save *store.Save) {
	k.Looked(ofRepair)
	was := k.facts[s.ID].initialDisk
	is := summarizeDisk(s.Disk)
	k.facts[s.ID].preRepairDataUpTo = is.end.Index
	k.markOn(save.Install != nil, coverage.RepairedBySnapshot, s.Name)
	if save.Install != nil && is.hardState.Term < k.facts[s.ID].snapshotTerms[save.Install.Mark.Index] {
		k.fail(ofRepair,
			"n%d repaired its log with a snapshot from a later term, but stayed in term %d, whose leader may be missing some of those entries",
			s.ID, is.hardState.Term)
	}
	if is.end == was.end || (save.Install != nil && is.compact.Index >= was.end.Index) {
		return
	}
	k.reporter.Mark(coverage.RepairedWithOtherEntries, s.Name)
	switch {
	case is.end.Term <= was.end.Term || is.end.Index < was.hardState.Commit:
		k.fail(ofRepair,
			"n%d considers its log repaired, but may be missing entries that it acknowledged\nthe log ended at entry %d (term %d), and now ends at entry %d (term %d)",
			s.ID, was.end.Index,
			was.end.Term, is.end.Index, is.end.Term)
	case is.end.Term < was.hardState.Term && is.hardState.Term == was.hardState.Term:
		k.fail(ofRepair,
			"n%d stayed in term %d after a repair changed its log, although that term's leader may rely on the old log",
			s.ID, is.hardState.Term)
	}
}

// finishStep records the server's state after all checkers have seen a step.
func (k *Checks) finishStep(s *view.Server) {
	f := &k.facts[s.ID]
	f.applied = s.Status.Applied
	if s.Status.Mending == "" {
		f.members = s.InForce()
		f.lastIndex = s.Status.Raft.Last.Index
	}
}
