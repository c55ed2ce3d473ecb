package replica

import (
	"slices"
	"time"

	"parley/core/chat"
)

// This file schedules reads fairly.
//
// Reads wait in one queue per user, and the queues are served round-robin in small pieces. A user with a single query
// therefore waits for a few milliseconds of other users' reads, not for their whole backlog.

// queuedRead is a read that is waiting in a user's queue. Exactly one field is set: call for a query, load for the
// stored events of an event feed, or remainder for the rest of a read that has started.
type queuedRead struct {
	call      *Call
	load      *load
	remainder *fetch
}

// enqueue appends a read to a user's queue. The remainder of a read that has already started goes to the front instead.
func (t *turns) enqueue(i int, r queuedRead) {
	p := &t.users[i]
	if r.remainder != nil {
		p.queue = append([]queuedRead{r}, p.queue...)
	} else {
		p.queue = append(p.queue, r)
	}
	t.markReady(i)
}

func (t *turns) queueCall(i int, c *Call) { t.enqueue(i, queuedRead{call: c}) }
func (t *turns) queueLoad(uid chat.UID, l *load) {
	t.enqueue(t.findOrAddUser(who{uid: uid}), queuedRead{load: l})
}
func (t *turns) queueRest(f *fetch) { t.enqueue(f.place, queuedRead{remainder: f}) }

// hasReadyReads reports whether any user is in the round-robin list.
func (t *turns) hasReadyReads() bool { return len(t.roundRobin) > 0 }

// wakeAll makes the next Step reconsider all queued reads, including those that are waiting for a limit.
func (t *turns) wakeAll() {
	for i := range t.users {
		t.markReady(i)
	}
	t.isBlocked = false
}

// markReady adds a user to the round-robin list if the user has queued reads and is not already in it.
func (t *turns) markReady(i int) {
	if p := &t.users[i]; !p.inRoundRobin && len(p.queue) > 0 {
		p.inRoundRobin = true
		t.isBlocked = false
		t.roundRobin = append(t.roundRobin, i)
	}
}

// readDecision says whether a user's next read may start, or which limit blocks it.
type readDecision uint8

const (
	readAllowed readDecision = iota
	// userAtLimit means that the user has reached a per-user limit. The user leaves the round-robin list until one of
	// their reads or responses completes.
	userAtLimit
	storeAtLimit  // too many messages are being read for all users together
	memoryAtLimit // there is no memory left for the response
)

// decideRead decides whether a user may start a read of the given size. A read that exceeds a limit by itself is
// allowed when nothing else counts towards that limit.
func (t *turns) decideRead(i, messages, bytes int, cfg *Config) readDecision {
	p := &t.users[i]
	switch {
	case p.loadingMessages > 0 && p.loadingMessages+messages > cfg.Limits.LoadingPerUser,
		p.responseBytes > 0 && bytes > 0 && p.responseBytes+bytes > min(cfg.AnswerBytes/perUserMemoryDivisor, cfg.AnswerBytes-t.responseBytes):
		return userAtLimit
	case t.responseBytes > 0 && bytes > 0 && t.responseBytes+bytes > cfg.AnswerBytes:
		return memoryAtLimit
	case t.loadingMessages > 0 && t.loadingMessages+messages > cfg.Limits.Loading:
		return storeAtLimit
	}
	return readAllowed
}

// serveReads serves the users' queues round-robin until the budget for one Step is spent. Once a user is waiting for
// memory, the users after them may run only reads that need no new memory. This lets reads that have already started
// finish and release what they hold.
func (t *turns) serveReads(m *Machine, now time.Duration, out *Output) {
	isMemoryShort := false
	// at is the current position in the round-robin list. The users before it are waiting for memory.
	at := 0
	for effort := 0; !t.isBlocked && m.fatal == ""; {
		if at == len(t.roundRobin) {
			t.isBlocked = isMemoryShort
			t.blockedOnMemory = isMemoryShort
			break
		}
		if effort >= m.cfg.Limits.ReadEffort {
			break
		}
		i := t.roundRobin[at]
		p := &t.users[i]
		r := p.queue[0]
		messages, bytes := r.price(m)
		s := memoryAtLimit
		if p.isOverTimeQuota = m.shares.isOverQuota(m, p, reading); p.isOverTimeQuota {
			s = userAtLimit
		} else if !isMemoryShort || bytes == 0 {
			s = t.decideRead(i, messages, bytes, &m.cfg)
		}
		switch {
		case s == storeAtLimit:
			t.isBlocked = true
			t.blockedOnMemory = isMemoryShort
			continue
		case m.resigning && s != readAllowed:
			t.redirectQueue(m, i, out)
			continue
		case s == memoryAtLimit:
			isMemoryShort = true
			at++
			continue
		}
		t.roundRobin = slices.Delete(t.roundRobin, at, at+1)
		p.inRoundRobin = false
		if s == userAtLimit {
			continue
		}
		p.queue = p.queue[1:]
		effort += 1 + messages/4
		m.shares.charge(m, p, reading, costOfRequest)
		reservedBefore := t.responseBytes
		r.execute(m, i, messages, bytes, out)
		t.markReady(i)
		t.releaseIfIdle(i)
		if t.responseBytes < reservedBefore {
			isMemoryShort = false
			at = 0
		}
	}
	t.disconnectSlowReader(m, now, out)
}

// deadline returns the current time if a read can be served. Otherwise it returns when the next connection
// that isn't consuming its responses should be closed.
func (t *turns) deadline(m *Machine) time.Duration {
	if len(t.roundRobin) > 0 && !t.isBlocked {
		return m.now
	}
	d := never
	for i := range t.undelivered {
		d = min(d, t.deliveryDeadline(m, &t.undelivered[i]))
	}
	return d
}

// price estimates how many messages a read will next load from the store, and the maximum size of its response in
// bytes.
func (r *queuedRead) price(m *Machine) (messages, bytes int) {
	switch {
	case r.remainder != nil:
		// The memory for a read's response was reserved when the read started.
		return min(len(r.remainder.left), r.remainder.atOnce(&m.cfg.Limits)), 0
	case r.load != nil:
		n := int(r.load.load.To - r.load.load.From + 1)
		return min(n, m.cfg.Limits.LoadingPerUser), n * m.maxMessageBytes()
	}
	return r.call.Query.price(m)
}

// execute starts or continues a read that has reached its turn.
func (r *queuedRead) execute(m *Machine, i int, messages, bytes int, out *Output) {
	f := fetch{place: i, loading: messages, reserved: bytes}
	switch {
	case r.remainder != nil:
		m.fetchMore(*r.remainder, out)
	case r.load != nil:
		m.loadEvents(f, r.load.load, out)
	default:
		m.evaluate(f, r.call, out)
	}
}

// gone drops the pending reads and undelivered responses of a closed connection.
func (t *turns) gone(m *Machine, conn Conn) {
	for _, u := range slices.Backward(t.undelivered) {
		if u.key.conn == conn {
			t.taken(m, u.key)
		}
	}
	closeIfOnConn := func(c *Call) bool {
		if c == nil || c.Conn != conn {
			return false
		}
		t.closeCall(key{c.Conn, c.ID})
		return true
	}
	m.reads.pending = slices.DeleteFunc(m.reads.pending, func(p pendingRead) bool { return closeIfOnConn(p.query) })
	for i := range m.fetches.out {
		if f := &m.fetches.out[i]; closeIfOnConn(f.call) {
			f.call = nil
			f.reply = nil
			f.got = nil
		}
	}
	for i := range t.users {
		t.dropReads(i, func(r *queuedRead) bool { return closeIfOnConn(r.caller()) || r.isForClosedFeed(m) })
	}
}

// caller returns the call that a read belongs to, or nil if the read is for a feed.
func (r *queuedRead) caller() *Call {
	if r.remainder != nil {
		return r.remainder.call
	}
	return r.call
}

// isForClosedFeed reports whether a read belongs to a feed that has been closed.
func (r *queuedRead) isForClosedFeed(m *Machine) bool {
	l := r.load
	if r.remainder != nil {
		l = r.remainder.load
	}
	return l != nil && m.feeds.find(l.load.Sub) == nil
}

// dropClosedFeeds removes the reads for an account's closed feeds from its queue.
func (t *turns) dropClosedFeeds(m *Machine, uid chat.UID) {
	if i, ok := t.slotByUser[who{uid: uid}]; ok {
		t.dropReads(i, func(r *queuedRead) bool { return r.isForClosedFeed(m) })
	}
}

// dropReads removes the reads for which unwanted returns true from a user's queue, and releases their memory.
func (t *turns) dropReads(i int, unwanted func(*queuedRead) bool) {
	var kept []queuedRead
	for _, r := range t.users[i].queue {
		switch {
		case !unwanted(&r):
			kept = append(kept, r)
		case r.remainder != nil:
			t.owes(i, -r.remainder.reserved)
		}
	}
	if p := &t.users[i]; len(kept) < len(p.queue) {
		p.queue = kept
		if len(kept) == 0 && p.inRoundRobin {
			p.inRoundRobin = false
			t.roundRobin = slices.DeleteFunc(t.roundRobin, func(j int) bool { return j == i })
			t.isBlocked = false
		}
		t.releaseIfIdle(i)
	}
}

// await appends a query to its user's queue.
func (t *turns) await(c *Call) {
	call := *c
	if open, ok := t.openCalls[key{c.Conn, c.ID}]; ok {
		t.queueCall(open.userSlot, &call)
	}
}

// restart resets partly completed reads after a snapshot has replaced the rows, so that queries start again from the
// beginning. Feeds restart separately.
func (t *turns) restart() {
	for i := range t.users {
		queue := t.users[i].queue
		for j := range queue {
			if f := queue[j].remainder; f != nil {
				t.owes(i, -f.reserved)
				// If this read was loading events for an event feed, that feed has already been closed.
				queue[j] = queuedRead{call: f.call, load: f.load}
			}
		}
	}
}

// turnAwayLines empties all queues and redirects their queries to another server.
func (t *turns) turnAwayLines(m *Machine, out *Output) {
	for i := range t.users {
		t.redirectQueue(m, i, out)
	}
}

func (t *turns) redirectQueue(m *Machine, i int, out *Output) {
	t.dropReads(i, func(r *queuedRead) bool {
		if c := r.caller(); c != nil {
			m.redirect(c, out)
		}
		return true
	})
}
