package world

import (
	"fmt"

	"parley/core/raft"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// unattended is a pseudo-fault that first requires the cluster to recover without an operator. The liveness phase
// starts by upgrading older servers and stopping corrupt ones, and those restarts would hide a server that is stuck.

const unattended plan.FaultKind = "unattended"

const (
	unattendedOlder   plan.Mark = "older server recovers without an upgrade"
	unattendedCorrupt plan.Mark = "corrupt server recovers without an operator's restart"
)

// UnattendedRecovery returns the feature that requires recovery without an operator. Only one plan in four has it,
// because the liveness phase then starts with a cluster that has already settled.
func UnattendedRecovery() Feature {
	spec := plan.FaultSpec{Kind: unattended, Aim: nobody, ByHand: true, Mixed: true}
	return Feature{
		Name:   "unattended recovery",
		Marks:  []plan.Mark{unattendedOlder, unattendedCorrupt},
		Faults: []FaultType{{spec, func(*World, plan.Fault) {}}},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(4) == 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: plan.HashText(string(unattended)) >> 16, Kind: unattended})
			}
		},
	}
}

// recoverUnattended ends the faults and requires every member to repair itself and apply a new entry.
func (w *World) recoverUnattended() {
	if w.failure != nil || w.stats.Faults[unattended] == 0 {
		return
	}
	w.unattended = true
	defer func() { w.unattended = false }()
	w.heal()
	w.Checks.Looked("liveness")
	for _, s := range w.standing() {
		w.MarkIf(s.levelsBehind() > 0, unattendedOlder, s.Name)
		w.MarkIf(len(s.Disk.Scars) > 0, unattendedCorrupt, s.Name)
	}
	goal := raft.Index(len(w.Checks.Log) + 1)
	write := w.throttleRetries(w.writeAtLeader)
	var applied uint64
	for movedAt := w.now; w.failure == nil && !w.atlas.excused(); w.run(w.now + timing.Heartbeat) {
		if len(w.Checks.Ledger.SignedInDevices(0)) == 0 { // no device can write
			goal = min(goal, raft.Index(len(w.Checks.Log)))
		}
		stuck := w.unrecovered(goal)
		switch now := w.appliedUpTo(goal); {
		case stuck == "":
			return
		case now > applied:
			applied = now
			movedAt = w.now
		case w.now-movedAt > repairLimit:
			w.fail("liveness", "no progress for %v without an operator's help: %s", repairLimit, stuck)
			return
		}
		w.upgradeUnsupported()
		write()
	}
}

// writeAtLeader submits a command that becomes an entry and changes nothing.
func (w *World) writeAtLeader() {
	if lead, open := w.leader(), w.Checks.Ledger.SignedInDevices(0); lead != nil && len(open) > 0 {
		lead.sendVoid(open[w.calls%uint64(len(open))], farAhead+w.calls)
	}
}

// upgradeUnsupported upgrades the servers that are too old for the cluster's feature level, as the manual requires.
func (w *World) upgradeUnsupported() {
	for _, s := range w.standing() {
		if s.supportedLevel() < max(w.Checks.LevelProposed, w.Checks.Level()) {
			s.crash()
			s.downgrade = downgrade{}
			s.start()
		}
	}
}

// unrecovered describes a member that is still corrupt or has not applied an entry. It returns "" if there is none.
func (w *World) unrecovered(goal raft.Index) string {
	for _, s := range w.standing() {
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
