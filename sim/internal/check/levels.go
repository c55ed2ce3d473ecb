package check

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "levels" checker verifies that every replica, at every index, uses the feature level that the committed log
// specifies. An upgrade is rejected only if a member is not known to support it, and has taken effect by the end of the
// run. A level above the minimum (levels_floor.go) is activated only at an operator's request, in a cluster that was
// created with it, or once all members are ready for an automatic upgrade.

const ofLevels = "levels"

// AppliedAtOldRelease is the coverage point for each command that succeeds at the feature level of plan.OldRelease.
// Simulated upgrades wait for it.
const AppliedAtOldRelease plan.Mark = "command applied at the level of an old release"

const raisedInChaos plan.Mark = "level raised during the chaos, over what an old release has stored"

const raisedAutomatically plan.Mark = "leader raises the level without an operator"

func levelsChecker() Checker {
	return Checker{
		Name:   ofLevels,
		Demand: "every replica uses the feature level that the log has activated, and no entry requires a higher one",
		Marks:  []plan.Mark{AppliedAtOldRelease, raisedInChaos, raisedAutomatically, FloorProposed, floorProposedAgain},
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Applied:   k.watchOldRelease(),
				Committed: k.trackLevel,
				Stepped: func(step view.Step) {
					k.checkActiveLevel(step.Server, k.order.seen[step.Server.ID-1].applied)
					k.checkFeatureLevelStep(step.Server, step.In)
					k.checkServesNothingBelowFloor(step.Server)
				},
			}
		},
	}
}

// OldReleaseLevel returns the feature level of the release that creates a plan's cluster, or 0 if that is the current
// version. A saved plan that names an unsupported release runs with the oldest supported one.
func OldReleaseLevel(p *plan.Plan) uint8 {
	for _, f := range p.Faults {
		if f.Kind == plan.OldRelease && len(p.Older) == 0 {
			return max(uint8(f.Arg), chat.FloorLevel)
		}
	}
	return 0
}

// watchOldRelease returns the hook that records the coverage points of an upgrade from an old release.
func (k *Checks) watchOldRelease() func(AppliedCommand) {
	old := OldReleaseLevel(k.w.Plan())
	stored := false
	return func(a AppliedCommand) {
		if k.levels.at(a.Entry.Index-1) != old || a.Outcome.Result.Code != chat.OK || k.rewinding {
			return
		}
		if k.levels.at(a.Entry.Index) > old {
			k.markIf(stored && !k.w.Healed(), raisedInChaos)
		} else {
			stored = true
			k.mark(AppliedAtOldRelease)
		}
	}
}

// levelHistory lists the entries that have raised the feature level.
type levelHistory []levelRaise

type levelRaise struct {
	after raft.Index
	level uint8
}

func (l levelHistory) at(i raft.Index) uint8 {
	level := chat.FirstLevel
	for _, r := range l {
		if r.after <= i {
			level = r.level
		}
	}
	return level
}

// upgradeRequestKey returns the key that is added to Checks.attempts once an operator has requested an upgrade, or a
// leader has begun an automatic one. Like the feature level, that map survives a restore.
func upgradeRequestKey() commandID {
	return commandID{fingerprint: chat.Fingerprint(chat.EncodeCommand(chat.Raise{Level: chat.NewestLevel}))}
}

// trackLevel checks the feature level of a newly committed entry, and records it if the entry raises the level.
func (k *Checks) trackLevel(e *raft.Entry) {
	k.checkFloorComesFirst(e)
	if e.Kind == raft.Noop || len(e.Data) == 0 || e.Data[0] <= k.levels.at(e.Index) {
		return
	}
	req, err := store.DecodeRequest(e.Data)
	if up, ok := req.Command.(chat.Raise); err == nil && ok {
		if _, asked := k.attempts[upgradeRequestKey()]; up.Level > chat.FloorLevel && !asked {
			k.fail(ofLevels, "entry %d activated feature level %d, although no operator requested it",
				e.Index, up.Level)
		}
		k.levels = append(k.levels, levelRaise{e.Index, up.Level})
		return
	}
	k.fail(ofLevels, "entry %d requires feature level %d, but level %d is active",
		e.Index, e.Data[0], k.levels.at(e.Index))
}

// checkActiveLevel checks a replica's feature level after a step. was is its applied index before the step.
func (k *Checks) checkActiveLevel(s *view.Server, was raft.Index) {
	st := &s.Status
	if st.Quarantine != "" || int(st.Applied) > len(k.Log) {
		return
	}
	if st.Applied != was {
		k.Looked(ofLevels)
	}
	if want := k.levels.at(st.Applied); st.Level != want {
		k.fail(ofLevels, "n%d has applied %d entries and is at feature level %d, but the log implies level %d",
			s.ID, st.Applied, st.Level, want)
	}
	k.markOn(st.Level > k.levels.at(was), coverage.LevelRaised, s.Name)
}

// Level returns the feature level that the committed log has activated.
func (k *Checks) Level() uint8 { return k.levels.at(raft.Index(len(k.Log))) }

// LevelAt returns the feature level that was active at a committed entry.
func (k *Checks) LevelAt(i raft.Index) uint8 { return k.levels.at(i) }
