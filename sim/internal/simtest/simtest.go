// Package simtest provides the plans and the planted bug shared by the tests of several simulator packages.
package simtest

import (
	"slices"

	"parley/sim/internal/fault"
	"parley/sim/internal/result"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Catalog returns the catalog of all features.
func Catalog() plan.Catalog { return world.CatalogOf(workload.Features()) }

// Calm returns a seed's plan with its faults and unusual conditions removed.
func Calm(seed uint64) plan.Plan {
	catalog := Catalog() // omit the fuzzer's actions, which may suspend the users
	catalog.Mixers = slices.DeleteFunc(catalog.Mixers, func(m plan.PlanMutator) bool { return m.Name == "moves" })
	p := catalog.Generate(seed, plan.Lite)
	p.Voters = 3
	p.Older = nil
	p.Faults = nil
	p.Password = false
	p.Multi = false
	p.Network = plan.ReliableNetwork()
	p.Knobs.KeepEntries = 1 << 20
	p.Knobs.KeepLog = 0
	p.Knobs.Limits = plan.DefaultKnobs().Limits
	p.Knobs.MaxQueue = 10_000
	p.Knobs.DriftPpm = 0
	p.Knobs.MaxDevices = 0
	p.Knobs.Outbox = 0
	p.Knobs.Scrub = 0
	p.Failovers = false
	p.Restarts = false
	p.Degraded = nil
	return p
}

// RunPlanted runs a plan with a planted bug: once n2 has crashed, its disk acknowledges saves without keeping them.
func RunPlanted(p plan.Plan, c world.Config) result.Result {
	c.Features = workload.Features()
	for _, feature := range c.Features {
		for i, fault := range feature.Faults {
			if fault.Spec.Kind == plan.Crash {
				feature.Faults[i].Inject = func(w *world.World, f plan.Fault) {
					fault.Inject(w, f)
					if f.On == "n2" {
						w.Servers[1].Disk.DropsSaves = true
					}
				}
			}
		}
	}
	w := world.New(p, c)
	w.Live()
	return w.Result()
}

// Planted returns a large plan that fails because of the bug in RunPlanted.
func Planted() plan.Plan {
	// The faults of notifications would change the report that tests expect, and an upgrade also restarts n2.
	catalog := Catalog()
	catalog.Mixers = slices.DeleteFunc(catalog.Mixers, func(m plan.PlanMutator) bool {
		return m.Name == "notifications" || m.Name == "upgrades"
	})
	// Some plans shrink to a failure that needs a second fault. If the tests then fail, start at a later seed.
	for seed := uint64(143); seed < 400; seed++ {
		p := catalog.Generate(seed, plan.Lite)
		p.Prefer = false                                                 // its extra elections would clutter the report
		p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool { // the planted bug must be the only disk fault
			return slices.ContainsFunc(fault.DiskFaults().Faults, func(d world.FaultType) bool {
				return d.Spec.Kind == f.Kind
			})
		})
		crash := slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Crash && f.On == "n2" })
		if crash && p.Voters == 3 && len(p.Faults) > 8 && len(p.Ops) > 100 {
			if f := RunPlanted(p, world.Config{}).Failure; f != nil && f.Checker == "durable-ack" {
				return p
			}
		}
	}
	panic("simtest: no seed shows the planted bug")
}
