package workload

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// People list and end devices, and get back into accounts with reset links. Administrators read their lists.

const (
	doListAll   plan.OpKind = "list-all"   // devices, accounts, rooms or settings, be it allowed or not
	doEndDevice plan.OpKind = "end-device" // one or all, of one's own account or another; or an operator does
	doResetLink plan.OpKind = "reset-link" // have one made for somebody
	doUseReset  plan.OpKind = "use-reset"  // try a code on somebody's account, and stay for a while
	doOwnerless plan.OpKind = "ownerless"  // as an operator: give a room an owner, or archive it
)

func devicesFeature() world.Feature {
	return world.Feature{
		Name: "devices",
		Mix:  addDevices,
		Marks: []plan.Mark{coverage.DevicesListed, coverage.DeviceEnded, coverage.ResetLinkUsed,
			coverage.ResetLinkRefused},
		Ops: []world.Operation{
			{Kind: doListAll, Do: listAll},
			{Kind: doEndDevice, Do: atTeams(endDevice)},
			{Kind: doResetLink, Do: atTeams(makeResetLink)},
			{Kind: doUseReset, Do: atTeams(useReset)},
			{Kind: doOwnerless, Do: atTeams(manageRoom)},
		},
	}
}

// addDevices replaces a third of the ops, in a tenth of the plans. Most of these get passwords.
func addDevices(p *plan.Plan, r *plan.Roll) {
	if !r.Ppm(100_000) {
		return
	}
	kinds := []plan.OpKind{doListAll, doListAll, doEndDevice, doEndDevice, plan.DoTakeover}
	if p.Password = p.Password || r.UpTo(4) > 0; p.Password {
		kinds = append(kinds, doResetLink, doResetLink, doUseReset, doUseReset, plan.DoAdminister)
	}
	if p.HasRooms() {
		kinds = append(kinds, doOwnerless)
	}
	for i := range p.Ops {
		if r.Ppm(333_000) {
			p.Ops[i].Kind = kinds[r.UpTo(len(kinds))]
		}
	}
}

type action = func(*world.Client, *plan.Roll, plan.Op)

// atTeams asks for level Teams instead, until that is in force.
func atTeams(do action) action {
	return func(c *world.Client, r *plan.Roll, op plan.Op) {
		if c.World.Checks.Ledger.Model.Level() < chat.Teams {
			askUpgrade(c.World, r)
			return
		}
		do(c, r, op)
	}
}

func listAll(c *world.Client, r *plan.Roll, op plan.Op) {
	if len(c.World.Plan.Older) > 0 { // a real client does not send these to an older server
		return
	}
	queries := []replica.Query{replica.ListDevices{}, replica.ListDevices{Name: world.AccountName(op.To)},
		replica.ListDevices{Name: world.AccountName(op.To)},
		replica.ListAccounts{}, replica.ListAllRooms{}, replica.ListSettings{}}
	c.ReadUnjudged(queries[r.UpTo(len(queries))], func(*replica.Reply) {})
}

func endDevice(c *world.Client, r *plan.Roll, op plan.Op) {
	own, _ := c.Device()
	cmd := chat.EndDevices{Name: world.AccountName(op.To), All: r.UpTo(3) == 0}
	if a := c.World.Checks.Ledger.Model.Named(cmd.Name, chatmodel.Now); a != nil && len(a.Devices) > 0 {
		cmd.Device = a.Devices[r.UpTo(len(a.Devices))].ID
	}
	// The judge has no model of E_NOT_ADMIN and E_YOURSELF, so these stay rare.
	switch rare := r.UpTo(10) == 0; {
	case r.UpTo(3) == 0, cmd.Device == chat.DeviceID(own) && !cmd.All && !rare:
		c.World.AskServer(r, cmd)
	case isAdmin(c) || rare:
		c.Send(cmd)
	default:
		cmd.Name = "" // so the device is often somebody else's
		c.Send(cmd)
	}
}

// drawCode gives one of two codes, so that a link is often replaced by one with the same code, or with another.
func drawCode(r *plan.Roll) chat.InviteHash { return chat.InviteHash{byte(1 + min(1, r.UpTo(4)))} }

func makeResetLink(c *world.Client, r *plan.Roll, op plan.Op) {
	cmd := chat.CreateReset{Name: world.AccountName(op.To), Hash: drawCode(r),
		LifeNs: int64(r.Between(10*time.Millisecond, 10*time.Second))}
	if isAdmin(c) && op.To != c.Account {
		c.Send(cmd)
	} else {
		c.World.AskServer(r, cmd)
	}
}

// useReset tries a link that core takes for good, if there is one. The judge has no model of the refusal, so other
// tries stay rare.
func useReset(c *world.Client, r *plan.Roll, op plan.Op) {
	if c.Account != c.Number {
		return
	}
	k := c.World.Checks
	code := drawCode(r)
	for i := range c.World.Plan.Clients {
		if k.Ledger.Chat.HasReset(world.AccountName(i), code, int64(k.Log[len(k.Log)-1].Time)) {
			c.UseReset(i, code)
			return
		}
	}
	if r.UpTo(5) == 0 {
		c.UseReset(op.To, code)
	}
}

func manageRoom(c *world.Client, r *plan.Roll, op plan.Op) {
	if all := conversations(c); len(all) > 0 {
		cmd := chat.ManageRoom{Room: all[r.UpTo(len(all))].ID}
		if r.UpTo(4) > 0 {
			cmd.Owner = world.AccountName(op.To)
		}
		c.World.AskServer(r, cmd)
	}
}
