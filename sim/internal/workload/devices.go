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

// Operations that list and sign out devices, recover accounts with reset links, and read administrators' lists.

const (
	doListAll   plan.OpKind = "list-all"   // list devices, accounts, rooms or settings, with or without permission
	doEndDevice plan.OpKind = "end-device" // sign out one or all devices of any account, as a user or an operator
	doResetLink plan.OpKind = "reset-link" // create a password reset link for a user
	doUseReset  plan.OpKind = "use-reset"  // try a reset code on an account, and use that account for a while
	doOwnerless plan.OpKind = "ownerless"  // as an operator, assign an owner to a room or archive it
)

func devicesFeature() world.Feature {
	return world.Feature{
		Name: "devices",
		Mix:  addDevices,
		Marks: []plan.Mark{coverage.DevicesListed, coverage.DeviceEnded, coverage.ResetLinkUsed,
			coverage.ResetLinkRefused},
		Ops: []world.Operation{
			{Kind: doListAll, Do: listAll},
			{Kind: doEndDevice, Do: endDevice},
			{Kind: doResetLink, Do: makeResetLink},
			{Kind: doUseReset, Do: useReset},
			{Kind: doOwnerless, Do: manageRoom},
		},
	}
}

// addDevices replaces a third of the operations in a tenth of the plans. Most of those plans get passwords.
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

func listAll(c *world.Client, r *plan.Roll, op plan.Op) {
	queries := []replica.Query{replica.ListDevices{}, replica.ListDevices{Name: world.AccountName(op.To)},
		replica.ListDevices{Name: world.AccountName(op.To)},
		replica.ListAccounts{}, replica.ListAllRooms{}, replica.ListSettings{}}
	c.ReadUnmodeled(queries[r.UpTo(len(queries))], func(*replica.Reply) {})
}

func endDevice(c *world.Client, r *plan.Roll, op plan.Op) {
	own, _ := c.Device()
	cmd := chat.EndDevices{Name: world.AccountName(op.To), All: r.UpTo(3) == 0}
	if a := c.World.Checks.Ledger.Model.Named(cmd.Name, chatmodel.Now); a != nil && len(a.Devices) > 0 {
		cmd.Device = a.Devices[r.UpTo(len(a.Devices))].ID
	}
	// Keep E_NOT_ADMIN and E_YOURSELF rare, because the linearizability checker doesn't model them.
	switch rare := r.UpTo(10) == 0; {
	case r.UpTo(3) == 0, cmd.Device == chat.DeviceID(own) && !cmd.All && !rare:
		c.World.AskServer(r, cmd)
	case isAdmin(c) || rare:
		c.Send(cmd)
	default:
		cmd.Name = "" // the caller's own account, so the device often belongs to another
		c.Send(cmd)
	}
}

// drawCode returns one of two reset codes, so that a link is often replaced by one with the same code or a different
// one.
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

// useReset uses a valid reset link if there is one. Invalid attempts are rare, because the linearizability checker
// doesn't model the rejection.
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
