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

// counting is how far the leader is with counting a caller's own messages for a chat.MarkRead. It reads a piece at a
// time, in two steps: where the messages are, then the messages. Nothing that it counts ever changes.
type counting struct {
	chat.OwnCount
	author chat.UID
	cost   time.Duration
	done   uint64    // the messages up to here are counted
	stored uint64    // the first step asks for the places up to here
	places []uint64  // of the next piece; nil: they are read first
	atHand []row.Row // rows of this step that the store was not asked for
}

// maxCountings is how many commands are counted for at once. They take no place from edits.
const maxCountings = 2

func (m *Machine) countingFor(c *Call) counting {
	mark, ok := c.Command.(chat.MarkRead)
	if !ok {
		return counting{}
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	count := m.chat.ToCount(uid, mark)
	return counting{OwnCount: count, author: uid, done: count.After}
}

func (c *counting) open() bool { return c.done < c.To }

// pieceEnd is the last message of the next piece.
func (c *counting) pieceEnd() uint64 { return min(c.To, c.done+loadingEach) }

// count goes on until the evidence is there or the store is asked.
func (m *Machine) count(w *waiting, out *Output) {
	for l := &w.lookup; l.count.open() && l.read.id == 0 && m.fatal == ""; {
		if w.needs().isLost(m.chat) {
			w.overtaken(m, 0)
		} else if ranges := m.toRead(&l.count); len(ranges) > 0 {
			m.askStore(l, ranges, out)
		} else {
			m.counted(w, nil)
		}
	}
}

// toRead gives what the next step needs of the store, and puts the other rows into c.atHand.
func (m *Machine) toRead(c *counting) (ranges []row.Range) {
	c.atHand = nil
	for _, index := range c.places {
		r := chat.MessageAt(index)
		if said, ok := m.overlay.find(r, raft.Index(index)); ok {
			c.atHand = append(c.atHand, said)
		} else {
			ranges = append(ranges, r)
		}
	}
	if c.places != nil {
		return ranges
	}
	from, to := c.done+1, c.pieceEnd()
	recent := m.chat.Places(c.Conversation, from, to)
	if uint64(len(recent)) > to-from {
		c.places = recent
		return m.toRead(c)
	}
	// The piece ends with the stored blocks. The places behind them are taken next, wherever they are by then.
	blocks := chat.ThreadRange(c.Conversation, from, to-uint64(len(recent)))
	for r := blocks; r.From <= blocks.To; r.From++ {
		r.To = r.From
		if rows := m.overlay.merge(r, m.overlay.floor, nil); len(rows) > 0 {
			c.atHand = append(c.atHand, rows...)
		} else {
			ranges = append(ranges, r)
		}
	}
	c.stored = to - uint64(len(recent))
	return ranges
}

// counted takes the rows of a step.
func (m *Machine) counted(w *waiting, rows []row.Row) {
	c := &w.lookup.count
	rows = slices.Concat(rows, c.atHand)
	if err := c.take(rows); err != nil {
		m.stop("count messages of conversation %d after %d: %v; verify the store", c.Conversation, c.done, err)
	}
	if !c.open() {
		m.charge(&person{who: who{uid: c.author}}, writing, c.cost) // the account's commands wait for it
	}
}

func (c *counting) take(rows []row.Row) (err error) {
	if c.places == nil {
		slices.SortFunc(rows, func(a, b row.Row) int { return row.CompareKeys(a.Table, a.Values, b.Values) })
		c.places, err = chat.PlacesOf(rows, c.Conversation, c.done+1, c.stored)
		return err
	}
	if len(rows) != len(c.places) {
		return fmt.Errorf("%d rows where %d belong", len(rows), len(c.places))
	}
	for _, r := range rows {
		c.cost += costOfMessage + time.Duration(chat.BodySize(r))*costOfReading
		msg, bad := chat.MessageOf(r)
		err = cmp.Or(err, bad)
		if msg.Author == c.author {
			c.Own++
		}
	}
	c.done += uint64(len(rows))
	c.places = nil
	c.atHand = nil
	return err
}
