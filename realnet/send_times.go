package realnet

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/latency"
	"parley/realnet/wire"
)

// sendTimes times each attempt to send a message, from its arrival to its answer. Only the server at which it has
// arrived counts it. A redirect is not counted, because the client then goes to the leader. The time for which a sender
// waits between two attempts, as it does for a rate limit, is in neither.
type sendTimes struct {
	latencies *latency.Set
	open      map[sendID]time.Duration // when those arrived that have no answer yet
	sweepAt   time.Duration
}

type sendID struct {
	conn replica.Conn
	call uint64
}

// unansweredAfter is when a send without an answer counts as failed. An answer after that is not counted.
const unansweredAfter = 30 * time.Second

func newSendTimes(latencies *latency.Set) sendTimes {
	return sendTimes{latencies: latencies, open: map[sendID]time.Duration{}}
}

// isSend reports whether a call has a new message: of a device, a webhook or a bot.
func isSend(c *replica.Call) bool {
	command := c.Command
	if post, is := c.Query.(replica.Post); is {
		if post.CheckOnly {
			return false
		}
		if post.Command == nil { // a webhook's post has only a body
			return true
		}
		command = post.Command
	}
	_, is := command.(chat.Send)
	return is
}

func (t *sendTimes) arrived(c *replica.Call, at time.Duration) {
	if isSend(c) {
		t.open[sendID{c.Conn, c.ID}] = at
	}
}

// answered takes any reply.
func (t *sendTimes) answered(r *replica.Reply, now time.Duration) {
	id := sendID{r.Conn, r.ID}
	if at, isOpen := t.open[id]; isOpen {
		delete(t.open, id)
		countSend(t.latencies, r.Code, r.Replayed, r.Leader, now-at)
	}
}

// sweep gives up on the sends that have waited too long. It looks at most once a second.
func (t *sendTimes) sweep(now time.Duration) {
	if now >= t.sweepAt {
		t.sweepAt = now + time.Second
		t.failOlder(unansweredAfter, now)
	}
}

func (t *sendTimes) failOlder(age, now time.Duration) {
	for id, at := range t.open {
		if now-at >= age {
			delete(t.open, id)
			t.latencies.Sends[latency.Failed].Observe(now - at)
		}
	}
}

// countForwarded counts a page's command that the leader has answered, if it is a send. The leader does not count it.
func (c *chatSession) countForwarded(call *wire.Call, r *wire.Reply, arrived time.Duration) {
	if call.GetSend() != nil && c.ctx.Err() == nil { // a page that was closed has ended the wait itself
		countSend(c.server.cfg.Latencies, r.GetCode(), r.GetReplayed(), raft.ID(r.GetLeader()), c.server.now()-arrived)
	}
}

func countSend(latencies *latency.Set, code string, replayed bool, leader raft.ID, took time.Duration) {
	outcome := latency.Refused
	switch replica.Code(code) {
	case "":
		outcome = latency.Stored
		if replayed {
			outcome = latency.Repeated
		}
	case replica.NotLeader:
		if leader != 0 {
			return
		}
		outcome = latency.Failed
	case replica.Unavailable, replica.NoSpace, replica.Differ:
		outcome = latency.Failed
	case replica.Rate, replica.Busy:
		outcome = latency.Limited
	}
	latencies.Sends[outcome].Observe(took)
}
