package workload

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/scenario"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// emailFeature makes clients manage their email addresses and request links. It applies to runs with notifications,
// whose workload already sends, reads, mutes and deletes the relevant messages. Package world simulates the relay.

func emailFeature() world.Feature {
	return world.Feature{Name: "email", Mix: addEmail, Ops: []world.Operation{{Kind: plan.DoEmail, Do: useEmail}}}
}

// emailEpilogueFeature tests email at the end of a run. It is a separate feature because it must run before jobsFeature
// replaces the cluster.
func emailEpilogueFeature() world.Feature {
	return world.Feature{Name: "email drill", Epilogue: scenario.EmailEpilogue()}
}

// addEmail replaces a quarter of the operations in a third of the plans with notifications, and adds faults between a
// delivery attempt and the commit of its result.
func addEmail(p *plan.Plan, r *plan.Roll) {
	if !p.HasNotifications() || r.UpTo(3) != 0 {
		return
	}
	for i := range p.Ops {
		if op := &p.Ops[i]; r.UpTo(4) == 0 && !isRareOp(*op) && op.Kind != service.DoSignInFuzz {
			op.Kind = plan.DoEmail
		}
	}
	for i, mark := range []plan.Mark{check.EmailSent, check.EmailAccepted} {
		p.Faults = append(p.Faults, plan.Fault{
			ID: uint64(1<<21 + i), Kind: pick(r, plan.CrashWhen, plan.IsolateWhen, plan.PauseWhen), On: plan.ThatOne,
			When: mark, Nth: r.LogUpTo(8), For: plan.Span(r.Between(100*time.Millisecond, 1500*time.Millisecond)),
		})
	}
}

func useEmail(c *client.Client, r *plan.Roll, op plan.Op) {
	pool := c.Pool
	a := clientAccount(c)
	if a == nil {
		return
	}
	if !chatModel(c).MailRelay(chatmodel.Now).IsOn() {
		pool.AskServer(r, pool.Mail.SetMailRelay())
	}
	e := a.Email(chatmodel.Now)
	link := chatfuzz.MailLink(r.Next() | 1)
	confirm, reset := a.EmailedCodes()
	invite := chat.MailInvite{Address: "new@example.org", LifeNs: int64(time.Hour), Link: link}
	invited := chatModel(c).RecentInvitation(r.UpTo)
	switch kind := r.UpTo(16); {
	case e.Pending != "":
		c.Send(chat.ConfirmEmail{Hash: confirm})
	case e.Address == "" || kind == 0:
		address := pick(r, "unknown", "home", "work", "shared", "other") + "@example.org"
		sendAfterReauth(c, chat.SetEmail{Address: address, Link: link}, func() {})
	case e.Off || kind == 1:
		c.Send(chat.SetEmailNotify{On: e.Off})
	case kind == 2:
		c.Send(chat.RemoveEmail{})
	case kind == 3:
		pool.AskServer(r, chat.StopMail{Account: a.UID, Version: e.Version})
	case kind == 4 && invited.To != "" && isAdmin(c):
		c.Send(chat.ResendInvite{Hash: invited.Link.Hash, Address: invited.To, Link: link})
	case a.HasEmailOffer():
		c.Send(chat.AnswerEmailOffer{Accept: kind%2 == 0})
	case kind < 6 && isAdmin(c):
		c.Send(invite)
	case kind < 6:
		pool.AskServer(r, invite)
	case kind < 9 && c.Account == c.Number && pool.Checks.Ledger.Chat.Auth().HasReset(a.Name, reset, 0):
		c.UseReset(c.Account, reset)
	case kind < 9:
		pool.AskServer(r, chat.RequestReset{Account: a.UID, Address: e.Address, Link: link})
	default:
		c.Send(chat.Send{To: client.AccountName(op.To), Body: fmt.Sprintf("m%d.%d.0", c.Number, op.ID)})
		c.QueryAsync(r, replica.ShowEmail{})
		c.QueryAsync(r, replica.ListMailFailures{})
	}
}
