package world

import (
	"encoding/binary"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file simulates webhook senders and bots. A sender that gets no final response, or times out, retries on another
// server.

const (
	postMoved  plan.Mark = "post acknowledged after it has moved to another server"
	postDouble plan.Mark = "post sent again with its key"
)

// PostMarks returns the coverage points for webhook senders and bots.
func PostMarks() []plan.Mark { return []plan.Mark{postMoved, postDouble} }

// AddPostFaults adds faults that crash or isolate the leader just after a post commits, before all servers know that.
func AddPostFaults(p *plan.Plan, r *plan.Roll) {
	addLeaderFaultsAt(p, r, coverage.HookPosted, coverage.HookPosted, coverage.BotPosted, coverage.BotCommanded)
}

// AddInteractionFaults makes the leader fail just as a click, a slash command or a claim is committed.
func AddInteractionFaults(p *plan.Plan, r *plan.Roll) {
	addLeaderFaultsAt(p, r, coverage.ButtonClicked, coverage.ButtonClicked, coverage.SlashCommandRun,
		coverage.InteractionClaimed)
}

// addLeaderFaultsAt adds faults that crash or isolate the leader at the given coverage points. Reaching those takes
// many consecutive commits, so half of the plans lose most of their other faults.
func addLeaderFaultsAt(p *plan.Plan, r *plan.Roll, marks ...plan.Mark) {
	if r.UpTo(2) == 0 {
		dropMostFaults(p, r)
	}
	for _, m := range marks {
		if r.UpTo(3) > 0 {
			p.Faults = append(p.Faults,
				plan.Fault{Kind: []plan.FaultKind{plan.CrashWhen, plan.CrashWhen, plan.IsolateWhen}[r.UpTo(3)],
					On:  plan.TheLeader,
					For: plan.Span(r.Between(20*time.Millisecond, time.Second)), When: m, Nth: r.LogUpTo(12)})
		}
	}
	for i := range p.Faults {
		p.Faults[i].ID = uint64(i + 1)
	}
}

// newDevicelessTransfer returns a transfer whose calls carry no device.
func (c *Client) newDevicelessTransfer(r *plan.Roll) *transfer {
	t := c.newTransfer(r)
	t.call = replica.Call{Origin: string(c.Name)}
	t.end = func(*chat.File) {}
	return t
}

// Post sends a post without waiting for it. If hasKey is false, each server generates its own idempotency key, so every
// attempt is a separate post.
func (c *Client) Post(r *plan.Roll, q replica.Post, hasKey bool) {
	binary.BigEndian.PutUint64(q.Key[:], c.World.Identifier(r.Next()))
	if q.Command != nil {
		q.Key[4] ^= 0x5a // the Web API shares no key with webhooks
	}
	if hasKey {
		c.World.posts = append(c.World.posts, q)
	}
	c.post(r, q, hasKey)
}

// PostWithKey sends a webhook or bot post that already has its idempotency key, without waiting for the response.
func (c *Client) PostWithKey(r *plan.Roll, q replica.Post) { c.post(r, q, true) }

// PostAgain resends a post that has a key, preferring recent ones that may still be in flight. It reports whether there
// was one.
func (c *Client) PostAgain(r *plan.Roll) bool {
	posts := c.World.posts
	if len(posts) > 0 {
		c.World.Mark(postDouble, c.Name)
		c.post(r, posts[len(posts)-r.LogUpTo(len(posts))], true)
	}
	return len(posts) > 0
}

func (c *Client) post(r *plan.Roll, q replica.Post, hasKey bool) {
	t := c.newDevicelessTransfer(r)
	t.begin = func() {
		attempt := q
		if !hasKey && t.tries > 1 {
			binary.BigEndian.PutUint64(attempt.Key[:], t.r.Next())
			attempt.Body = fmt.Sprintf("%d%s", t.tries, q.Body[min(1, len(q.Body)):])
		}
		t.ask(attempt, func(*replica.Reply) { c.World.MarkIf(t.tries > 1, postMoved, t.s.Name) })
	}
	t.tryAnotherServer()
}

// AskByToken sends a query with a bot token to a random server, and doesn't wait for the response. The read is stale,
// as in the Web API.
func (c *Client) AskByToken(r *plan.Roll, hash chat.InviteHash, q replica.Query) {
	c.sendUnmanaged(r.UpTo(len(c.World.Servers)), replica.Call{Token: session.Token(hash), Bot: true, Stale: true, Query: q})
}
