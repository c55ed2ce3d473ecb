package check

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
)

// The checker "quarantine": a replica with wrong rows finds out as soon as all compare, and is refilled. No other takes
// itself out for it. An election makes all compare, so the world ends with one if anybody is still wrong: see findAll
// in package world.

const ofQuarantine = "quarantine"

func quarantineChecker() Checker {
	return Checker{
		Name:   ofQuarantine,
		Demand: "who holds other rows than a majority finds out when all compare, and is refilled",
		Begin: func(k *Checks) Hooks {
			q := &quarantines{Checks: k}
			return Hooks{Stepped: q.stepped}
		},
	}
}

// quarantines is the state of the checker.
type quarantines struct {
	*Checks
	// unopposed says that all voters have had wrong rows at a comparison. Learners have no voice, so the wrong rows
	// could win against them, and copies of these rows could gain voices of their own. Each verdict still needs its
	// evidence (compares).
	unopposed bool
}

// stepped demands that condemned rows are not handed on, and that nobody takes itself out whose rows are right.
func (k *quarantines) stepped(step view.Step) {
	s := step.Server
	wrong := k.w.WrongRows()
	for i := range s.Out.Sends {
		m := &s.Out.Sends[i]
		if m.Chunk != nil && s.Status.Quarantine != "" {
			k.fail(ofQuarantine, "n%d sends n%d a snapshot of rows that it has condemned: %s",
				s.ID, m.To, s.Status.Quarantine)
		}
		if m.Digests != nil && !k.unopposed {
			k.unopposed = k.allVotersWrong(m.Digests.Index)
		}
	}
	for i := range s.Out.Notes {
		if s.Out.Notes[i].Kind != replica.Quarantined {
			continue
		}
		undamaged := len(s.Disk.Scars) == 0 && !s.Forgetful
		if len(wrong) > 0 && !k.unopposed && !slices.ContainsFunc(wrong, s.Disk.Holds) && undamaged {
			k.fail(ofQuarantine, "n%d has the right rows and takes itself out, outvoted by others: %s",
				s.ID, s.Status.Quarantine)
		}
	}
}

// allVotersWrong says that each of the voters at an index holds a wrong or a damaged row.
func (k *quarantines) allVotersWrong(at raft.Index) bool {
	wrong := k.those(func(s *view.Server) bool {
		return slices.ContainsFunc(k.w.WrongRows(), s.Disk.Holds) ||
			slices.ContainsFunc(s.Disk.Scars, func(c disk.Scar) bool { return c.Row.Table != nil })
	})
	members := k.MembersAt(at)
	return (GroupOf(members.Voters...)|GroupOf(members.Old...))&^wrong == 0
}
