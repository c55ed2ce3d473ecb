package replica

import (
	"maps"
	"time"

	"parley/core/chat"
)

// This file keeps one account from monopolising a server's CPU and disk time.
//
// Fair queuing (fair_queue.go) is not enough for that. An account that always has work queued keeps the CPUs and disks
// busy, so every step of other users' requests has to wait. While other accounts are active, an account is therefore
// throttled once it has used Config.Share percent of the time. An account that has the server to itself is not limited.
//
// A state machine cannot measure time, so each kind of work has a fixed estimated cost, which is charged to a token
// bucket.

// shares holds the token buckets of the per-account time quotas.
type shares struct {
	// fullAt records when each bucket will be full again. It is never iterated, so map order can't affect determinism.
	fullAt          map[usage]time.Duration
	lastTwoAccounts [2]lastRequest // the last two distinct accounts to make a request, latest first
	wakeAt          time.Duration  // when the first throttled account may continue, or 0 if there is none
}

type lastRequest struct {
	uid chat.UID
	at  time.Duration
}

// These are the parameters of the time quota.
const (
	// Work that costs less than freeCostBelow is not charged if the account has no other requests in progress.
	freeCostBelow = time.Millisecond
	// quotaWindow is the period over which time quotas apply. An account may use its share of this period in one burst,
	// and never has to wait longer than this.
	quotaWindow          = time.Second
	activeAccountTimeout = time.Minute // an account counts as active for this long after a request
)

// saw records that an account has made a request.
func (s *shares) saw(uid chat.UID, now time.Duration) {
	if uid == 0 {
		return
	}
	if s.lastTwoAccounts[0].uid != uid {
		s.lastTwoAccounts[1] = s.lastTwoAccounts[0]
	}
	s.lastTwoAccounts[0] = lastRequest{uid, now}
}

func (s *shares) isOnlyActiveAccount(uid chat.UID, now time.Duration) bool {
	other := s.lastTwoAccounts[0]
	if other.uid == uid {
		other = s.lastTwoAccounts[1]
	}
	return other.uid == 0 || now > other.at+activeAccountTimeout
}

// charge charges the cost of some work to a user's time quota.
func (s *shares) charge(m *Machine, p *userQueue, kind workKind, cost time.Duration) {
	u := usage{p.user.uid, kind}
	small := cost < freeCostBelow && p.numOpenCalls <= 1 && len(p.queue) == 0
	isUnlimited := m.cfg.Share <= 0 || m.cfg.Share >= 100
	if isUnlimited || u.uid == 0 || small || s.isOnlyActiveAccount(u.uid, m.now) {
		return
	}
	if s.fullAt == nil || len(s.fullAt) >= m.cfg.Limits.RateBuckets {
		s.fullAt = map[usage]time.Duration{}
	}
	s.fullAt[u] = min(max(s.fullAt[u], m.now)+cost*100/time.Duration(m.cfg.Share), m.now+2*quotaWindow)
}

// chargeRead charges the cost of reading to the user in a slot of the fair queue.
func (s *shares) chargeRead(m *Machine, slot int, cost time.Duration) {
	s.charge(m, &m.turns.users[slot], reading, cost)
}

// chargeWrite charges the cost of writing to an account, whether or not it has a slot in the fair queue.
func (s *shares) chargeWrite(m *Machine, uid chat.UID, cost time.Duration) {
	s.charge(m, &userQueue{user: who{uid: uid}}, writing, cost)
}

// isOverQuota reports whether a user has to wait before doing more work of this kind. If so, it also schedules a
// wake-up for the end of the wait.
func (s *shares) isOverQuota(m *Machine, p *userQueue, kind workKind) bool {
	until := s.fullAt[usage{p.user.uid, kind}] - quotaWindow
	if until <= m.now || m.resigning {
		return false
	}
	s.wakeAt = min(s.deadline(), until)
	return true
}

func (s *shares) deadline() time.Duration {
	if s.wakeAt == 0 {
		return never
	}
	return s.wakeAt
}

// resumeThrottledReads requeues all throttled users' reads once the earliest wait has ended. Commands don't need this,
// because they are retried in every Step.
func (s *shares) resumeThrottledReads(m *Machine) {
	if m.now < s.deadline() {
		return
	}
	s.wakeAt = 0
	for i := range m.turns.users {
		if p := &m.turns.users[i]; p.isOverTimeQuota {
			p.isOverTimeQuota = false
			m.turns.markReady(i)
		}
	}
}

// share splits a batch into the commands that can be proposed now and those that must wait. A command waits if its user
// is over the time quota or already has too many uncommitted bytes in the log. Otherwise, every other user's next
// message would be delayed until all of those bytes were on disk.
func (s *shares) share(m *Machine, batch []waiting) (now, later []waiting) {
	t := &m.turns
	n := 0
	for i := range batch {
		k := key{batch[i].call.Conn, batch[i].call.ID}
		if c, ok := t.openCalls[k]; ok && !c.proposed {
			p := &t.users[c.userSlot]
			if p.commandsDeferred = p.commandsDeferred ||
				(p.uncommittedBytes > 0 && p.uncommittedBytes+c.bytes > m.cfg.Limits.UncommittedBytesPerUser) ||
				s.isOverQuota(m, p, writing); p.commandsDeferred {
				later = append(later, batch[i])
				continue
			}
			p.uncommittedBytes += c.bytes
			c.proposed = true
			t.openCalls[k] = c
		}
		batch[n] = batch[i]
		n++
	}
	for i := range later {
		t.users[t.openCalls[key{later[i].call.Conn, later[i].call.ID}].userSlot].commandsDeferred = false
	}
	// Charge only after the batch is chosen, so that a user's commands stay together and need only one disk sync.
	for i := range batch[:n] {
		if c, ok := t.openCalls[key{batch[i].call.Conn, batch[i].call.ID}]; ok {
			s.charge(m, &t.users[c.userSlot], writing,
				costOfRequest+time.Duration(c.bytes+len(batch[i].evidence.Activity))*costOfWriting)
		}
	}
	clear(batch[n:])
	return batch[:n], later
}

// mayHash reports whether a call's password may be hashed now, and charges the user for it if so. Correct passwords are
// charged too, because they take as long to hash as wrong ones.
func (s *shares) mayHash(m *Machine, c *Call) bool {
	k := key{c.Conn, c.ID}
	call, ok := m.turns.openCalls[k]
	if !ok || call.hashQueued || m.cfg.Share <= 0 {
		return true
	}
	p := &m.turns.users[call.userSlot]
	if p.pendingHashes >= m.cfg.Limits.HashesPerUser || s.isOverQuota(m, p, hashing) {
		return false
	}
	s.charge(m, p, hashing, costOfPassword)
	p.pendingHashes++
	call.hashQueued = true
	m.turns.openCalls[k] = call
	return true
}

func (s *shares) clone() shares {
	c := *s
	c.fullAt = maps.Clone(s.fullAt)
	return c
}

func (s *shares) addUsage(u *Usages, l *Limits) { u.Add("time quotas", len(s.fullAt), l.RateBuckets) }
