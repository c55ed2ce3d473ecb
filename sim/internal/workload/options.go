package workload

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doOption sets room options, preferences, quiet days and the "edit" setting, which then affect other operations.

const doOption plan.OpKind = "option"

func optionsFeature() world.Feature {
	return world.Feature{Name: "options", Mix: addOptions, Ops: []world.Operation{{Kind: doOption, Do: setOption}}}
}

// addOptions replaces a tenth of the operations in a quarter of the plans with rooms.
func addOptions(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(250_000) {
		return
	}
	for i := range p.Ops {
		if r.Ppm(100_000) && p.Ops[i].Kind != doCrowd {
			p.Ops[i].Kind = doOption
		}
	}
}

func setOption(c *world.Client, r *plan.Roll, _ plan.Op) {
	switch kind := r.UpTo(8); {
	case kind == 0:
		c.Send(chat.SetChoice{Key: pick(r, "a", "b", "c"), Value: pick(r, "", "1", "2")})
		c.QueryAsync(r, replica.ListChoices{})
	case kind == 1:
		n := drawNotifySettings(c.World, r)
		n.QuietTo = n.QuietFrom
		n.QuietDays = uint8(r.UpTo(128))
		c.Send(chat.SetNotify{Parts: chat.NotifyQuiet, Settings: n})
	case kind == 2:
		c.World.AskServer(r, chat.Set{Name: "edit", Value: pick(r, "always", "always", "day")})
	default:
		setRoomOption(c, r)
	}
}

// setRoomOption sets an option, usually in a room where the user is allowed to.
func setRoomOption(c *world.Client, r *plan.Roll) {
	v := someConversation(c, r, false)
	option := chat.OwnersOnly
	if isAdmin(c) != (r.UpTo(5) == 0) {
		option = chat.AutoJoin
	}
	for _, other := range conversations(c) {
		m := member(c, other)
		owns := m != nil && m.Owner()
		fits := (option == chat.OwnersOnly && owns) || (option == chat.AutoJoin && !other.Private)
		if fits && other.Active(chatmodel.Now) && r.UpTo(4) > 0 {
			v = other
		}
	}
	c.Send(chat.SetRoomOption{Room: whereOrOld(c, r, v), Option: option, On: r.UpTo(4) > 0})
}
