package replica

import (
	"time"

	"parley/core/chat"
)

// This file paces broadcasts, which are commands that every member of a large room is notified of.
//
// Each server does work for every member, so a burst of twenty broadcasts would delay all other messages and the
// leader's heartbeats. An account's broadcasts can therefore be spaced out. For every
// Config.BroadcastBytes delivered to members, the account pauses for the time that send-rate allows for one message.
//
// A sender that doesn't retry, or gives up too early, loses the commands that are rejected during a pause. With
// Config.TakeBursts, only send-rate rejects commands. The pauses are still tracked, because push notifications are sent
// more slowly during them.

const (
	// deliveryOverheadBytes is the fixed cost of delivering a message to one room member, which is added to the size of
	// the text.
	deliveryOverheadBytes = 4096
	// A command that delivers less than Config.BroadcastBytes divided by this number is not a broadcast.
	minBroadcastDivisor = 10
	// An account that sends to large rooms has to wait only once its accumulated pauses exceed broadcastSlack.
	broadcastSlack    = 100 * time.Millisecond
	maxBroadcastPause = 2 * time.Second
	// This caps the pauses that an account can accumulate, for example while a replica catches up with the log.
	maxBroadcastDebt = 3 * maxBroadcastPause
)

// broadcastPause returns how long an account must pause after sending a message of the given size to this many room
// members. It returns 0 if pacing is off or the delivery is too small to count as a broadcast.
func (m *Machine) broadcastPause(members, bytes int) time.Duration {
	work := time.Duration(members) * time.Duration(deliveryOverheadBytes+bytes)
	unit := time.Duration(m.cfg.BroadcastBytes)
	rate := time.Duration(m.chat.Settings().SendPerSec)
	if unit == 0 || rate == 0 || work < unit/minBroadcastDivisor {
		return 0
	}
	return min(work*1e6/unit/rate*time.Microsecond, maxBroadcastPause)
}

// broadcastDelay returns how long a command must wait. A broadcast to a large room (pause > 0) waits first for the
// account's earlier pauses and then for the rate limit. Any other command waits only for the rate limit. If the result
// is 0, the command is admitted and its own pause begins. A command that has to wait is not charged.
func (d *door) broadcastDelay(now time.Duration, uid chat.UID, pause time.Duration, rate func() time.Duration) time.Duration {
	if pause == 0 {
		return rate()
	}
	after := d.rates[usage{uid, broadcasting}] - broadcastSlack - now
	if after <= 0 {
		after = rate()
	}
	if after == 0 {
		d.beginBroadcastPause(now, uid, pause)
	}
	return after
}

// admitBroadcast returns how long a command must wait because of the account's rate limit and its earlier broadcasts to
// large rooms. With Config.TakeBursts, it records the command's pause but applies only the rate limit.
func (m *Machine) admitBroadcast(uid chat.UID, pause time.Duration, rate func() time.Duration) time.Duration {
	if !m.cfg.TakeBursts {
		return m.door.broadcastDelay(m.now, uid, pause, rate)
	}
	after := rate()
	if after == 0 && pause > 0 {
		m.door.beginBroadcastPause(m.now, uid, pause)
	}
	return after
}

// InBurst reports whether some account has just sent several messages to large rooms, so that its pauses add up to more
// than one broadcast could cause. An overloaded server calls it to report the likely cause.
func (m *Machine) InBurst() bool {
	return m.cfg.TakeBursts && m.door.broadcastUntil > m.now+maxBroadcastPause
}

func (d *door) beginBroadcastPause(now time.Duration, uid chat.UID, pause time.Duration) {
	u := usage{uid, broadcasting}
	d.spend(now, u, pause, int(maxBroadcastDebt/pause))
	d.broadcastUntil = max(d.broadcastUntil, d.rates[u])
}

// paceCommand applies the broadcast and send-rate limits to a device's command on the leader, and returns how long the
// command must wait.
func (m *Machine) paceCommand(now time.Duration, c *Call) time.Duration {
	if m.chat.Settings().SendPerSec == 0 {
		return 0
	}
	info := chat.InfoOf(c.Command)
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	pause := m.broadcastPause(m.fanOut(uid, &info)/perEvent, info.Bytes)
	return m.admitBroadcast(uid, pause, func() time.Duration { return m.rateSend(now, c) })
}

// postDelay applies the broadcast and rate limits to a post, and returns how long the post must wait. It runs on the
// replica that receives the post, because only that replica can be sure that no copy is in flight.
func (m *Machine) postDelay(post *chat.Post, rate func() time.Duration) time.Duration {
	payer, pause := m.broadcastPauseForPost(post)
	return m.admitBroadcast(payer, pause, rate)
}

func (m *Machine) broadcastPauseForPost(post *chat.Post) (payer chat.UID, pause time.Duration) {
	payer, members := m.chat.Bots().PostFanout(post)
	return payer, m.broadcastPause(members, len(post.Body)+len(post.Command))
}
