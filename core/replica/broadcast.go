package replica

import (
	"time"

	"parley/core/chat"
)

// A broadcast is a command that every member of a large room is told of. Each server works on it once for each member,
// so a burst of twenty would hold up everybody's messages, and the leader's heartbeats. So from level Upkeep on, the
// broadcasts of an account can be spaced. For each Config.BroadcastBytes that the members get, the account pauses as
// long as send-rate gives one message.
//
// A sender that does not repeat, or not for long enough, loses what a pause refuses. So with Config.TakeBursts only
// send-rate refuses commands. The pauses are still counted, because notifications yield to them.

const (
	deliveryBytes  = 4096                   // what a delivery counts for beside its text
	smallestShare  = 10                     // less than a tenth of that pause is not counted
	broadcastSlack = 100 * time.Millisecond // pauses may add up to this before anybody waits
	mostPause      = 2 * time.Second
	mostOwed       = 3 * mostPause // bounds the pauses that a replica adds up while it catches up with the log
)

// pauseAfter returns the pause that follows so many bytes to so many members, or 0 if that is no broadcast.
func (m *Machine) pauseAfter(members, bytes int) time.Duration {
	work := time.Duration(members) * time.Duration(deliveryBytes+bytes)
	unit := time.Duration(m.cfg.BroadcastBytes)
	rate := time.Duration(m.chat.Settings().SendPerSec)
	if unit == 0 || rate == 0 || work < unit/smallestShare || m.chat.Level() < chat.Upkeep {
		return 0
	}
	return min(work*1e6/unit/rate*time.Microsecond, mostPause)
}

// pace returns how long a command must wait for the pauses before it, or else for its rate; 0 lets it pass, and begins
// its own pause. A command that waits uses up neither.
func (d *door) pace(now time.Duration, uid chat.UID, pause time.Duration, rate func() time.Duration) time.Duration {
	if pause == 0 {
		return rate()
	}
	after := d.rates[usage{uid, broadcasting}] - broadcastSlack - now
	if after <= 0 {
		after = rate()
	}
	if after == 0 {
		d.beginPause(now, uid, pause)
	}
	return after
}

// admitBroadcast is pace, or with Config.TakeBursts the same without the wait for earlier pauses.
func (m *Machine) admitBroadcast(uid chat.UID, pause time.Duration, rate func() time.Duration) time.Duration {
	if !m.cfg.TakeBursts {
		return m.door.pace(m.now, uid, pause, rate)
	}
	after := rate()
	if after == 0 && pause > 0 {
		m.door.beginPause(m.now, uid, pause)
	}
	return after
}

// InBurst reports whether an account's broadcasts are ahead of their pauses by more than any single one could be.
// A shell asks this when it is overloaded, to name the likely cause.
func (m *Machine) InBurst() bool {
	return m.cfg.TakeBursts && m.door.broadcastUntil > m.now+mostPause
}

func (d *door) beginPause(now time.Duration, uid chat.UID, pause time.Duration) {
	u := usage{uid, broadcasting}
	d.spend(now, u, pause, int(mostOwed/pause))
	d.broadcastUntil = max(d.broadcastUntil, d.rates[u])
}

// paceCommand is admitBroadcast for a device's command, at the leader.
func (m *Machine) paceCommand(now time.Duration, c *Call) time.Duration {
	if m.chat.Settings().SendPerSec == 0 {
		return 0
	}
	info := chat.InfoOf(c.Command)
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	pause := m.pauseAfter(m.fanOut(uid, &info)/perEvent, info.Bytes)
	return m.admitBroadcast(uid, pause, func() time.Duration { return m.rateSend(now, c) })
}

// pacePost is admitBroadcast for a post, at the replica that takes it: only there is it certain
// that no copy is under way.
func (m *Machine) pacePost(post *chat.Post, rate func() time.Duration) time.Duration {
	payer, pause := m.pauseAfterPost(post)
	return m.admitBroadcast(payer, pause, rate)
}

func (m *Machine) pauseAfterPost(post *chat.Post) (payer chat.UID, pause time.Duration) {
	payer, members := m.chat.PostReach(post)
	return payer, m.pauseAfter(members, len(post.Body)+len(post.Command))
}
