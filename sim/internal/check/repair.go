package check

import (
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

const ofRepair = "repair"

func repairChecker() Checker {
	return Checker{
		Name:   ofRepair,
		Demand: "a repair never deletes what may be the only copy",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Output: func(step view.Step) { k.checkRepairSave(step.Server, step.Server.Out.Save) },
				Saved:  func(s *view.Server, _ store.Saved) { k.recordDurableRows(s) },
			}
		},
	}
}

// repairCheck is the state of the "repair" checker, which verifies that a repair deletes nothing that may be the only
// copy:
//
//   - A store that is reported as corrupt really is corrupt.
//   - Data that was set aside before a repair is deleted only after a majority has applied and saved all committed
//     entries in it.
//   - A replica whose rows are marked as wrong compacts only entries that another replica has applied and saved.
//   - The store is told to mark its rows as wrong if and only if they are found to be wrong.
//   - A graceful shutdown leaves the same data on disk as a crash would.
//   - No server halts permanently if its peers could repair it. Package world checks that everything is repaired at the
//     end of the run.
type repairCheck struct {
	// startedWithoutState is true for each server whose database rows were marked as wrong when it last started.
	startedWithoutState [plan.MaxMachines + 1]bool
	// durableApplied is, for each server, the highest applied index whose database rows it has ever saved durably.
	durableApplied [plan.MaxMachines + 1]raft.Index
	// reportedCompacted is, for each server, the highest durably applied entry that it has reported to a peer as
	// compacted. Its disk may not have dropped that entry yet.
	reportedCompacted [plan.MaxMachines + 1]raft.Index
}

// StoreOpened checks a store's verdict on its own integrity when it is opened.
func (k *Checks) StoreOpened(s *view.Server, rec *store.Recovered, damaged bool) {
	k.Looked(ofRepair)
	k.repair.startedWithoutState[s.ID] = rec.Condemned
	if rec.Verdict != store.Clean && !damaged {
		k.fail(ofRepair, "n%d was reported as corrupt, although its disk contains exactly what was saved: %s",
			s.ID, rec.Why)
	}
}

// recordDurableRows records up to which index a disk has durable rows. Corruption that has not been detected yet is
// treated as if it happened later.
func (k *Checks) recordDurableRows(s *view.Server) {
	if d := s.Disk; d.Unsynced == nil && !d.Condemned {
		k.repair.durableApplied[s.ID] = max(k.repair.durableApplied[s.ID], d.Applied)
	}
}

// checkRepairSave checks a Save that discards data. save may be nil.
func (k *Checks) checkRepairSave(s *view.Server, save *store.Save) {
	for i := range s.Out.Sends {
		if e := s.Out.Sends[i].Entries; e != nil && e.Gone && e.From <= s.Disk.Durable().Applied {
			k.repair.reportedCompacted[s.ID] = max(k.repair.reportedCompacted[s.ID], e.From)
		}
	}
	if save == nil {
		return
	}
	if aside := s.Disk.Aside; save.Release && aside != nil {
		k.Looked(ofRepair)
		k.reporter.Mark(coverage.QuarantinedDataReleased, s.Name)
		if top, on := k.lastCommittedInImage(aside), k.serversThatApplied(aside); !k.wasMajoritySince(on, top) {
			k.fail(ofRepair,
				"n%d deleted its pre-repair copy, which contains the commits up to entry %d, although only %d of %d replicas have saved that state",
				s.ID, top, on.Size(), len(k.w.Members()))
		}
	}
	rowless := s.Status.Quarantine != "" || (s.Status.Mending != "" && k.repair.startedWithoutState[s.ID])
	if d := s.Disk; rowless && save.Install == nil && save.Compact > d.Compact.Index {
		k.Looked(ofRepair)
		if at := k.entryHeldByNoOther(s, save.Compact); at != 0 {
			k.fail(ofRepair,
				"n%d has no state, but compacted its log up to entry %d, although no other server is known to have saved the state at entry %d",
				s.ID, save.Compact, at)
		}
	}
	givesUpRows := save.Condemn || save.Install != nil
	switch condemned := s.Disk.RowDamage() != ""; {
	case save.Condemn && !condemned && len(k.w.WrongRows()) == 0:
		k.fail(ofRepair, "n%d told its store to discard rows that are intact", s.ID)
	case s.Status.Quarantine != "" && !s.Joining() && !condemned && !givesUpRows:
		k.fail(ofRepair,
			"n%d is in quarantine but did not record that in its store, so it would serve the corrupt state after a restart",
			s.ID)
	}
}

// lastCommittedInImage returns the last entry that is known to be committed in a disk image that was set aside before a
// repair.
func (k *Checks) lastCommittedInImage(d *disk.Image) raft.Index {
	for i := min(d.Last(), raft.Index(len(k.Log))); i > d.Compact.Index; i-- {
		if d.MarkAt(i).Chain == k.Log[i-1].Chain {
			return i
		}
	}
	return d.Compact.Index
}

// serversThatApplied returns the servers that have durably applied all committed entries in a set-aside disk image.
func (k *Checks) serversThatApplied(d *disk.Image) ServerSet {
	top := k.lastCommittedInImage(d)
	return k.serversWhere(func(s *view.Server) bool { return k.repair.durableApplied[s.ID] >= top })
}

// wasMajoritySince reports whether g was a majority of the voters in any configuration that was active at or after the
// entry since.
func (k *Checks) wasMajoritySince(g ServerSet, since raft.Index) bool {
	return slices.ContainsFunc(k.Configs[slices.Index(k.Configs, k.MembersAt(since)):], func(c *raft.Members) bool {
		voters := GroupOf(c.Voters...) | GroupOf(c.Old...)
		return 2*(g&voters).Size() > voters.Size()
	})
}

// entryHeldByNoOther returns a log index up to upTo that the server must not compact, because no other server is known
// to have saved the state at that index. It returns 0 if there is none. A log may be cut after its last corrupt entry
// if another server has compacted that entry.
func (k *Checks) entryHeldByNoOther(s *view.Server, upTo raft.Index) raft.Index {
	last := s.Disk.Compact.Index + 1
	for i := last; i <= upTo; i++ {
		if s.Disk.ScarAt(i) != nil {
			last = i
		}
	}
	for _, o := range k.w.Servers() {
		if o != s && max(o.Disk.Compact.Index, k.repair.reportedCompacted[o.ID]) >= last && s.Disk.ScarAt(last) != nil {
			return 0
		}
	}
	return last
}

// diskSummary describes a disk's contents without listing all of them.
type diskSummary struct {
	seq            uint64
	hardState      raft.Hard
	compact, end   raft.Mark
	applied        raft.Index
	digest         row.Digest
	preRepairImage *disk.Image
	synced         bool
}

func (r diskSummary) String() string {
	return fmt.Sprintf("save %d, log up to %d, applied %d, fully synced: %t",
		r.seq, r.end.Index, r.applied, r.synced)
}

func summarizeDisk(d *disk.Disk) diskSummary {
	i := d.Durable()
	return diskSummary{i.Seq, i.Hard, i.Compact, i.MarkAt(i.Last()), i.Applied, i.Digest, i.Aside, d.Unsynced == nil}
}

// StoreClosing is called before a server closes its store in a graceful shutdown. The caller must call the returned
// function after the store is closed.
func (k *Checks) StoreClosing(s *view.Server) (closed func()) {
	k.Looked(ofRepair)
	was := summarizeDisk(s.Disk)
	return func() {
		if is := summarizeDisk(s.Disk); is != was {
			k.fail(ofRepair, "n%d shut down cleanly and left its disk with (%v), but a crash would have left (%v)",
				s.ID, is, was)
		}
	}
}
