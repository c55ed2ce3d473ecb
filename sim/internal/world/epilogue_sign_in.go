package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/proofs"
)

// signInCluster implements chatfuzz.SignInCluster.
type signInCluster struct{ *fuzzCluster }

// RunSignIns makes simulated users send the given number of commands that exercise authentication.
func (w *World) RunSignIns(commands int) {
	w.withCrowd("a crowd tries all ways to sign in", func() {
		chatfuzz.RunSignIns(signInCluster{w.crowd}, w.model(), w.crowd.r.UpTo, commands,
			chatfuzz.SignInOptions{AllRules: w.Plan.AllRules, UpgradesLate: w.fuzzBeginsAtOldLevel(),
				UnevenOutage: w.Plan.Expects(providerUneven)})
	})
}

func (c signInCluster) Provider() *proofs.Provider { return c.w.Provider() }

func (c signInCluster) Token(id chat.DeviceID) chat.Token { return chat.Token(c.token(id)) }

func (c signInCluster) Position() (epoch, index uint64) {
	return c.w.epoch, uint64(len(c.w.Checks.Log))
}

func (c signInCluster) Term() uint64 { return uint64(c.w.Checks.Log[len(c.w.Checks.Log)-1].Term) }

func (c signInCluster) RefuseAllTokens(d time.Duration, with chat.TokenFailure) {
	c.w.rejectAllTokens(d, with)
}

func (c signInCluster) Await(most time.Duration, done func() bool) { c.w.runUntil(most, done) }

func (c signInCluster) CutOffProvider(d time.Duration, loses bool) { c.w.cutOffProvider(d, loses) }

func (c signInCluster) SettleSignIns() { c.w.settleSignIns() }

func (c signInCluster) Interrupt(orders []chatfuzz.Request, meanwhile func()) {
	w := c.w
	lead := c.leader()
	if lead == nil {
		return
	}
	checked := w.signIns.checked
	calls, typed := c.sendOrders(lead, orders)
	stage := c.r.UpTo(3)
	last := lead.Status.Raft.Last.Index
	w.runUntil(time.Second, func() bool {
		return w.signIns.checked > checked ||
			(len(calls) > 0 && (lead.Status.Raft.Last.Index > last || len(w.Checks.Calls[lead.ID]) == 0))
	})
	if meanwhile != nil {
		meanwhile()
	} else {
		w.runUntil(50*time.Millisecond, func() bool {
			return []bool{true, lead.Status.Raft.Saved > last, len(w.Checks.Log) > int(last)}[stage]
		})
		c.restartOrSwap(lead)
	}
	if lead = c.leader(); lead == nil || len(calls) == 0 {
		return
	}
	calls = slices.Clone(calls)
	for i := range calls {
		w.calls++
		calls[i].ID = w.calls
		lead.passwords[call{crowdConn, w.calls}] = typed[i]
	}
	lead.take(replica.Calls{List: calls})
	c.await(lead)
}

func (c signInCluster) Send(orders ...chatfuzz.Request) {
	if lead := c.leader(); lead != nil {
		c.sendOrders(lead, orders)
	}
}
