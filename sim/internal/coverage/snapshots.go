package coverage

import (
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for snapshot transfer.
const (
	SnapshotNeeded    plan.Mark = "peer needs a snapshot"
	SnapshotExported  plan.Mark = "snapshot asked of the disk"
	SnapshotOffered   plan.Mark = "snapshot offered"
	SnapshotResumed   plan.Mark = "snapshot sent again"
	SnapshotArrived   plan.Mark = "snapshot arrives"
	SnapshotOlder     plan.Mark = "snapshot refused as older"
	SnapshotInstalled plan.Mark = "snapshot installed"
	SnapshotContinued plan.Mark = "half a snapshot outlives a crash, and is gone on with"
	SnapshotCuts      plan.Mark = "snapshot replaced a log that does not lead to it"
)

var snapshotMarks = []plan.Mark{
	SnapshotNeeded, SnapshotExported, SnapshotOffered, SnapshotResumed, SnapshotArrived, SnapshotOlder,
	SnapshotInstalled, SnapshotContinued, SnapshotCuts,
}

// watchSnapshots records a step's coverage points for snapshot transfer.
func (w *Watcher) watchSnapshots(s *view.Server, in replica.Input, was *raft.Status) {
	now := &s.Status.Raft
	if len(s.Out.Exports) > 0 {
		w.mark(SnapshotExported, s.Name)
	}
	for i := range now.Progress {
		if now.Progress[i].Snapshot && (len(was.Progress) == 0 || !was.Progress[i].Snapshot) {
			w.mark(SnapshotNeeded, s.Name)
		}
	}
	for i := range s.Out.Sends {
		if c := s.Out.Sends[i].Chunk; c != nil {
			last := &w.lastSnapshot[s.ID][s.Out.Sends[i].To]
			switch {
			case last.Index == c.Mark.Index && c.Offset == 0:
				w.mark(SnapshotResumed, s.Name)
			case c.Offset == 0:
				w.mark(SnapshotOffered, s.Name)
			}
			*last = c.Mark
		}
	}
	if save := s.Out.Save; save != nil && save.Install != nil && save.CutFrom != 0 {
		w.mark(SnapshotCuts, s.Name)
	}
	for i := range s.Out.Notes {
		if s.Out.Notes[i].Kind == replica.SnapshotInstalled {
			w.mark(SnapshotInstalled, s.Name)
		}
	}
	if p, ok := in.(replica.Peer); ok && p.Message.Chunk != nil {
		w.mark(SnapshotArrived, s.Name)
		if p.Message.Chunk.Mark.Index <= was.Commit {
			w.mark(SnapshotOlder, s.Name)
		}
	}
}
