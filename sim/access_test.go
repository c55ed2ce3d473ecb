package sim

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/internal/client"
	"parley/sim/internal/coverage"
	"parley/sim/internal/service"
	"parley/sim/plan"
)

// Under faults, takeovers replace devices, and guests are removed and reach their daily limit. The checkers
// agree with the servers.
func TestTakeoversAndGuestUploads(t *testing.T) {
	tier.Nightly(t, "sweeps")
	for mark, fits := range map[Mark]func(*Plan) bool{
		coverage.IdlestDeviceReplaced: func(p *Plan) bool {
			p.Knobs.MaxDevices = 2
			return p.Multi && !slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == "crowd" })
		},
		coverage.GuestRemovedByInviter: func(p *Plan) bool {
			for i := range p.Ops {
				if p.Ops[i].Kind == client.DoMove {
					p.Ops[i].Kind = "guest" // the moves of guests
				}
			}
			return client.HasMoves(p)
		},
		coverage.GuestOverDailyFiles: func(p *Plan) bool {
			return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == service.DoUpload })
		},
	} {
		met := 0
		for seed, left := uint64(0), 20; left > 0; seed++ {
			if p := Generate(seed, plan.Std); fits(&p) {
				r := Run(p)
				judge(t, fmt.Sprint("-run TestTakeoversAndGuestUploads # seed ", seed), &r)
				met += r.Stats.Marks[mark]
				left--
			}
		}
		t.Logf("%d times: %s", met, mark)
		if met == 0 {
			t.Errorf("no world has met this: %s", mark)
		}
	}
}
