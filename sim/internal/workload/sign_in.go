package workload

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/fault"
	"parley/sim/internal/scenario"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doChangeAuth links an account to SSO or enables 2FA, after which each sign-in needs a proof. Package world supplies
// the proofs.

const doChangeAuth plan.OpKind = "secure" // it may also sign in on a new device

func signInFeature() world.Feature {
	return world.Feature{
		Name: "sign-in",
		Mix:  addSignIns,
		Ops: []world.Operation{{Kind: doChangeAuth, Do: changeAuthMethods},
			{Kind: service.DoSignInFuzz, Do: func(*client.Client, *plan.Roll, plan.Op) {}}},
		Epilogue: &world.Epilogue{Due: func(w *world.World) bool {
			return countOps(w, service.DoSignInFuzz) > 0 && len(scenario.JobsDue(w)) == 0
		},
			Run: func(w *world.World) { scenario.RunSignIns(w, commandsPerFuzzOp*countOps(w, service.DoSignInFuzz)) }},
	}
}

// addSignIns replaces a third of the operations in about a ninth of the plans, and replaces their jobs epilogue with
// the sign-in epilogue.
func addSignIns(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(9) != 0 {
		return
	}
	p.Newest = true
	p.Password = true
	p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == scenario.JobInterference })
	for i := range p.Ops {
		if r.UpTo(3) == 0 && !isRareOp(p.Ops[i]) {
			p.Ops[i].Kind = doChangeAuth
		}
	}
	for i := uint64(0); i == 0 || (i < 3 && p.Profile != plan.Lite); i++ {
		p.Ops = append(p.Ops, plan.Op{ID: 1<<29 + 1<<20 + i, Kind: service.DoSignInFuzz})
	}
	fault.AddSignInFaults(p, r)
}

func changeAuthMethods(c *client.Client, r *plan.Roll, op plan.Op) {
	pool := c.Pool
	m := chatModel(c)
	a := clientAccount(c)
	signInAgain := func() { c.SwitchAccount(c.Account, false, true) }
	switch kind := r.UpTo(12); {
	case m.Provider().Issuer == "": // configure no admission rules, so that a sign-in never creates an account
		pool.AskServer(r, chat.SetProvider{Provider: chat.Provider{Issuer: "https://id.example", ClientID: "clients",
			RefreshSec: int64(1 + r.UpTo(3)), Epoch: 1}})
	case a == nil || a.IsIntegration():
	case m.AuthMethods(a)[0] == chat.ByPassword && kind < 10, kind == 0:
		sendAfterReauth(c, pick[chat.Command](r, chat.AddFactor{}, chat.LinkProvider{}), signInAgain)
	case kind == 1 && isAdmin(c) && op.To != c.Account:
		sendAfterReauth(c, pick[chat.Command](r, chat.Unlink{Name: client.AccountName(op.To)},
			chat.ResetFactors{Name: client.AccountName(op.To)}), func() {})
	case kind == 1:
		pool.AskServer(r, pick[chat.Command](r, chat.Unlink{Name: a.Name}, chat.ResetFactors{Name: a.Name}))
	case kind < 4 && m.Subject(a) != "":
		pool.SSO.Provider().Remove(pool.SSO.PersonOf(a))
	case kind == 2:
		sendAfterReauth(c, chat.RemoveFactor{ID: a.Factors().App.ID}, func() {})
	case kind == 4:
		pool.AskServer(r, chat.CreateRescue{Name: a.Name, Hash: chatmodel.HashOf(r.Next() | 1), LifeNs: int64(time.Hour)})
	case kind >= 9:
		sendAfterReauth(c, pick[chat.Command](r, chat.ApproveDevice{Code: chat.ApprovalCodeOf(c.NextToken())},
			chat.CreateSinglePassword{Hash: chatmodel.HashOf(r.Next() | 1)}), signInAgain)
	default:
		c.QueryAsync(r, replica.ListFactors{})
		signInAgain()
	}
}

// sendAfterReauth reauthenticates, sends a command that requires that, and calls then if the command succeeds.
func sendAfterReauth(c *client.Client, cmd chat.Command, then func()) {
	onSuccess := func(do func()) func(*replica.Reply, string) {
		return func(reply *replica.Reply, code string) {
			if code == "" && c.IsIdle() {
				do()
			}
			c.Answered(reply, code)
		}
	}
	c.Submit(chat.Prove{}, false, onSuccess(func() { c.Submit(cmd, false, onSuccess(then)) }))
}
