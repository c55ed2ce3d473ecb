package replica

import (
	"time"

	"parley/core/chat"
)

// A broadcast is a command that every member of a large room is told of. Each server works on it once for each member, so a burst of
// twenty would hold up everybody's messages, and the leader's heartbeats. The leader therefore spaces the broadcasts of an account.
// For each Config.BroadcastBytes that the members get, it pauses as long as send-rate gives one message.

const (
	deliveryBytes  = 4096                   // what a delivery counts for beside its text
	smallestShare  = 10                     // less than a tenth of that pause is not counted
	broadcastSlack = 100 * time.Millisecond // pauses may add up to this before anybody waits
	mostPause      = 2 * time.Second
)

// pauseAfter returns the pause that follows so many bytes to so many members, or 0 if that is no broadcast.
func (m *Machine) pauseAfter(members, bytes int) time.Duration {
	work, unit := time.Duration(members)*time.Duration(deliveryBytes+bytes), time.Duration(m.cfg.BroadcastBytes)
	rate := time.Duration(m.chat.Settings().SendPerSec)
	if unit == 0 || rate == 0 || work < unit/smallestShare {
		return 0
	}
	return min(work*1e6/unit/rate*time.Microsecond, mostPause)
}

// awaitPause returns how long an account's next broadcast must wait; 0 lets it pass.
func (d *door) awaitPause(now time.Duration, uid chat.UID) time.Duration {
	return max(d.rates[usage{uid, broadcasting}]-broadcastSlack-now, 0)
}

// beginPause is for a broadcast that has passed.
func (d *door) beginPause(now time.Duration, uid chat.UID, pause time.Duration) {
	d.spend(now, usage{uid, broadcasting}, pause, 2+int(broadcastSlack/pause))
	d.broadcastUntil = max(d.broadcastUntil, d.rates[usage{uid, broadcasting}])
}

// paceCommand says why and how long a device's command must wait; 0 lets it pass. One that waits uses up neither limit.
func (m *Machine) paceCommand(now time.Duration, c *Call) (Code, time.Duration) {
	info := chat.InfoOf(c.Command)
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	pause := m.pauseAfter(m.fanOut(uid, &info)/perEvent, info.Bytes)
	if pause == 0 {
		return Rate, m.rateSend(now, c)
	}
	if after := m.door.awaitPause(now, uid); after > 0 {
		return Busy, after
	}
	after := m.rateSend(now, c)
	if after == 0 {
		m.door.beginPause(now, uid, pause)
	}
	return Rate, after
}

// pacePost says whether the leader may propose a post now. If not, the server that holds it sends it again.
// All webhooks of one maker share their pauses.
func (m *Machine) pacePost(post *chat.Post) bool {
	payer, members := m.chat.PostReach(post)
	pause := m.pauseAfter(members, len(post.Body)+len(post.Command))
	if pause == 0 {
		return true
	}
	if m.door.awaitPause(m.now, payer) > 0 {
		return false
	}
	m.door.beginPause(m.now, payer, pause)
	return true
}
