package replica

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/wallclock"
	"parley/core/session"
	"parley/core/store"
)

// The scheduler runs on the leader and proposes scheduled messages, reminders and status expiries when they are due.
//
// An item must not be sent early because one clock is wrong, and must be neither lost nor duplicated when the leader
// changes (G23). Cluster time is unsuitable, because it stops during outages. The scheduler therefore uses the date
// that the wall clocks of a majority of the voters have reached. It proposes a chat.Fire for each item that is due by
// that date, and a chat.TellWriter for each account that must be notified, for example of a failed item. If the clocks
// return from a jump, it proposes a chat.Rewind for the reminders that have followed them.
//
// The scheduler keeps nothing that the next leader needs. An item stays in the replicated state until its Fire is
// applied, so a new leader finds all remaining work there. Apply ignores a Fire that is duplicated or out of date (see
// core/chat/scheduled_fire.go), which makes it safe to propose one again.
//
// These entries share a queue with the commands of devices, so a scheduled reply gets its evidence in the same way
// (evidence.go). The scheduler limits the entries in flight, both in total and per account, so that a large number of
// items that are due together does not delay interactive messages.

// scheduler is the leader's in-memory scheduling state. None of it is persisted.
type scheduler struct {
	// inFlight lists the entries that the scheduler has queued or proposed. It may include entries that have already
	// finished.
	inFlight    []pendingDelivery
	nextCheckAt time.Duration
	// notifyBy is the deadline for notifying authors about their scheduled messages, for example of a failure. Until
	// then, a notification waits while more of the author's messages are due.
	notifyBy time.Duration
}

// pendingDelivery is a scheduler entry that is queued for proposal, or is in the log but not applied yet.
type pendingDelivery struct {
	ask     ask
	account chat.UID
	weight  int // the approximate number of rows that the entry writes
}

// ownEntry is a queued command that originates from the leader itself, with the date for its log entry.
type ownEntry struct {
	chat.Command
	date int64
}

const (
	bytesPerRow = 256

	// maxNotifyDelay is how long a notification to an author may wait for more of their scheduled messages to be sent.
	maxNotifyDelay = 10 * time.Second
	// minRetryDelay is the shortest wait before the scheduler tries again, when the store is far behind or a rate limit
	// is exceeded.
	minRetryDelay = 20 * time.Millisecond
)

func (s *scheduler) deadline(m *Machine) time.Duration {
	if l := m.chat.Schedules(); (l.Totals().Waiting == 0 && len(l.Untold()) == 0) || !m.decides() || m.room.short {
		return never
	}
	return max(s.nextCheckAt, m.now)
}

func (s *scheduler) checkBy(at time.Duration) { s.nextCheckAt = min(s.nextCheckAt, at) }

// runDue queues the scheduled messages and reminders that are due, and polls the voters' wall clocks when more may be
// due.
func (s *scheduler) runDue(m *Machine) {
	if m.now < s.deadline(m) {
		return
	}
	s.nextCheckAt = never
	s.inFlight = slices.DeleteFunc(s.inFlight, func(f pendingDelivery) bool {
		_, isInProgress := m.door.waiting[f.ask]
		return !isInProgress
	})
	date, usableIn := m.wall.MajorityDate(m.clockHost())
	if usableIn == 0 {
		s.enqueueDue(m, date)
	} else if usableIn != never {
		s.checkBy(m.now + usableIn)
	}
	if m.now >= s.nextRoundAt(m, date) {
		m.wall.BeginRound(m.clockHost(), m.role.Term)
	}
	s.checkBy(s.nextRoundAt(m, date))
}

func (s *scheduler) nextRoundAt(m *Machine, date int64) time.Duration {
	l := m.chat.Schedules()
	at := m.wall.NextRoundAt(m.clockHost(), l.NextAuthorDue(date))
	// Work is pending, so poll the voters' clocks again before the date that a majority has confirmed becomes too old
	// to use.
	if l.FirstDue() <= date || len(l.Untold()) > 0 {
		at = min(at, m.wall.NextRoundAt(m.clockHost(), 0))
	}
	return at
}

// enqueueDue queues as many due entries as the in-flight limits allow.
func (s *scheduler) enqueueDue(m *Machine, date int64) {
	// Wait if half of the allowed backlog of unsaved entries is in use. The other half is left for interactive
	// messages.
	if m.unsavedEntries() > m.cfg.Limits.UnsavedEntries/2 {
		s.checkBy(m.now + minRetryDelay)
		return
	}
	busy := map[chat.UID]bool{}
	budget := deliveryBudget{m.chat.Schedules().MaxInFlight(), m.cfg.Limits.ScheduledWeight}
	for _, f := range s.inFlight {
		busy[f.account] = true
		budget.consume(f)
	}
	s.notifyAuthors(m, date, busy, &budget)
	for uid := range m.chat.Schedules().DueAuthors(date) {
		if budget.isFull() {
			return
		}
		if !busy[uid] {
			s.enqueueForAccount(m, uid, date, &budget)
		}
	}
	s.rewindReminders(m, busy, &budget)
}

// rewindReminders reschedules recurring reminders after the wall clocks have jumped forward and been corrected. It uses
// an upper bound on the date that a majority of the voters has reached, so that a slow clock in a minority can't cause
// a reminder to repeat.
func (s *scheduler) rewindReminders(m *Machine, busy map[chat.UID]bool, budget *deliveryBudget) {
	date := m.wall.MajorityDateAtMost(m.clockHost())
	for c, repeat := range m.chat.Schedules().Rewinds(date) {
		zone, known := m.wall.Zone(repeat.Zone, date)
		if budget.isFull() {
			return
		}
		if !known || busy[c.Account] {
			continue
		}
		if zone != nil {
			c.Next = repeat.Next(date, func(at int64) int { return wallclock.OffsetSec(zone, at) })
		}
		w := waiting{own: ownEntry{c, date}}
		w.call.DSeq = uint64(c.ID)
		budget.consume(s.enqueue(m, c.Account, w, 1))
	}
}

// deliveryBudget is the number and total weight of entries that may still be put in flight.
type deliveryBudget struct{ entries, weight int }

func (r *deliveryBudget) isFull() bool { return r.entries <= 0 || r.weight <= 0 }

func (r *deliveryBudget) consume(f pendingDelivery) {
	r.entries--
	r.weight -= f.weight
}

// notifyAuthors queues a chat.TellWriter for each account that must be told about its scheduled messages, for example
// that one has failed. It waits up to maxNotifyDelay until the account has no more messages due, so that one
// notification covers them all.
func (s *scheduler) notifyAuthors(m *Machine, date int64, busy map[chat.UID]bool, budget *deliveryBudget) {
	l := m.chat.Schedules()
	if len(l.Untold()) == 0 {
		s.notifyBy = 0
	} else if s.notifyBy == 0 {
		s.notifyBy = m.now + maxNotifyDelay
	}
	for _, uid := range l.Untold() {
		if budget.isFull() {
			return
		}
		if !busy[uid] && (m.now >= s.notifyBy || !l.HasDue(uid, date)) {
			budget.consume(s.enqueue(m, uid, waiting{own: ownEntry{chat.TellWriter{Account: uid}, date}}, 1))
			busy[uid] = true
		}
	}
	if m.now >= s.notifyBy {
		s.notifyBy = 0
	}
}

// enqueueForAccount queues an account's scheduled messages and reminders that are due, in order, as far as its rate
// limit and the in-flight budget allow.
func (s *scheduler) enqueueForAccount(m *Machine, uid chat.UID, date int64, budget *deliveryBudget) {
	l := m.chat.Schedules()
	for c, repeat := range l.DueItemsOf(uid, date, m.cfg.Limits.ScheduledPerAccount) {
		c.Fork = m.cfg.Fork
		if repeat != (chat.Repeat{}) {
			zone, known := m.wall.Zone(repeat.Zone, date)
			if !known {
				return
			}
			if zone != nil {
				c.Next = repeat.Next(date, func(at int64) int { return wallclock.OffsetSec(zone, at) })
			}
		}
		send := l.SendCommandOf(uid, c.ID)
		info := chat.InfoOf(send)
		members := m.fanOut(uid, &info) / perEvent
		if budget.isFull() || (send != nil && !s.admitSend(m, uid, m.broadcastPause(members, info.Bytes))) {
			return
		}
		w := waiting{own: ownEntry{c, date}, lookup: m.lookupOfMessage(uid, send)}
		w.call.DSeq = uint64(c.ID)
		budget.consume(s.enqueue(m, uid, w, 1+members+info.Bytes/bytesPerRow))
	}
}

// admitSend reports whether an account may send its next scheduled message now. Scheduled messages are limited by
// send-rate, so scheduling can't be used to flood a room. They have a separate token bucket, so they and the account's
// interactive messages don't delay each other.
func (s *scheduler) admitSend(m *Machine, uid chat.UID, pause time.Duration) bool {
	set := m.chat.Settings()
	if set.SendPerSec == 0 {
		return true
	}
	after := m.admitBroadcast(uid, pause, func() time.Duration {
		return m.door.spend(m.now, usage{uid, sendingScheduled}, time.Second/time.Duration(set.SendPerSec), set.SendBurst)
	})
	if after > 0 {
		s.checkBy(m.now + max(after, minRetryDelay))
	}
	return after == 0
}

// enqueue adds a scheduler entry to the proposal queue. It uses a synthetic device ID for each account, because the
// queue preserves the order of each device's commands.
func (s *scheduler) enqueue(m *Machine, uid chat.UID, w waiting, weight int) pendingDelivery {
	w.call.Device = session.DeviceID{'l', 'a', 't', 'e', 'r'}
	binary.BigEndian.PutUint64(w.call.Device[8:], uint64(uid))
	if m.door.waiting == nil {
		m.door.waiting = map[ask]callers{}
	}
	// No caller waits for this entry. The record is removed when its log position is decided or Raft rejects it.
	m.door.waiting[w.ask()] = callers{}
	m.door.batch = append(m.door.batch, w)
	f := pendingDelivery{w.ask(), uid, weight}
	s.inFlight = append(s.inFlight, f)
	return f
}

// entryOf encodes the log entry for a scheduler command, including the stored data that the leader has read for Apply
// (the evidence).
func (*scheduler) entryOf(m *Machine, w *waiting) []byte {
	e := store.Entry{Level: m.chat.Level(), Date: w.own.date, Command: chat.EncodeCommand(w.own.Command)}
	if c, fires := w.own.Command.(chat.Fire); fires && w.evidence != (chat.Evidence{}) {
		c.Evidence = string(chat.AppendEvidence(nil, w.evidence))
		if len(chat.EncodeCommand(c)) > chat.MaxCommand {
			c.Evidence = chat.EvidenceTooLarge
		}
		e.Command = chat.EncodeCommand(c)
	}
	return e.Encode()
}

// applied makes the scheduler check for due work again if the applied entry may have changed a scheduled message or
// reminder, or completed a delivery.
func (s *scheduler) applied(m *Machine) {
	if len(m.outcome.NotifyChanged) > 0 || len(s.inFlight) > 0 || len(m.chat.Schedules().Untold()) > 0 {
		s.nextCheckAt = 0
	}
}

// clockRead triggers another check, because there is new information about the date or a time zone.
func (s *scheduler) clockRead() { s.nextCheckAt = 0 }

func (s *scheduler) deposed() { *s = scheduler{} }

// addUsage adds the entries in flight. Each account's entries are adjacent, and the last entry may exceed the weight.
func (s *scheduler) addUsage(u *Usages, l *Limits, sizes chat.Sizes) {
	var weight, run, longestRun int
	for i := 1; i < len(s.inFlight); i++ {
		weight += s.inFlight[i-1].weight
		run++
		if s.inFlight[i].account != s.inFlight[i-1].account {
			run = 0
		}
		longestRun = max(longestRun, run)
	}
	u.Add("scheduled entries in flight", len(s.inFlight), sizes.FiredAtOnce)
	u.Add("rows of scheduled entries in flight", weight, l.ScheduledWeight)
	u.Add("scheduled entries of one account in flight", longestRun+1, l.ScheduledPerAccount)
}

func (s *scheduler) clone() scheduler {
	c := *s
	c.inFlight = slices.Clone(s.inFlight)
	return c
}

// summary describes the state for Machine.Hash. It is empty if nothing has been scheduled.
func (s *scheduler) summary() string {
	if s.nextCheckAt == 0 && s.notifyBy == 0 && len(s.inFlight) == 0 {
		return ""
	}
	return fmt.Sprint(*s)
}

// ScheduledStatus summarises the scheduled messages, reminders and status expiries.
type ScheduledStatus struct {
	// Waiting is the number of scheduled messages, reminders and status expiries that are not due yet or have yet to be
	// sent.
	Waiting      int
	Failed, Held int

	// Unconfirmed means that the cluster was restored from a backup. It doesn't send the scheduled messages and
	// reminders from that backup until an operator confirms the restore.
	Unconfirmed bool
	// OverdueMs is how long the oldest unsent scheduled message or reminder has been due, by this server's clock. It is
	// set only on the leader.
	OverdueMs int64
}

func (s *scheduler) status(m *Machine) ScheduledStatus {
	l := m.chat.Schedules()
	t := l.Totals()
	status := ScheduledStatus{Waiting: t.Waiting, Failed: t.Failed, Held: t.Held,
		Unconfirmed: l.AwaitsConfirmation(m.cfg.Fork)}
	if t.Waiting > 0 && m.leads() {
		status.OverdueMs = max(m.date-l.FirstDue(), 0)
	}
	return status
}
