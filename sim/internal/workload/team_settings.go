package workload

import (
	"strings"

	"parley/core/chat"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doTeamSetting changes the password and backup settings, as an administrator or an operator. Some clusters are also
// founded with them.

const doTeamSetting plan.OpKind = "team-setting"

func teamSettingsFeature() world.Feature {
	return world.Feature{Name: "team-settings", Mix: addTeamSettings,
		Ops: []world.Operation{{Kind: doTeamSetting, Do: changeTeamSetting}}}
}

// addTeamSettings affects half of the plans that change other settings.
func addTeamSettings(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(2) == 0 {
		return
	}
	founded := r.UpTo(2) == 0
	for i := range p.Ops {
		if p.Ops[i].Kind == plan.DoSet && r.UpTo(2) == 0 {
			p.Ops[i].Kind = doTeamSetting
			p.Team = founded
		}
	}
}

func changeTeamSetting(c *world.Client, r *plan.Roll, _ plan.Op) {
	choices := [][]string{{"min-password", "0", "12", "128", "129"}, {"backup-every", "off", "90s", "6h", "366d"},
		{"backup-keep", "1", "30", "0"}}
	choices = append(choices, []string{"backup-recipient", "age1" + strings.Repeat("q", 58), "off", "age1"})
	choices = append(choices, []string{"backup-continuous", "on", "on", "off"})
	choices = append(choices, []string{"backup-location", "/mnt/backups", "default", "relative"},
		[]string{"backup-off-site", "on", "on", "off"})
	choice := choices[r.UpTo(len(choices))]
	set := chat.Set{Name: choice[0], Value: choice[1+r.UpTo(len(choice)-1)]}
	if set.Name == "backup-continuous" {
		c.World.RetainLogs(set.Value == "on")
	}
	if isAdmin(c) {
		c.Send(set)
	} else {
		c.World.AskServer(r, set)
	}
}
