package scenario

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/cluster"
	"parley/sim/internal/proofs"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
)

// signInCluster implements chatfuzz.SignInCluster.
type signInCluster struct{ *fuzzCluster }

// RunSignIns makes simulated users send the given number of commands that exercise authentication.
func RunSignIns(w *world.World, commands int) {
	withFuzzer(w, "a crowd tries all ways to sign in", func(fuzzer *fuzzCluster) {
		chatfuzz.RunSignIns(signInCluster{fuzzer}, w.Model(), fuzzer.r.UpTo, commands,
			chatfuzz.SignInOptions{AllRules: w.Plan.AllRules, UpgradesLate: w.Upgrades.FuzzBeginsAtOldLevel(),
				UnevenOutage: w.Plan.IsSetUpFor(service.PartialProviderOutage)})
	})
}

func (c signInCluster) Provider() *proofs.Provider { return c.w.SSO.Provider() }

func (c signInCluster) Token(id chat.DeviceID) chat.Token { return chat.Token(c.token(id)) }

func (c signInCluster) Position() (epoch, index uint64) {
	return c.w.Epoch(), uint64(len(c.w.Checks.Log))
}

func (c signInCluster) Term() uint64 { return uint64(c.w.Checks.Log[len(c.w.Checks.Log)-1].Term) }

func (c signInCluster) RefuseAllTokens(d time.Duration, with chat.TokenFailure) {
	c.w.SSO.RejectAllTokens(d, with)
}

func (c signInCluster) Await(most time.Duration, done func() bool) { c.w.RunUntil(most, done) }

func (c signInCluster) CutOffProvider(d time.Duration, loses bool) { c.w.SSO.CutOffProvider(d, loses) }

func (c signInCluster) SettleSignIns() { c.w.SSO.AwaitSignOuts() }

func (c signInCluster) Interrupt(requests []chatfuzz.Request, meanwhile func()) {
	w := c.w
	lead := c.leader()
	if lead == nil {
		return
	}
	checked := w.SSO.ProofsChecked()
	calls, passwords := c.sendRequests(lead, requests)
	stage := c.r.UpTo(3)
	last := lead.Status.Raft.Last.Index
	w.RunUntil(time.Second, func() bool {
		return w.SSO.ProofsChecked() > checked ||
			(len(calls) > 0 && (lead.Status.Raft.Last.Index > last || len(w.Checks.Calls[lead.ID]) == 0))
	})
	if meanwhile != nil {
		meanwhile()
	} else {
		w.RunUntil(50*time.Millisecond, func() bool {
			return []bool{true, lead.Status.Raft.Saved > last, len(w.Checks.Log) > int(last)}[stage]
		})
		c.restartOrSwap(lead)
	}
	if lead = c.leader(); lead == nil || len(calls) == 0 {
		return
	}
	calls = slices.Clone(calls)
	for i := range calls {
		w.AdvanceCallID()
		calls[i].ID = w.LastCallID()
		lead.SetPasswords(cluster.ClientlessConn, w.LastCallID(), passwords[i])
	}
	lead.Take(replica.Calls{List: calls})
	c.awaitRound(lead)
}

func (c signInCluster) Send(requests ...chatfuzz.Request) {
	if lead := c.leader(); lead != nil {
		c.sendRequests(lead, requests)
	}
}
