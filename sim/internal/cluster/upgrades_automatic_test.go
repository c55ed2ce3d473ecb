package cluster

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/sim/plan"
)

// The "levels" checker fails if the level rises early because a downgrade did not restart a server's waiting period.
func TestEarlyAutomaticRaiseIsFound(t *testing.T) {
	for _, hidesDowngrade := range []bool{false, true} {
		p := calm(1)
		p.Ops = nil
		p.Chaos = plan.Span(30 * time.Second)
		p.Faults = []plan.Fault{
			{ID: 1, Kind: plan.OldRelease, Arg: uint64(chat.NewestLevel - 1)},
			{ID: 2, Kind: plan.Upgrade, At: plan.Span(time.Second)},
			{ID: 3, Kind: plan.AutomaticUpgrade, For: plan.Span(8 * time.Second)},
		}
		w := start(p)
		w.Run(7 * time.Second)
		s := w.Servers[2]
		w.Upgrades.downgradeBriefly(s, time.Second)
		if hidesDowngrade {
			s.versions.stored.Life = incarnationID(s.Life + 1)
		}
		w.Run(25 * time.Second)
		isFound := w.failure != nil && strings.Contains(w.failure.Text, "before n3 had run the new version")
		hasRisen := w.failure == nil && w.Checks.Level() == chat.NewestLevel
		if isFound != hidesDowngrade || hasRisen == hidesDowngrade {
			t.Errorf("with a hidden downgrade %t: level %d, %v", hidesDowngrade, w.Checks.Level(), w.failure)
		}
	}
}
