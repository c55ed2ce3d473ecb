package replica

import (
	"slices"
	"time"

	"parley/core/raft"
)

// Draining moves clients to other servers gradually before a planned shutdown.
//
// Each client that reconnects costs its new server a handshake and several queries. If all clients moved together, they
// would all wait for seconds. A draining replica therefore first transfers leadership, while the other servers are
// still idle enough for a quick election. It then rejects new feeds and closes the existing ones one connection at a
// time, fast enough to finish within DrainWithin, and serves the remaining clients in the meantime. After the last
// feed, it resigns (resign.go).
//
// The replica resigns immediately if it has few feeds, if it has no leader, or if the others appear to have no quorum
// without it. Draining affects only timing. Clients resume their feeds from their own cursors, as they do after a
// crash, so no events are lost even if the process is killed halfway through.

// DrainWithin is the maximum time from a Drain input until the replica resigns.
const DrainWithin = 5 * time.Second

// draining is the schedule on which a server that is shutting down closes its clients' event feeds, one connection at a
// time.
type draining struct {
	// interval is the delay between closing one connection's feeds and the next. It is 0 if the replica is not
	// draining, or if it resigned immediately.
	interval time.Duration
	nextAt   time.Duration
}

// Draining reports whether the replica has started closing its clients' event feeds gradually before a shutdown. It
// then rejects new feeds.
func (m *Machine) Draining() bool { return m.draining.interval != 0 }

func (d *draining) drain(m *Machine, now time.Duration, out *Output) {
	switch {
	case m.resigning || m.Draining():
	case len(m.feeds.subs) <= m.cfg.DrainAbove || m.role.Leader == 0 || !m.losses.hasQuorumWithoutSelf(m):
		m.resign(now, out)
	default:
		inTime := DrainWithin / time.Duration(len(m.feeds.byConn))
		*d = draining{interval: min(m.cfg.DrainEvery, inTime), nextAt: now}
		// Transfer leadership now, while the other servers are still idle enough for a quick election.
		m.stepRaft(now, raft.Transfer{}, out)
	}
}

// closeDueFeeds closes the event feeds of the connections that are due to move to another server. After the last one, the
// replica resigns so that it can shut down.
func (d *draining) closeDueFeeds(m *Machine, now time.Duration, out *Output) {
	f := &m.feeds
	if !m.Draining() || m.resigning {
		return
	}
	for ; len(f.subs) > 0 && now >= d.nextAt; d.nextAt += d.interval {
		newest := f.subs[len(f.subs)-1].conn
		for _, sub := range slices.Backward(f.byConn[newest]) {
			m.leaves(f.find(sub))
			f.close(m, sub, Resume, "", out)
			out.Closings[len(out.Closings)-1].Moved = true
		}
	}
	if len(f.subs) == 0 {
		m.resign(now, out)
	}
}

func (d *draining) deadline(m *Machine) time.Duration {
	if !m.Draining() || m.resigning {
		return never
	}
	return d.nextAt
}

// takesNoFeeds reports whether a request to open an event feed (Attach) should be rejected immediately, because
// waiting would not help it.
func (m *Machine) takesNoFeeds() bool {
	return m.resigning || m.Draining() || m.unfit() || m.watch.isStalled()
}
