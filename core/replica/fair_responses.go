package replica

import (
	"slices"
	"time"
)

// This file limits the memory that large responses hold until their clients have consumed them. A client that is too
// slow is disconnected, but only if another read is waiting for the memory.

// undeliveredResponse is a large response that the client has not consumed yet.
type undeliveredResponse struct {
	key           key
	userSlot      int
	bytes         int
	waitingSince  time.Duration
	disconnecting bool // the shell has been told to close the connection
}

// deliver passes a response to the shell. A large response counts against the memory limits until the client has
// consumed it.
func (t *turns) deliver(m *Machine, r Reply, out *Output) {
	k := key{r.Conn, r.ID}
	if n := r.size(); n > m.cfg.AnswerBytes/largeResponseDivisor {
		if c, ok := t.openCalls[k]; ok {
			r.Long = true
			t.owes(c.userSlot, n)
			t.undelivered = append(t.undelivered, undeliveredResponse{key: k, userSlot: c.userSlot, bytes: n, waitingSince: m.now})
		}
	}
	t.closeCall(k)
	out.Replies = append(out.Replies, r)
}

// taken releases the memory of a large response that the client has consumed.
func (t *turns) taken(m *Machine, k key) {
	i := slices.IndexFunc(t.undelivered, func(u undeliveredResponse) bool { return u.key == k })
	if i < 0 {
		return
	}
	u := t.undelivered[i]
	t.undelivered = slices.Delete(t.undelivered, i, i+1)
	// Restart the timers of the connection's other responses, which were queued behind this one.
	for j := range t.undelivered {
		if t.undelivered[j].key.conn == k.conn {
			t.undelivered[j].waitingSince = m.now
		}
	}
	t.owes(u.userSlot, -u.bytes)
}

// deliveryDeadline returns when a client must have consumed a large response. There is no deadline unless another read
// is waiting for the memory. If only the same user's reads are waiting, the deadline is longer, because the link may
// just be slow.
func (t *turns) deliveryDeadline(m *Machine, u *undeliveredResponse) time.Duration {
	p := &t.users[u.userSlot]
	switch {
	case u.disconnecting:
		return never
	case len(t.roundRobin) > 0 && t.isBlocked && t.blockedOnMemory:
		return u.waitingSince + m.cfg.TakeWithin
	case len(p.queue) > 0 && !p.inRoundRobin && !p.isOverTimeQuota && p.loadingMessages == 0:
		return u.waitingSince + 6*m.cfg.TakeWithin
	}
	return never
}

// disconnectSlowReader closes one connection that has missed its deliveryDeadline. It chooses the user who holds the
// most memory.
func (t *turns) disconnectSlowReader(m *Machine, now time.Duration, out *Output) {
	worst := -1
	for i := range t.undelivered {
		if u := &t.undelivered[i]; t.deliveryDeadline(m, u) <= now &&
			(worst < 0 || t.users[u.userSlot].responseBytes > t.users[t.undelivered[worst].userSlot].responseBytes) {
			worst = i
		}
	}
	if worst < 0 {
		return
	}
	conn := t.undelivered[worst].key.conn
	for i := range t.undelivered {
		t.undelivered[i].disconnecting = t.undelivered[i].disconnecting || t.undelivered[i].key.conn == conn
	}
	out.Cuts = append(out.Cuts, conn)
}
