package coverage

import (
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for disk faults and recovery from them.
const (
	SaveFailed        plan.Mark = "save failed"
	SaveOverdue       plan.Mark = "save overdue"
	StallOutlasted    plan.Mark = "stall outlasted an election"
	StallOver         plan.Mark = "server went on after a stall"
	TornDropped       plan.Mark = "torn save dropped at recovery"
	VisibleNotDurable plan.Mark = "visible but not durable at restart"
	VisibleLost       plan.Mark = "power cut took what was visible but not durable"
	OutOfSpace        plan.Mark = "no space"
	RefusedForSpace   plan.Mark = "start refused for space"
	EntriesDeclined   plan.Mark = "entries declined for space"
	FullHandOver      plan.Mark = "leader without space hands over"

	CommandRefusedForSpace    plan.Mark = "command refused for space"
	RefusedUnreadable         plan.Mark = "start refused: disk unreadable"
	RefusedForFiles           plan.Mark = "start refused: no file can be opened"
	DamageUnconfirmed         plan.Mark = "damage not found again at a second look"
	OperatorInspectedDisk     plan.Mark = "a person came to look at a disk"
	QuarantinedDataReleased   plan.Mark = "set-aside data released"
	RefusedDamaged            plan.Mark = "refused to start: damaged"
	HaltedForDamage           plan.Mark = "halted for damage"
	StoppedForDamage          plan.Mark = "stopped for damaged rows"
	StartedDamaged            plan.Mark = "started with damaged rows"
	StartedWithCorruptEntries plan.Mark = "started with damaged entries"
	RotScrubbed               plan.Mark = "rot found while running"
	EntriesMissed             plan.Mark = "damaged entries asked of others"
	EntriesMended             plan.Mark = "log mended with entries of others"
	RowSilentlyCorrupt        plan.Mark = "row wrong, and nothing to tell"
	RepairedBySnapshot        plan.Mark = "log mended with a snapshot"
	RepairedWithOtherEntries  plan.Mark = "log mended with other entries than it had"
	QuarantineBegins          plan.Mark = "rows differ: quarantined"
	QuarantineEnds            plan.Mark = "quarantined replica refilled"
	ReplicasDiffer            plan.Mark = "replicas differ, and nobody is right"
	SnapshotSpoiled           plan.Mark = "snapshot came off the disk changed"
	StagedSnapshotLost        plan.Mark = "staged snapshot lost, or found to be bad"
	DamageForbidden           plan.Mark = "damage refused by the atlas"
	RolledBackRejoined        plan.Mark = "rolled-back server rejoined"
	RollbackUndetectable      plan.Mark = "rollback that no reachable server could detect"
	PeerNotBelieved           plan.Mark = "peer with an older life not listened to"
	BeyondExcused             plan.Mark = "no majority left, liveness excused"
)

var diskMarks = []plan.Mark{
	SaveFailed, SaveOverdue, StallOutlasted, StallOver, TornDropped, VisibleNotDurable, VisibleLost,
	OutOfSpace, RefusedForSpace, EntriesDeclined, FullHandOver, CommandRefusedForSpace, RefusedUnreadable,
	RefusedForFiles, DamageUnconfirmed, OperatorInspectedDisk, QuarantinedDataReleased, RefusedDamaged, HaltedForDamage,
	StoppedForDamage, StartedDamaged, StartedWithCorruptEntries, RotScrubbed, EntriesMissed, EntriesMended,
	RepairedBySnapshot, RepairedWithOtherEntries,
	RowSilentlyCorrupt, QuarantineBegins, QuarantineEnds, ReplicasDiffer, SnapshotSpoiled, StagedSnapshotLost,
	DamageForbidden, PeerNotBelieved, BeyondExcused, RolledBackRejoined, RollbackUndetectable,
}

// watchSpace marks a replica's reactions to a full disk.
func (w *Watcher) watchSpace(s *view.Server) {
	for i := range s.Out.Replies {
		w.markIf(s.Out.Replies[i].Code == string(replica.NoSpace), CommandRefusedForSpace, s.Name)
	}
	if !s.Status.Full {
		return
	}
	for i := range s.Out.Sends {
		m := s.Out.Sends[i].Raft
		if m == nil {
			continue
		}
		w.markIf(m.Kind == raft.AppendReply && s.Machine.Raft().Starved(), EntriesDeclined, s.Name)
		w.markIf(m.Kind == raft.TimeoutNow, FullHandOver, s.Name)
	}
}

func (w *Watcher) watchRepairs(s *view.Server) {
	for i := range s.Out.Notes {
		switch s.Out.Notes[i].Kind {
		case replica.Quarantined:
			w.mark(QuarantineBegins, s.Name)
		case replica.Refilled:
			w.mark(QuarantineEnds, s.Name)
		case replica.LogMended:
			w.mark(EntriesMended, s.Name)
		case replica.DiskStalled:
			w.mark(SaveOverdue, s.Name)
		case replica.DiskBack:
			w.mark(StallOver, s.Name)
		case replica.Diverged:
			w.mark(ReplicasDiffer, s.Name)
		}
	}
}
