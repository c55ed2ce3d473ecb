package workload

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

func administrationFeature() world.Feature {
	return world.Feature{
		Name: "administration",
		Mix:  addAdministration,
		Ops: []world.Operation{
			{Kind: plan.DoOperate, Do: operate},
			{Kind: plan.DoAdminister, Do: administer},
			{Kind: plan.DoJoin, Do: joinAsGuest},
		},
	}
}

// addAdministration replaces a fifth of the operations in a fifth of the plans. Half of those plans also change
// settings.
func addAdministration(p *plan.Plan, r *plan.Roll) {
	if !r.Ppm(200_000) {
		return
	}
	kinds := []plan.OpKind{plan.DoOperate, plan.DoAdminister, plan.DoAdminister, plan.DoAdminister, plan.DoJoin}
	if r.UpTo(2) == 0 {
		kinds = []plan.OpKind{plan.DoOperate, plan.DoAdminister, plan.DoJoin, plan.DoSet, plan.DoSet, plan.DoSet,
			plan.DoSet, plan.DoManage, plan.DoManage, plan.DoSearch, plan.DoSearch}
	}
	for i := range p.Ops {
		if r.Ppm(200_000) {
			p.Ops[i].Kind = kinds[r.UpTo(len(kinds))]
		}
	}
}

// operate sends one or two concurrent operator commands. It sometimes requests the newest feature level first.
func operate(c *world.Client, r *plan.Roll, op plan.Op) {
	if r.UpTo(2) == 0 {
		requestUpgrade(c.World, r)
	}
	for range 1 + r.UpTo(2) {
		if r.UpTo(2) == 0 {
			c.World.AskServer(r, inviteOrRevoke(c.World, r))
		} else {
			c.World.AskServer(r, chat.SetRole{Name: world.AccountName(op.To), Admin: r.UpTo(3) > 0})
		}
	}
}

// requestUpgrade simulates parleyd upgrade on a random server.
func requestUpgrade(w *world.World, r *plan.Roll) {
	w.Servers[r.UpTo(len(w.Servers))].RequestLevel(r, w.WantedLevel())
}

func drawInvite(w *world.World, r *plan.Roll) chat.CreateInvite {
	cmd := chat.CreateInvite{Uses: uint64(1 + r.UpTo(3)), LifeNs: int64(r.Between(time.Millisecond, 10*time.Second)),
		Admin: r.UpTo(3) == 0}
	cmd.Hash = chatmodel.HashOf(w.Identifier(r.Next() | 1))
	return cmd
}

// inviteOrRevoke usually returns a command that creates an invite. Otherwise it revokes a recent invite, or one that
// never existed.
func inviteOrRevoke(w *world.World, r *plan.Roll) chat.Command {
	if r.UpTo(3) > 0 {
		return drawInvite(w, r)
	}
	if hash, made := w.Checks.Ledger.Model.RecentInvite(r.UpTo); made {
		return chat.RevokeInvite{Hash: hash}
	}
	return chat.RevokeInvite{Hash: drawInvite(w, r).Hash}
}

func isAdmin(c *world.Client) bool {
	id, _ := c.Device()
	return c.World.Checks.Ledger.Chat.Whoami(chat.DeviceID(id)).Admin
}

func administer(c *world.Client, r *plan.Roll, op plan.Op) {
	// Keep E_NOT_ADMIN and E_YOURSELF rare, because the linearizability checker doesn't model them.
	if !isAdmin(c) && r.UpTo(10) > 0 {
		c.World.AskServer(r, chat.SetRole{Name: world.AccountName(c.Account), Admin: true})
		return
	}
	if r.UpTo(4) == 0 {
		inviteFromStolenAccount(c, r, op)
		return
	}
	if (op.To == c.Account && r.UpTo(10) > 0) || r.UpTo(3) == 0 {
		c.Send(inviteOrRevoke(c.World, r))
		return
	}
	other := world.AccountName(op.To)
	if open := c.World.Checks.Ledger.Chat.Invites(0); len(open) > 0 && open[0].By != "" &&
		open[0].By != world.AccountName(c.Account) {
		other = open[0].By // target an invite's creator, so that invites are revoked with its rights or password
	}
	switch r.UpTo(4) {
	case 0:
		c.Send(chat.SetRole{Name: other, Admin: r.UpTo(2) == 0})
	case 1:
		c.Send(chat.ResetPassword{Name: other})
	case 2:
		c.Send(chat.Suspend{Name: other})
	default:
		c.Send(chat.Resume{Name: other})
	}
}

// inviteFromStolenAccount simulates an attacker who creates a long-lived invite while an operator creates a shorter
// one. The operator then revokes the attacker's invite or resets the account's password.
func inviteFromStolenAccount(c *world.Client, r *plan.Roll, op plan.Op) {
	stolen := drawInvite(c.World, r)
	stolen.LifeNs = int64(time.Minute)
	remedies := []chat.Command{chat.RevokeInvite{Hash: stolen.Hash},
		chat.SetPassword{Name: world.AccountName(c.Account), Hash: fmt.Sprint(check.OperatorSalt, op.ID)}}
	requestUpgrade(c.World, r)
	c.World.AskServer(r, drawInvite(c.World, r))
	c.Submit(stolen, false, func(reply *replica.Reply, code string) {
		later := c.Roll("thief", uint64(op.ID))
		c.World.AskServer(later, remedies[later.UpTo(len(remedies))])
		c.Answered(reply, code)
	})
}

// joinAsGuest signs up a temporary guest account. If no invite exists yet, it sometimes tries an invalid code.
func joinAsGuest(c *world.Client, r *plan.Roll, _ plan.Op) {
	switch hash, made := c.World.Checks.Ledger.Model.RecentInvite(r.UpTo); {
	case c.Account != c.Number:
		return
	case made:
		c.Invite = hash
	case r.UpTo(4) == 0:
		c.Invite = drawInvite(c.World, r).Hash
	default:
		return
	}
	c.SwitchAccount(world.FirstGuest+r.UpTo(world.Guests), true, true)
}
