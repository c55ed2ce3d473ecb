package check

import (
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

const ofRepair = "repair"

func repairChecker() Checker {
	return Checker{
		Name:   ofRepair,
		Demand: "repair deletes nothing that may be the only copy",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Output: func(step view.Step) { k.repairing(step.Server, step.Server.Out.Save) },
				Saved:  func(s *view.Server, _ replica.Saved) { k.kept(s) },
			}
		},
	}
}

// The checker "repair": repair deletes nothing that may be the only copy.
//
//   - Who is found damaged is damaged.
//   - What was set aside before a repair is let go only when a majority has had all of it that was committed, as rows
//     on its disks.
//   - Whose rows are condemned cuts nothing off the log, but for what another has rows instead of.
//   - The store is told to condemn its rows when they are found wrong, and only then.
//   - An orderly end leaves what a crash would.
//   - Nobody stops for good whom the others could repair. In the end all is repaired: see finishRepairs
//     in package world.
type repairCheck struct {
	rowless [plan.MaxMachines + 1]bool       // by replica: its rows were condemned when its life began
	reached [plan.MaxMachines + 1]raft.Index // … and up to where it ever had rows durably
	// … and the last of those entries that it has called compacted, perhaps before its disk has dropped it
	gone [plan.MaxMachines + 1]raft.Index
}

// Opened looks at what a store says of itself.
func (k *Checks) Opened(s *view.Server, rec *replica.Recovered, damaged bool) {
	k.Looked(ofRepair)
	k.repair.rowless[s.ID] = rec.Condemned
	if rec.Verdict != replica.Clean && !damaged {
		k.fail(ofRepair, "n%d is found damaged, and all it holds is as it was saved: %s", s.ID, rec.Why)
	}
}

// kept notes how far the rows on a disk have come. One that rots while nobody looks is damaged later, or
// might as well be.
func (k *Checks) kept(s *view.Server) {
	if d := s.Disk; d.Unsynced == nil && !d.Condemned {
		k.repair.reached[s.ID] = max(k.repair.reached[s.ID], d.Applied)
	}
}

// repairing looks at a Save that lets something go.
func (k *Checks) repairing(s *view.Server, save *replica.Save) {
	for i := range s.Out.Sends {
		if e := s.Out.Sends[i].Entries; e != nil && e.Gone && e.From <= s.Disk.Durable().Applied {
			k.repair.gone[s.ID] = max(k.repair.gone[s.ID], e.From)
		}
	}
	if save == nil {
		return
	}
	if aside := s.Disk.Aside; save.Release && aside != nil {
		k.Looked(ofRepair)
		k.found.Mark(coverage.AsideReleased, s.Name)
		if top, on := k.committedIn(aside), k.having(aside); !k.mostOfSome(on, top) {
			k.fail(ofRepair,
				"n%d removes the copy from before its repair, which holds what is committed up to entry %d: only %d of %d replicas "+
					"have had that as rows", s.ID, top, on.Size(), len(k.w.Members()))
		}
	}
	rowless := s.Status.Quarantine != "" || (s.Status.Mending != "" && k.repair.rowless[s.ID])
	if d := s.Disk; rowless && save.Install == nil && save.Compact > d.Compact.Index {
		k.Looked(ofRepair)
		if at := k.missed(s, save.Compact); at != 0 {
			k.fail(ofRepair,
				"n%d has no rows, and drops its log up to entry %d, though nobody else is known to have entry %d in its rows",
				s.ID, save.Compact, at)
		}
	}
	givesUpRows := save.Condemn || save.Install != nil
	switch condemned := s.Disk.RowDamage() != ""; {
	case save.Condemn && !condemned && len(k.w.WrongRows()) == 0:
		k.fail(ofRepair, "n%d has its store condemn rows that are as they were saved", s.ID)
	case s.Status.Quarantine != "" && !s.Joining() && !condemned && !givesUpRows:
		k.fail(ofRepair, "n%d is in quarantine and does not tell its store: after a restart it would serve these rows",
			s.ID)
	}
}

// committedIn is the last entry in what was set aside that is known to be committed.
func (k *Checks) committedIn(d *disk.Image) raft.Index {
	for i := min(d.Last(), raft.Index(len(k.Log))); i > d.Compact.Index; i-- {
		if d.MarkAt(i).Chain == k.Log[i-1].Chain {
			return i
		}
	}
	return d.Compact.Index
}

// having are those who have had all that is committed in what was set aside.
func (k *Checks) having(d *disk.Image) Group {
	top := k.committedIn(d)
	return k.those(func(s *view.Server) bool { return k.repair.reached[s.ID] >= top })
}

// mostOfSome says that a group was most of the voters at an entry, or at a later one.
func (k *Checks) mostOfSome(g Group, since raft.Index) bool {
	return slices.ContainsFunc(k.Configs[slices.Index(k.Configs, k.MembersAt(since)):], func(c *raft.Members) bool {
		voters := GroupOf(c.Voters...) | GroupOf(c.Old...)
		return 2*(g&voters).Size() > voters.Size()
	})
}

// missed gives an entry up to an index for which nobody else has rows instead; 0: there is none. A log may begin behind
// its last damaged entry if another has compacted that away.
func (k *Checks) missed(s *view.Server, upTo raft.Index) raft.Index {
	last := s.Disk.Compact.Index + 1
	for i := last; i <= upTo; i++ {
		if s.Disk.ScarAt(i) != nil {
			last = i
		}
	}
	for _, o := range k.w.Servers() {
		if o != s && max(o.Disk.Compact.Index, k.repair.gone[o.ID]) >= last && s.Disk.ScarAt(last) != nil {
			return 0
		}
	}
	return last
}

// remains is what can be told of a disk without reading all of it.
type remains struct {
	seq          uint64
	hard         raft.Hard
	compact, end raft.Mark
	applied      raft.Index
	digest       row.Digest
	aside        *disk.Image
	synced       bool
}

func (r remains) String() string {
	return fmt.Sprintf("save %d, a log up to %d, applied %d, all of it synced: %t",
		r.seq, r.end.Index, r.applied, r.synced)
}

func remainsOf(d *disk.Disk) remains {
	i := d.Durable()
	return remains{i.Seq, i.Hard, i.Compact, i.MarkAt(i.Last()), i.Applied, i.Digest, i.Aside, d.Unsynced == nil}
}

// Closing is called before a server that ends in order closes its store. The function that it returns is
// called afterwards.
func (k *Checks) Closing(s *view.Server) (closed func()) {
	k.Looked(ofRepair)
	was := remainsOf(s.Disk)
	return func() {
		if is := remainsOf(s.Disk); is != was {
			k.fail(ofRepair, "n%d ends in order, and its disk holds %v, where a crash would have left %v",
				s.ID, is, was)
		}
	}
}
