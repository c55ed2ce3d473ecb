package realnet

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// loopKeepalive shows peers that this server is alive during a long iteration of the event loop. A burst of messages to
// a large room creates an event for each message and member, and applying the burst can take longer than the election
// timeout.
//
// It resends the latest Append (without its entries) or AppendReply to each peer. Raft tolerates duplicates, and a
// duplicate confirms no new entry or read. A frozen process resends nothing, so that failover is as fast as without it.
type loopKeepalive struct {
	interval time.Duration
	// maxMessageAge is the age at which a message is no longer resent, so that a leader whose event loop is stuck is
	// still replaced.
	maxMessageAge time.Duration
	now           func() time.Duration
	send          func(replica.PeerMessage) // must not block

	mu              sync.Mutex
	resendScheduled bool // a call of resend is scheduled
	inRound         bool
	roundStart      time.Duration // start of the current iteration
	role            raft.Role     // this server's Raft role when lastSent was sent
	lastSent        []sentMessage
}

type sentMessage struct {
	raft.Message
	at time.Duration
}

// maxKeepaliveElectionTimeouts is how long a stuck event loop keeps resending its last Raft messages, in election
// timeouts.
const maxKeepaliveElectionTimeouts = 25

func newLoopKeepalive(cfg raft.Config, now func() time.Duration, send func(replica.PeerMessage)) *loopKeepalive {
	timeout := cmp.Or(cfg.Base, 200*time.Millisecond)
	return &loopKeepalive{interval: timeout / 8, maxMessageAge: maxKeepaliveElectionTimeouts * timeout, now: now, send: send}
}

// beginRound marks the start of an event loop iteration. If endRound doesn't follow within the keepalive interval, the
// last Raft messages are resent.
func (k *loopKeepalive) beginRound() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inRound = true
	k.roundStart = k.now()
	k.scheduleResend(k.interval)
}

// scheduleResend schedules resend. The timer outlasts iterations, because resetting it thousands of times a second is
// expensive.
func (k *loopKeepalive) scheduleResend(after time.Duration) {
	if !k.resendScheduled {
		k.resendScheduled = true
		time.AfterFunc(after, k.resend)
	}
}

// endRound stops resending. Nothing is sent after it returns.
func (k *loopKeepalive) endRound() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inRound = false
}

// sendAll sends the machine's messages and remembers those that can be resent.
func (k *loopKeepalive) sendAll(role raft.Role, messages []replica.PeerMessage) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if role != k.role {
		k.role = role
		k.lastSent = nil
	}
	for _, m := range messages {
		k.send(m)
		if m.Raft != nil && k.provesLiveness(m.Raft) {
			k.rememberForResend(*m.Raft)
		}
	}
}

// provesLiveness reports whether m resets the recipient's election timer or counts for its quorum check.
func (k *loopKeepalive) provesLiveness(m *raft.Message) bool {
	if k.role.Kind == raft.Leader {
		return m.Kind == raft.Append
	}
	return m.Kind == raft.AppendReply && m.To == k.role.Leader
}

func (k *loopKeepalive) rememberForResend(m raft.Message) {
	k.lastSent = slices.DeleteFunc(k.lastSent, func(s sentMessage) bool { return s.To == m.To })
	if !m.Reject { // a second rejection would make the leader send its entries again
		m.Entries = nil
		k.lastSent = append(k.lastSent, sentMessage{m, k.now()})
	}
}

func (k *loopKeepalive) resend() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.resendScheduled = false
	if !k.inRound {
		return
	}
	if early := k.roundStart + k.interval - k.now(); early > 0 {
		k.scheduleResend(early)
		return
	}
	for _, s := range k.lastSent {
		if k.now()-s.at < k.maxMessageAge {
			k.send(replica.PeerMessage{From: s.From, To: s.To, Raft: &s.Message})
			k.scheduleResend(k.interval)
		}
	}
}
