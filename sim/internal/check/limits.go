package check

import (
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

const ofLimits = "limits"

func limitsChecker() Checker {
	return Checker{
		Name:   ofLimits,
		Demand: "a server never holds, sends or proposes more than its limits allow, and keeps the log that others need",
		Begin: func(k *Checks) Hooks {
			c := &limitsCheck{k: k}
			return Hooks{Stepped: c.stepped, Replying: c.checkOutput, Settled: k.checkKeptRows}
		},
	}
}

type limitsCheck struct {
	k     *Checks
	usage replica.Usages // reused between steps

	servers [plan.MaxMachines + 1]serverLimits
}

func (c *limitsCheck) checkOutput(step view.Step) {
	l := &c.servers[step.Server.ID]
	if l.incarnation != step.Server.Life {
		*l = newServerLimits(c.k, step.Server)
	}
	l.check(step)
}

func (c *limitsCheck) stepped(step view.Step) {
	v := step.Server
	v.Machine.Usage(&c.usage)
	c.k.Looked(ofLimits)
	for _, u := range c.usage {
		if u.Used > u.Limit {
			c.k.fail(ofLimits, "n%d has too many %s\nit has %d, and the limit is %d", v.ID, u.What, u.Used, u.Limit)
		}
	}
}
