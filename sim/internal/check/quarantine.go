package check

import (
	"slices"

	"parley/core/replica"
	"parley/sim/internal/view"
)

// The checker "quarantine": a replica with wrong rows finds out as soon as all compare, and is refilled. No other takes itself
// out for it. An election makes all compare, so the world ends with one if anybody is still wrong: see findAll in package world.

const ofQuarantine = "quarantine"

func quarantineChecker() Checker {
	return Checker{
		Name:   ofQuarantine,
		Demand: "who holds other rows than a majority finds out when all compare, and is refilled",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: k.quarantined}
		},
	}
}

// quarantined demands that condemned rows are not handed on, and that nobody takes itself out whose rows are right.
func (k *Checks) quarantined(step view.Step) {
	s := step.Server
	for i := range s.Out.Sends {
		if m := &s.Out.Sends[i]; m.Chunk != nil && s.Status.Quarantine != "" {
			k.fail(ofQuarantine, "n%d sends n%d a snapshot of rows that it has condemned: %s", s.ID, m.To, s.Status.Quarantine)
		}
	}
	for i := range s.Out.Notes {
		if s.Out.Notes[i].Kind != replica.Quarantined {
			continue
		}
		if wrong := k.w.WrongRows(); len(wrong) > 0 && !slices.ContainsFunc(wrong, s.Disk.Holds) && len(s.Disk.Scars) == 0 && !s.RolledBack {
			k.fail(ofQuarantine, "n%d has the right rows and takes itself out, outvoted by others: %s", s.ID, s.Status.Quarantine)
		}
	}
}
