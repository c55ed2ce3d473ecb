package workload

import (
	"strings"

	"parley/core/chat"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doContinuousBackup turns continuous backup on or off, which changes how long servers keep their logs.
const doContinuousBackup plan.OpKind = "team-setting"

func continuousBackupFeature() world.Feature {
	return world.Feature{Name: "continuous backup", Mix: addContinuousBackup,
		Ops: []world.Operation{{Kind: doContinuousBackup, Do: switchContinuousBackup}}}
}

// addContinuousBackup replaces a few operations in a tenth of the plans. Half of those clusters are founded with a
// backup schedule.
func addContinuousBackup(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(10) != 0 {
		return
	}
	p.Team = r.UpTo(2) == 0
	for i := range p.Ops {
		if r.UpTo(30) == 0 {
			p.Ops[i].Kind = doContinuousBackup
		}
	}
}

func switchContinuousBackup(c *client.Client, r *plan.Roll, _ plan.Op) {
	if chatModel(c).Setting("backup-recipient") == "off" {
		c.Pool.AskServer(r, chat.Set{Name: "backup-recipient", Value: "age1" + strings.Repeat("q", 58)})
		return
	}
	value := pick(r, "on", "on", "off")
	c.Cluster.RetainLogs(value == "on")
	c.Pool.AskServer(r, chat.Set{Name: "backup-continuous", Value: value})
}
