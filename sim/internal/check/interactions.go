package check

import (
	"time"

	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/internal/view"
)

// The "interactions" checker verifies the guarantee for clicks and slash commands (G26). Package chatmodel checks the
// rules that depend only on the log: a double click counts once, only one claim succeeds, no claim is late, and an
// expired interaction leads to a truthful notice. This file checks that a healthy leader does expire it. The "later"
// checker then limits how long the notice may wait.

const ofInteractions = "interactions"

// ExpiryTimeout is how long a healthy leader may take to propose the expiry of an interaction. It allows for one retry.
const ExpiryTimeout = 2 * time.Second

func interactionsChecker() Checker {
	return Checker{
		Name:   ofInteractions,
		Demand: "a click, slash command or submission reaches its bot at most once and never late, and its user is told if the bot does not answer",
		Marks:  coverage.InteractionMarks(),
		Begin: func(k *Checks) Hooks {
			c := &interactionExpiryCheck{k: k}
			return Hooks{Replying: func(view.Step) { c.check() }}
		},
	}
}

// interactionExpiryCheck records since when the oldest interaction has been overdue under a healthy leader.
type interactionExpiryCheck struct {
	k         *Checks
	checkedAt time.Duration
	overdue   *chatmodel.Interaction
	since     time.Duration
}

func (c *interactionExpiryCheck) check() {
	k := c.k
	now := k.w.Now()
	last := c.checkedAt
	if now < last+latencyCheckInterval {
		return
	}
	c.checkedAt = now
	if in := c.overdueUnderHealthyLeader(last); in == nil || in != c.overdue {
		c.overdue = in
		c.since = now
		return
	}
	if limit := ExpiryTimeout + k.responseLatencyLimit(&OpenCall{}); now-c.since > limit {
		k.fail(ofInteractions,
			"n%d has not expired an interaction, so its user is not told\nit has since led a healthy majority for %v, and the limit is %v\nthe interaction is entry %d",
			k.w.Leader().ID, (now - c.since).Round(time.Millisecond), limit, c.overdue.ID())
	}
}

func (c *interactionExpiryCheck) overdueUnderHealthyLeader(since time.Duration) *chatmodel.Interaction {
	k := c.k
	list := k.Ledger.Model.Interactions()
	if len(list) == 0 {
		return nil
	}
	k.Looked(ofInteractions)
	lead, healthy := k.healthyServers(since)
	isDue := k.Ledger.Model.Time()-list[0].Time >= int64(chatmodel.InteractionNoticeDelay)
	if !isDue || lead == nil || !healthy[lead.ID] || k.WritesStopped(lead.ID) {
		return nil
	}
	return list[0]
}
