package workload

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doDepart offboards or resumes the owner of a webhook or a bot token, or takes over a webhook.
const doDepart plan.OpKind = "depart"

func departuresFeature() world.Feature {
	return world.Feature{Name: "departures", Mix: addDepartures,
		Ops: []world.Operation{{Kind: doDepart, Do: depart}}}
}

// addDepartures replaces a quarter of the posts.
func addDepartures(p *plan.Plan, r *plan.Roll) {
	for i := range p.Ops {
		if p.Ops[i].Kind == doPost && r.UpTo(4) == 0 {
			p.Ops[i].Kind = doDepart
		}
	}
}

func depart(c *world.Client, r *plan.Roll, op plan.Op) {
	m := model(c)
	var p *chatmodel.Integration
	if tokens := m.Tokens(); len(tokens) > 0 {
		p = m.TokenOwner(pick(r, tokens...), chatmodel.Now)
	}
	if p == nil || p.TokenIssuer() == nil {
		post(c, r, op)
		return
	}
	a := p.TokenIssuer()
	cmd := chat.Offboard{Name: a.Name, UID: a.UID,
		To:       pick(r, world.AccountName(op.To), world.AccountName(c.Account), ""),
		EndHooks: r.UpTo(4) == 0, ArchiveRooms: r.UpTo(4) == 0, KeepTokens: r.UpTo(4) == 0}
	switch kind := r.UpTo(4); {
	case kind == 0:
		c.Send(chat.TakeHook{ID: p.Account.UID, Hash: pick(r, drawToken(c, r), chat.InviteHash{})})
	case kind == 1:
		c.World.AskServer(r, chat.Resume{Name: pick(r, a.Name, world.AccountName(op.To))})
	case isAdmin(c) && account(c) != a:
		c.Send(cmd)
	default:
		c.World.AskServer(r, cmd)
	}
	c.QueryAsync(r, replica.ListBelongings{Name: a.Name})
}
