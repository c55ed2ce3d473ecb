package sim

import (
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// The checker "repair": repair deletes nothing that may be the only copy.
//
//   - Who is found damaged is damaged.
//   - What was set aside before a repair is let go only when a majority has had all of it that was committed, as rows
//     on its disks.
//   - Whose rows are condemned cuts nothing off the log, but for what another has rows instead of.
//   - The store is told to condemn its rows when they are found wrong, and only then.
//   - An orderly end leaves what a crash would.
type repairCheck struct {
	rowless [maxMachines + 1]bool       // by replica: its rows were condemned when its life began
	reached [maxMachines + 1]raft.Index // … and up to where it ever had rows durably
	gone    [maxMachines + 1]raft.Index // … and the last of those entries that it has called compacted, perhaps before its disk has dropped it
}

// opened looks at what a store says of itself.
func (k *checks) opened(s *server, rec *replica.Recovered, damaged bool) {
	k.looked(ofRepair)
	k.repair.rowless[s.id] = rec.Condemned
	if rec.Verdict != replica.Clean && !damaged {
		k.fail(ofRepair, "n%d is found damaged, and all it holds is as it was saved: %s", s.id, rec.Why)
	}
}

// kept notes how far the rows on a disk have come. One that rots while nobody looks is damaged later, or might as well be.
func (k *checks) kept(s *server) {
	if d := s.disk; d.unsynced == nil && !d.useless {
		k.repair.reached[s.id] = max(k.repair.reached[s.id], d.applied)
	}
}

// repairing looks at a Save that lets something go.
func (k *checks) repairing(s *server, save *replica.Save) {
	for i := range s.out.Sends {
		if e := s.out.Sends[i].Entries; e != nil && e.Gone && e.From <= s.disk.durable().applied {
			k.repair.gone[s.id] = max(k.repair.gone[s.id], e.From)
		}
	}
	if save == nil {
		return
	}
	if aside := s.disk.aside; save.Release && aside != nil {
		k.looked(ofRepair)
		k.w.mark(AsideReleased, s.name)
		if top, on := k.committedIn(aside), k.having(aside); !k.mostOfSome(on, top) {
			k.fail(ofRepair, "n%d removes the copy from before its repair, which holds what is committed up to entry %d: only %d of %d replicas "+
				"have had that as rows", s.id, top, on.size(), len(k.w.members()))
		}
	}
	rowless := s.status.Quarantine != "" || s.status.Mending != "" && k.repair.rowless[s.id]
	if d := s.disk; rowless && save.Install == nil && save.Compact > d.compact.Index {
		k.looked(ofRepair)
		if at := k.missed(s, save.Compact); at != 0 {
			k.fail(ofRepair, "n%d has no rows, and drops its log up to entry %d, though nobody else is known to have entry %d in its rows", s.id, save.Compact, at)
		}
	}
	switch condemned := s.disk.spoilt() != ""; {
	case save.Condemn && !condemned && len(k.w.astray) == 0 && !k.w.plan.Beyond:
		k.fail(ofRepair, "n%d has its store condemn rows that are as they were saved", s.id)
	case s.status.Quarantine != "" && !s.joining() && !save.Condemn && !condemned && save.Install == nil:
		k.fail(ofRepair, "n%d is in quarantine and does not tell its store: after a restart it would serve these rows", s.id)
	}
}

// committedIn is the last entry in what was set aside that is known to be committed.
func (k *checks) committedIn(d *image) raft.Index {
	for i := min(d.last(), raft.Index(len(k.ghost))); i > d.compact.Index; i-- {
		if d.markAt(i).Chain == k.ghost[i-1].Chain {
			return i
		}
	}
	return d.compact.Index
}

// having are those who have had all that is committed in what was set aside.
func (k *checks) having(d *image) group {
	top := k.committedIn(d)
	return k.w.those(func(s *server) bool { return k.repair.reached[s.id] >= top })
}

// mostOfSome says that a group was most of the voters at an entry, or at a later one.
func (k *checks) mostOfSome(g group, since raft.Index) bool {
	return slices.ContainsFunc(k.configs[slices.Index(k.configs, k.membersAt(since)):], func(c *raft.Members) bool {
		voters := groupOf(c.Voters...) | groupOf(c.Old...)
		return 2*(g&voters).size() > voters.size()
	})
}

// missed gives an entry up to an index for which nobody else has rows instead; 0: there is none. A log may begin behind its
// last damaged entry if another has compacted that away.
func (k *checks) missed(s *server, upTo raft.Index) raft.Index {
	last := s.disk.compact.Index + 1
	for i := last; i <= upTo; i++ {
		if s.disk.scarAt(i) != nil {
			last = i
		}
	}
	for _, o := range k.w.servers {
		if o != s && max(o.disk.compact.Index, k.repair.gone[o.id]) >= last && s.disk.scarAt(last) != nil {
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
	aside        *image
	synced       bool
}

func (r remains) String() string {
	return fmt.Sprintf("save %d, a log up to %d, applied %d, all of it synced: %t", r.seq, r.end.Index, r.applied, r.synced)
}

func (d *disk) remains() remains {
	i := d.durable()
	return remains{i.seq, i.hard, i.compact, i.markAt(i.last()), i.applied, i.digest, i.aside, d.unsynced == nil}
}

// shuts closes the store of a server that ends in order, as a real one does, also after a failure.
func (s *server) shuts() {
	k := &s.w.checks
	k.looked(ofRepair)
	was := s.disk.remains()
	_ = s.disk.Close() // says what is known: why it is poisoned
	if is := s.disk.remains(); is != was {
		k.fail(ofRepair, "n%d ends in order, and its disk holds %v, where a crash would have left %v", s.id, is, was)
	}
}
