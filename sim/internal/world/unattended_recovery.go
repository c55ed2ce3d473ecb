package world

import (
	"fmt"

	"parley/core/raft"
	"parley/sim/internal/cluster"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// The liveness phase starts by upgrading older servers and stopping corrupt ones, and those restarts would hide a
// server that is stuck. Some runs therefore have to recover without an operator first.

// Unattended is a pseudo-fault that enables this check.
const Unattended plan.FaultKind = "unattended"

// Coverage points of unattended recovery.
const (
	UnattendedOlder   plan.Mark = "older server recovers without an upgrade"
	UnattendedCorrupt plan.Mark = "corrupt server recovers without an operator's restart"
)

// recoverUnattended ends the faults and requires every member to repair itself and apply a new entry.
func (w *World) recoverUnattended() {
	if w.Failed() || w.Stats.Faults[Unattended] == 0 {
		return
	}
	w.Overrides.KeepsOldVersions = true
	defer func() { w.Overrides.KeepsOldVersions = false }()
	w.Heal()
	w.Checks.Looked("liveness")
	for _, s := range w.Standing() {
		w.MarkIf(s.LevelsBehind() > 0, UnattendedOlder, s.Name)
		w.MarkIf(len(s.Disk.Scars) > 0, UnattendedCorrupt, s.Name)
	}
	goal := raft.Index(len(w.Checks.Log) + 1)
	write := w.ThrottleRetries(w.writeAtLeader)
	var applied uint64
	for movedAt := w.Now(); !w.Failed() && !w.Atlas.Excused(); w.Run(w.Now() + timing.Heartbeat) {
		if len(w.Checks.Ledger.SignedInDevices(0)) == 0 { // no device can write
			goal = min(goal, raft.Index(len(w.Checks.Log)))
		}
		stuck := w.describeUnrecovered(goal)
		switch now := w.AppliedUpTo(goal); {
		case stuck == "":
			return
		case now > applied:
			applied = now
			movedAt = w.Now()
		case w.Now()-movedAt > RepairLimit:
			w.Fail("liveness", "no progress for %v without an operator's help: %s", RepairLimit, stuck)
			return
		}
		w.Upgrades.UpgradeUnsupported()
		write()
	}
}

// writeAtLeader submits a command that becomes an entry and changes nothing.
func (w *World) writeAtLeader() {
	if lead, open := w.Leader(), w.Checks.Ledger.SignedInDevices(0); lead != nil && len(open) > 0 {
		lead.SendNoOp(open[w.LastCallID()%uint64(len(open))], cluster.HugeNumber+w.LastCallID())
	}
}

// describeUnrecovered describes a member that is still corrupt or has not applied an entry. It returns "" if there is
// none.
func (w *World) describeUnrecovered(goal raft.Index) string {
	for _, s := range w.Standing() {
		switch {
		case !s.Up:
			return fmt.Sprintf("n%d is down", s.ID)
		case s.Disk.RowDamage() != "":
			return fmt.Sprintf("n%d still has corrupt rows: %s", s.ID, s.Disk.RowDamage())
		case s.Status.Applied < goal:
			return fmt.Sprintf("n%d has applied %d of %d entries", s.ID, s.Status.Applied, goal)
		}
	}
	return ""
}
