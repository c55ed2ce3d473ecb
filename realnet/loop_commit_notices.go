package realnet

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// After every commit, a leader sends each follower a commit notice: an Append without entries. When commands arrive
// back to back, the next Append follows immediately and contains the same commit index, so the notices are a third of
// the messages between servers and achieve almost nothing.
//
// The leader therefore delays a notice if the previous one was followed by entries within commitNoticeDelay, and drops
// it if another Append replaces it in time. An isolated command is announced immediately. To Raft, this is only a
// network that delays or loses a message.

const (
	// commitNoticeDelay is how long a commit notice waits for the next Append. If none follows, the notice is sent at
	// the end of the next event loop iteration.
	commitNoticeDelay = time.Millisecond
	// maxPushesToDelay is the most pushes to clients that the leader hands out while a notice waits. A larger fan-out
	// would prolong the wait, and with it the followers' deliveries.
	maxPushesToDelay = 8
)

// commitNotices delays and drops a leader's redundant commit notices. Only the event loop accesses it.
type commitNotices struct {
	followers []followerNotices
	outgoing  []replica.PeerMessage // the result of filter, reused by each call
}

// followerNotices is the state of commitNotices for one follower.
type followerNotices struct {
	id         raft.ID
	lastAppend raft.Message  // the latest Append, without its entries
	windowEnd  time.Duration // commitNoticeDelay after the latest notice
	isBusy     bool          // the latest entries were sent before windowEnd
	isUrgent   bool          // the next notice must not wait
	delayed    *raft.Message // the notice that waits until windowEnd, or nil
}

// filter takes the machine's messages and returns those to send now, including delayed notices that are due. The
// messages to each peer stay in order. The result is valid until the next call.
func (c *commitNotices) filter(now time.Duration, out *replica.Output) []replica.PeerMessage {
	clear(c.outgoing)
	c.outgoing = c.outgoing[:0]
	for _, m := range out.Sends {
		f := c.findOrAdd(m.To)
		if m.Raft == nil || m.Raft.Kind != raft.Append {
			c.sendDelayed(f) // a follower's read, for example, needs the commit index
		} else {
			f.recordAppend(now, m.Raft)
		}
		if f.delayed == nil {
			c.outgoing = append(c.outgoing, m)
		}
	}
	for i := range c.followers {
		if f := &c.followers[i]; now >= f.windowEnd || len(out.Pushes) > maxPushesToDelay {
			c.sendDelayed(f)
		}
	}
	return c.outgoing
}

// received records a message from a peer. A follower that forwards a request, such as a webhook's post, responds only
// after it has applied the entry, so its next notice must not wait.
func (c *commitNotices) received(m *replica.PeerMessage) {
	if m.Raft == nil {
		c.findOrAdd(m.From).isUrgent = true
	}
}

// deadline returns when filter must next be called. It returns false if no notice is delayed.
func (c *commitNotices) deadline() (at time.Duration, ok bool) {
	for i := range c.followers {
		if f := &c.followers[i]; f.delayed != nil && (!ok || f.windowEnd < at) {
			at = f.windowEnd
			ok = true
		}
	}
	return at, ok
}

func (c *commitNotices) findOrAdd(id raft.ID) *followerNotices {
	for i := range c.followers {
		if c.followers[i].id == id {
			return &c.followers[i]
		}
	}
	c.followers = append(c.followers, followerNotices{id: id})
	return &c.followers[len(c.followers)-1]
}

func (c *commitNotices) sendDelayed(f *followerNotices) {
	if m := f.delayed; m != nil {
		c.outgoing = append(c.outgoing, replica.PeerMessage{From: m.From, To: m.To, Raft: m})
		f.delayed = nil
	}
}

// recordAppend records an Append, which replaces any delayed notice and may be delayed itself.
func (f *followerNotices) recordAppend(now time.Duration, m *raft.Message) {
	isSameRound := m.Term == f.lastAppend.Term && m.Round == f.lastAppend.Round // reads wait for a new round
	isNotice := isSameRound && len(m.Entries) == 0 && m.Commit > f.lastAppend.Commit
	f.lastAppend = *m
	f.lastAppend.Entries = nil
	f.delayed = nil
	switch {
	case len(m.Entries) > 0:
		f.isBusy = now < f.windowEnd
	case isNotice:
		if f.isBusy && !f.isUrgent {
			f.delayed = m
		}
		f.isBusy = false
		f.isUrgent = false
		f.windowEnd = now + commitNoticeDelay
	}
}
