package client

import (
	"encoding/binary"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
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
	binary.BigEndian.PutUint64(q.Key[:], c.Cluster.Identifier(r.Next()))
	if q.Command != nil {
		q.Key[4] ^= 0x5a // the Web API shares no key with webhooks
	}
	if hasKey {
		c.Pool.posts = append(c.Pool.posts, q)
	}
	c.post(r, q, hasKey)
}

// PostWithKey sends a webhook or bot post that already has its idempotency key, without waiting for the response.
func (c *Client) PostWithKey(r *plan.Roll, q replica.Post) { c.post(r, q, true) }

// PostAgain resends a post that has a key, preferring recent ones that may still be in flight. It reports whether there
// was one.
func (c *Client) PostAgain(r *plan.Roll) bool {
	posts := c.Pool.posts
	if len(posts) > 0 {
		c.Cluster.Mark(postDouble, c.Name)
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
		t.sendQuery(attempt, func(*replica.Reply) { c.Cluster.MarkIf(t.tries > 1, postMoved, t.s.Name) })
	}
	t.tryAnotherServer()
}

// AskByToken sends a query with a bot token to a random server, and doesn't wait for the response. The read is stale,
// as in the Web API.
func (c *Client) AskByToken(r *plan.Roll, hash chat.InviteHash, q replica.Query) {
	c.sendUnmanaged(r.UpTo(len(c.Cluster.Servers)), replica.Call{Token: session.Token(hash), Bot: true, Stale: true, Query: q})
}
