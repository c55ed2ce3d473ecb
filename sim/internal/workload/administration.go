package workload

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Operations that race operators against each other or against a user, and that sign a client in with an invite or a
// reset link. moves.go generates the other administrative commands.
const (
	doResetLink plan.OpKind = "reset-link" // create a password reset link for a user
	doUseReset  plan.OpKind = "use-reset"  // try a reset code on an account, and use that account for a while
)

func administrationFeature() world.Feature {
	return world.Feature{
		Name:  "administration",
		Mix:   addAdministration,
		Marks: []plan.Mark{coverage.ResetLinkUsed, coverage.ResetLinkRefused},
		Ops: []world.Operation{
			{Kind: plan.DoOperate, Do: sendOperatorCommands},
			{Kind: plan.DoAdminister, Do: inviteFromStolenAccount},
			{Kind: plan.DoJoin, Do: joinAsGuest},
			{Kind: doResetLink, Do: makeResetLink},
			{Kind: doUseReset, Do: useResetLink},
		},
	}
}

// addAdministration replaces a fifth of the operations in a fifth of the plans. Half of those plans get passwords and
// reset links.
func addAdministration(p *plan.Plan, r *plan.Roll) {
	if !r.Ppm(200_000) {
		return
	}
	kinds := []plan.OpKind{plan.DoOperate, plan.DoAdminister, plan.DoAdminister, plan.DoJoin, plan.DoSearch}
	if r.UpTo(2) == 0 {
		p.Password = true
		kinds = append(kinds, doResetLink, doResetLink, doUseReset, doUseReset)
	}
	for i := range p.Ops {
		if r.Ppm(200_000) {
			p.Ops[i].Kind = pick(r, kinds...)
		}
	}
}

// sendOperatorCommands sends one or two concurrent operator commands. It sometimes requests the newest feature level
// first.
func sendOperatorCommands(c *client.Client, r *plan.Roll, op plan.Op) {
	if r.UpTo(2) == 0 {
		requestUpgrade(c.Pool, r)
	}
	for range 1 + r.UpTo(2) {
		if r.UpTo(2) == 0 {
			c.Pool.AskServer(r, inviteOrRevoke(c.Pool, r))
		} else {
			c.Pool.AskServer(r, chat.SetRole{Name: client.AccountName(op.To), Admin: r.UpTo(3) > 0})
		}
	}
}

// requestUpgrade simulates parleyd upgrade on a random server.
func requestUpgrade(pool *client.Pool, r *plan.Roll) {
	pool.Servers[r.UpTo(len(pool.Servers))].RequestLevel(r, pool.Upgrades.WantedLevel())
}

func drawInvite(pool *client.Pool, r *plan.Roll) chat.CreateInvite {
	cmd := chat.CreateInvite{Uses: uint64(1 + r.UpTo(3)), LifeNs: int64(r.Between(time.Millisecond, 10*time.Second)),
		Admin: r.UpTo(3) == 0}
	cmd.Hash = chatmodel.HashOf(pool.Identifier(r.Next() | 1))
	return cmd
}

// inviteOrRevoke usually returns a command that creates an invite. Otherwise it revokes a recent invite, or one that
// never existed.
func inviteOrRevoke(pool *client.Pool, r *plan.Roll) chat.Command {
	if r.UpTo(3) > 0 {
		return drawInvite(pool, r)
	}
	if hash, made := pool.Checks.Ledger.Model.RecentInvite(r.UpTo); made {
		return chat.RevokeInvite{Hash: hash}
	}
	return chat.RevokeInvite{Hash: drawInvite(pool, r).Hash}
}

func isAdmin(c *client.Client) bool {
	id, _ := c.Device()
	return c.Cluster.Checks.Ledger.Chat.Whoami(chat.DeviceID(id)).Admin
}

// inviteFromStolenAccount simulates an attacker who creates a long-lived invite while an operator creates a shorter
// one. The operator then revokes the attacker's invite or resets the account's password.
func inviteFromStolenAccount(c *client.Client, r *plan.Roll, op plan.Op) {
	if maybeRequestAdmin(c, r) {
		return
	}
	stolen := drawInvite(c.Pool, r)
	stolen.LifeNs = int64(time.Minute)
	remedies := []chat.Command{chat.RevokeInvite{Hash: stolen.Hash},
		chat.SetPassword{Name: client.AccountName(c.Account), Hash: fmt.Sprint(check.OperatorSalt, op.ID)}}
	requestUpgrade(c.Pool, r)
	c.Pool.AskServer(r, drawInvite(c.Pool, r))
	c.Submit(stolen, false, func(reply *replica.Reply, code string) {
		later := c.Roll("thief", uint64(op.ID))
		c.Pool.AskServer(later, remedies[later.UpTo(len(remedies))])
		c.Answered(reply, code)
	})
}

// joinAsGuest signs up a temporary guest account. If no invite exists yet, it sometimes tries an invalid code.
func joinAsGuest(c *client.Client, r *plan.Roll, _ plan.Op) {
	switch hash, made := c.Cluster.Checks.Ledger.Model.RecentInvite(r.UpTo); {
	case c.Account != c.Number:
		return
	case made:
		c.Invite = hash
	case r.UpTo(4) == 0:
		c.Invite = drawInvite(c.Pool, r).Hash
	default:
		return
	}
	c.SwitchAccount(client.FirstGuest+r.UpTo(client.Guests), true, true)
}

// drawResetCode returns one of two reset codes, so that a link is often replaced by one with the same code or a
// different one.
func drawResetCode(r *plan.Roll) chat.InviteHash { return chat.InviteHash{byte(1 + min(1, r.UpTo(4)))} }

func makeResetLink(c *client.Client, r *plan.Roll, op plan.Op) {
	cmd := chat.CreateReset{Name: client.AccountName(op.To), Hash: drawResetCode(r),
		LifeNs: int64(r.Between(10*time.Millisecond, 10*time.Second))}
	if isAdmin(c) && op.To != c.Account {
		c.Send(cmd)
	} else {
		c.Pool.AskServer(r, cmd)
	}
}

// useResetLink uses a valid reset link if there is one. Otherwise it may try an invalid one.
func useResetLink(c *client.Client, r *plan.Roll, op plan.Op) {
	if c.Account != c.Number {
		return
	}
	k := c.Cluster.Checks
	code := drawResetCode(r)
	for i := range c.Cluster.Plan.Clients {
		if k.Ledger.Chat.Auth().HasReset(client.AccountName(i), code, int64(k.Log[len(k.Log)-1].Time)) {
			c.UseReset(i, code)
			return
		}
	}
	if r.UpTo(2) == 0 {
		c.UseReset(op.To, code)
	}
}
