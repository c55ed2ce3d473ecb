package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// This file gathers the stored data that Apply needs for chat.MarkRead. A user's own messages don't count as unread,
// but a read marker remembers only the most recent ones. If the marker is placed before those, the leader counts the
// user's messages in the store before it proposes the command (see evidence.go).

// ownMessageCounter tracks the leader's progress in counting a user's own messages, which don't count as unread. It
// counts one batch of messages at a time, with two reads: first the log indexes of the messages, then the
// messages. The counted data is immutable, so later entries can't invalidate it.
type ownMessageCounter struct {
	chat.OwnCount
	author         chat.UID
	cost           time.Duration
	countedThrough uint64 // the last sequence number that has been counted
	storedThrough  uint64 // the last sequence number whose log index is being read
	// logIndexes holds the log indexes of the next batch of messages to count. It is nil until they have been read.
	logIndexes []uint64
	// overlayRows holds the rows for the current read that were found in memory and need not come from the store.
	overlayRows []row.Row
}

func (m *Machine) ownMessageCounterFor(c *Call) ownMessageCounter {
	mark, ok := c.Command.(chat.MarkRead)
	if !ok {
		return ownMessageCounter{}
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	count := m.chat.OwnCountRange(uid, mark)
	return ownMessageCounter{OwnCount: count, author: uid, countedThrough: count.After}
}

func (c *ownMessageCounter) inProgress() bool { return c.countedThrough < c.To }

// batchEnd returns the sequence number of the last message in the next batch to count.
func (c *ownMessageCounter) batchEnd(l *Limits) uint64 {
	return min(c.To, c.countedThrough+uint64(l.LoadingPerUser))
}

// continueCount counts a user's own messages from rows in memory, until the count is complete or a read from the store
// has started.
func (m *Machine) continueCount(w *waiting, out *Output) {
	for l := &w.lookup; l.count.inProgress() && l.read.id == 0 && m.fatal == ""; {
		if w.needs().isLost(m.chat) {
			w.overtaken(m, 0)
		} else if ranges := l.count.nextRanges(m); len(ranges) > 0 {
			m.startLookupRead(l, ranges, out)
		} else {
			m.handleCountRows(w, nil)
		}
	}
}

// nextRanges returns the ranges that the next step must read from the store. It puts the rows that are available
// in memory into c.overlayRows.
func (c *ownMessageCounter) nextRanges(m *Machine) (ranges []row.Range) {
	c.overlayRows = nil
	for _, index := range c.logIndexes {
		r := chat.MessageAt(index)
		if unsaved, ok := m.overlay.find(r, raft.Index(index)); ok {
			c.overlayRows = append(c.overlayRows, unsaved)
		} else {
			ranges = append(ranges, r)
		}
	}
	if c.logIndexes != nil {
		return ranges
	}
	from, to := c.countedThrough+1, c.batchEnd(&m.cfg.Limits)
	recent := m.chat.Places(c.Conversation, from, to)
	if uint64(len(recent)) > to-from {
		c.logIndexes = recent
		return c.nextRanges(m)
	}
	// End this batch of messages with the last block of log indexes that is in the store. The more recent indexes are
	// left for the next batch, whether they are still in memory by then or not.
	blocks := chat.ThreadRange(c.Conversation, from, to-uint64(len(recent)))
	for r := blocks; r.From <= blocks.To; r.From++ {
		r.To = r.From
		if rows := m.overlay.merge(r, m.overlay.floor, nil); len(rows) > 0 {
			c.overlayRows = append(c.overlayRows, rows...)
		} else {
			ranges = append(ranges, r)
		}
	}
	c.storedThrough = to - uint64(len(recent))
	return ranges
}

// handleCountRows advances the count of a user's own messages with the rows of one read.
func (m *Machine) handleCountRows(w *waiting, rows []row.Row) {
	c := &w.lookup.count
	rows = slices.Concat(rows, c.overlayRows)
	if err := c.handleRows(rows); err != nil {
		m.stop("count messages of conversation %d after %d: %v; verify the store", c.Conversation, c.countedThrough, err)
	}
	if !c.inProgress() {
		// Charge the account's write quota, so that the cost delays its commands.
		m.shares.chargeWrite(m, c.author, c.cost)
	}
}

func (c *ownMessageCounter) handleRows(rows []row.Row) (err error) {
	if c.logIndexes == nil {
		slices.SortFunc(rows, func(a, b row.Row) int { return row.CompareKeys(a.Table, a.Values, b.Values) })
		c.logIndexes, err = chat.PlacesOf(rows, c.Conversation, c.countedThrough+1, c.storedThrough)
		return err
	}
	if len(rows) != len(c.logIndexes) {
		return fmt.Errorf("%d rows where %d belong", len(rows), len(c.logIndexes))
	}
	for _, r := range rows {
		c.cost += costOfMessage + time.Duration(chat.BodySize(r))*costOfReading
		msg, bad := chat.MessageOf(r)
		err = cmp.Or(err, bad)
		if msg.Author == c.author {
			c.Own++
		}
	}
	c.countedThrough += uint64(len(rows))
	c.logIndexes = nil
	c.overlayRows = nil
	return err
}
