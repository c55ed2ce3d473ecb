package check

import (
	"parley/core/replica"
	"parley/sim/internal/view"
)

const ofLimits = "limits"

func limitsChecker() Checker {
	return Checker{
		Name:   ofLimits,
		Demand: "a server never holds more than its limits allow",
		Begin: func(k *Checks) Hooks {
			c := &limitsCheck{k: k}
			return Hooks{Stepped: c.stepped}
		},
	}
}

type limitsCheck struct {
	k     *Checks
	usage replica.Usages // reused between steps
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
