package realnet

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/server/latency"
	"parley/realnet/wire"
)

// sendTimes measures the latency of each attempt to send a message, from its arrival to its reply. Only the server that
// received the attempt from the client counts it. A redirect isn't counted, because the client then retries at the
// leader. The time that a sender waits between attempts, as for a rate limit, isn't included. Only the event loop
// accesses it.
type sendTimes struct {
	latencies       *latency.Set
	arrivalTimes    map[sendID]time.Duration // arrival times of the sends that have no reply yet
	nextExpiryCheck time.Duration
}

type sendID struct {
	conn replica.Conn
	call uint64
}

// sendReplyTimeout is the time after which a send without a reply counts as failed. A later reply is ignored.
const sendReplyTimeout = 30 * time.Second

func newSendTimes(latencies *latency.Set) sendTimes {
	return sendTimes{latencies: latencies, arrivalTimes: map[sendID]time.Duration{}}
}

// isSend reports whether a call sends a new message, whether from a device, a webhook or a bot.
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
		t.arrivalTimes[sendID{c.Conn, c.ID}] = at
	}
}

// answered records the latency of the send that r replies to. It ignores other replies.
func (t *sendTimes) answered(r *replica.Reply, now time.Duration) {
	id := sendID{r.Conn, r.ID}
	if at, isOpen := t.arrivalTimes[id]; isOpen {
		delete(t.arrivalTimes, id)
		countSend(t.latencies, r.Code, r.Replayed, r.Leader, now-at)
	}
}

// sweep counts the sends that have timed out as failed. It checks at most once a second.
func (t *sendTimes) sweep(now time.Duration) {
	if now >= t.nextExpiryCheck {
		t.nextExpiryCheck = now + time.Second
		t.failOlder(sendReplyTimeout, now)
	}
}

func (t *sendTimes) failOlder(age, now time.Duration) {
	for id, at := range t.arrivalTimes {
		if now-at >= age {
			delete(t.arrivalTimes, id)
			t.latencies.Sends[latency.Failed].Observe(now - at)
		}
	}
}

// countForwarded records the latency of a forwarded command if it is a send. The leader doesn't count forwarded
// commands.
func (c *chatSession) countForwarded(call *wire.Call, r *wire.Reply, arrived time.Duration) {
	// Skip a closed session, because its client cut the wait short.
	if call.GetSend() != nil && c.ctx.Err() == nil {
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
