package check

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
)

// The "quarantine" checker verifies that a replica with wrong rows detects that at the next digest comparison and is
// repaired, and that no correct replica quarantines itself instead. An election triggers a comparison, so package world
// ends a run with an election if any replica is still wrong.

const ofQuarantine = "quarantine"

func quarantineChecker() Checker {
	return Checker{
		Name:   ofQuarantine,
		Demand: "a replica whose state differs from the majority's detects that in a digest comparison and is repaired",
		Begin: func(k *Checks) Hooks {
			q := &quarantineCheck{Checks: k}
			return Hooks{Stepped: q.stepped}
		},
	}
}

// quarantineCheck is the state of the "quarantine" checker.
type quarantineCheck struct {
	*Checks
	// allVotersWereWrong is true if all voters have had wrong database rows at some digest comparison. Learners don't
	// count in comparisons, so the wrong rows could then win against them, and copies of those rows could gain votes of
	// their own. Each verdict must still follow from the digests that the replica received (see checkComparisons).
	allVotersWereWrong bool
}

// stepped verifies that a quarantined replica sends no snapshots, and that no replica with correct rows quarantines
// itself.
func (k *quarantineCheck) stepped(step view.Step) {
	s := step.Server
	wrong := k.w.WrongRows()
	for i := range s.Out.Sends {
		m := &s.Out.Sends[i]
		if m.Chunk != nil && s.Status.Quarantine != "" {
			k.fail(ofQuarantine, "n%d sent n%d a snapshot of state that it had discarded as corrupt: %s",
				s.ID, m.To, s.Status.Quarantine)
		}
		if m.Digests != nil && !k.allVotersWereWrong {
			k.allVotersWereWrong = k.allVotersWrong(m.Digests.Index)
		}
	}
	for i := range s.Out.Notes {
		if s.Out.Notes[i].Kind != replica.Quarantined {
			continue
		}
		undamaged := len(s.Disk.Scars) == 0 && !s.HasLostData
		if len(wrong) > 0 && !k.allVotersWereWrong && !slices.ContainsFunc(wrong, s.Disk.Holds) && undamaged {
			k.fail(ofQuarantine,
				"n%d has the correct state, but was outvoted in a digest comparison and quarantined itself: %s",
				s.ID, s.Status.Quarantine)
		}
	}
}

// allVotersWrong reports whether every voter at an index holds a wrong or corrupt row.
func (k *quarantineCheck) allVotersWrong(at raft.Index) bool {
	wrong := k.serversWhere(func(s *view.Server) bool {
		return slices.ContainsFunc(k.w.WrongRows(), s.Disk.Holds) ||
			slices.ContainsFunc(s.Disk.Scars, func(c disk.Scar) bool { return c.Row.Table != nil })
	})
	members := k.MembersAt(at)
	return (GroupOf(members.Voters...)|GroupOf(members.Old...))&^wrong == 0
}
