package replica

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// This file is the only path by which the replica reads rows from the store.
//
// Step never blocks, so the replica keeps applying entries while a read is in progress, and the rows may be out of date
// when they arrive. Every read therefore follows the same steps: startRead issues it, validate compares the result with
// the current state, and the reader either takes the rows or starts again. A read can be overtaken in four ways:
//
//   - An entry changes the rows, as an edit does. The overlay keeps such changes until the result arrives, and
//     view.current merges them in.
//   - An erasure covers the messages. Their rows may be missing, which must not be mistaken for corruption, and their
//     text must not be returned. The reader is told to start again.
//   - An entry deletes rows from a range with a limit. The overlay cannot supply the rows beyond the limit, so the
//     range would appear to end early. The reader starts again, unless it accepts a short result.
//   - A snapshot replaces all rows. All pending results are discarded (see restartReads).
//
// Validation and use happen within one Step, so no entry can be applied between them.

// A reader is whoever waits for rows: a query or a feed, the notifier, the sweeper, the expirer, the thread indexer,
// or a command that needs evidence.
type reader interface {
	// pending is where it keeps the result of startRead.
	pending() *storeRead
	// needs says what must still hold when the rows come.
	needs() need
	// take goes on with rows that are valid.
	take(m *Machine, v view, out *Output)
	// overtaken is called in place of take. The reader begins anew, with what is left to read. If after is not 0, that
	// is of no use before the store has this entry.
	overtaken(m *Machine, after raft.Index)
}

// readers yields all that may have a read under way. Answers, the overlay and snapshots go by this one list.
func (m *Machine) readers(yield func(reader) bool) {
	for i := range m.fetches.out {
		if !yield(&m.fetches.out[i]) {
			return
		}
	}
	for i := range m.door.batch {
		if !yield(&m.door.batch[i]) {
			return
		}
	}
	sweeper, expirer := m.erasure.readers()
	for _, r := range [...]reader{&m.notifier, sweeper, expirer, &m.threads} {
		if !yield(r) {
			return
		}
	}
}

// storeRead is a Fetch that is out. A reader gives it up by forgetting it: the answer is then ignored.
type storeRead struct {
	id       uint64     // 0: none is out
	at       raft.Index // the overlay keeps what came after this until the answer comes, …
	asStored bool       // … unless the reader hears of changes in another way, and never asks for view.current
	ranges   []row.Range
}

// need is what a reader relies on.
type need struct {
	conversation chat.ConversationID // its messages …
	from         uint64              // … from this one on are not erased; 0: it relies on no message
	evenErased   bool                // they may be erased, as long as the sweep has not deleted their rows
	mayEndEarly  bool                // a range with a limit may come out short
}

func (m *Machine) startRead(ranges []row.Range, out *Output) storeRead {
	m.fetches.nextID++
	r := storeRead{id: m.fetches.nextID, at: m.store.durable, ranges: ranges}
	out.Fetches = append(out.Fetches, Fetch{ID: r.id, At: r.at, Ranges: ranges})
	return r
}

// fetched takes the store's answer.
func (m *Machine) fetched(in Fetched, out *Output) {
	r := m.readerOf(in.ID)
	// the latter is from a snapshot that the store has installed. It says so next
	if r == nil || in.Rows.Index > m.applied {
		return
	}
	if _, hasTurn := r.(*fetch); hasTurn {
		f := m.fetches.remove(in.ID)
		defer m.turns.loads(f.place, -f.loading)
		r = &f
	}
	read := *r.pending()
	if in.Rows.Index < read.at || len(in.Rows.Sets) != len(read.ranges) {
		invariant(false, "fetch %d asked for %d sets at %d, got %d at %d",
			read.id, len(read.ranges), read.at, len(in.Rows.Sets), in.Rows.Index)
	}
	r.pending().id = 0
	if read.asStored {
		m.validate(r, view{ranges: read.ranges, rows: in.Rows}, out)
		return
	}
	m.validate(r, view{read.ranges, in.Rows, &m.overlay}, out)
	m.dropOverlay()
}

func (m *Machine) readerOf(id uint64) reader {
	for r := range m.readers {
		if id != 0 && r.pending().id == id {
			return r
		}
	}
	return nil
}

// validate gives a reader its rows, or tells it that it was overtaken.
func (m *Machine) validate(r reader, v view, out *Output) {
	if after, ok := v.meets(m, r.needs()); ok {
		r.take(m, v, out)
	} else {
		r.overtaken(m, after)
	}
}

// isLost says that an erasure has taken messages that are needed.
func (n need) isLost(s *chat.State) bool {
	if n.evenErased {
		return s.Outdated(chat.Piece{Conversation: n.conversation, From: n.from})
	}
	return n.from != 0 && n.from <= s.ErasedThrough(n.conversation)
}

// restartReads gives up all reads when a snapshot has replaced the rows. Queries get a new turn. The other readers are
// served by duties, which ask again when they find no read under way.
func (m *Machine) restartReads() {
	m.fetches.restart(m)
	for r := range m.readers {
		*r.pending() = storeRead{}
	}
}

// dropOverlay forgets rows that are stored, unless a view may still be under way that lacks them.
func (m *Machine) dropOverlay() {
	upTo := m.store.durable
	for r := range m.readers {
		if read := r.pending(); read.id != 0 && !read.asStored {
			upTo = min(upTo, read.at)
		}
	}
	m.overlay.drop(upTo)
}

// view is the answer to some ranges. It is valid only until take returns.
type view struct {
	ranges  []row.Range
	rows    Rows
	overlay *overlay // nil: the read is asStored
}

// viewOf is for rows that were in memory, so that the store was not asked.
func viewOf(rows []row.Row) view { return view{rows: Rows{Sets: [][]row.Row{rows}}} }

// meets says whether the rows are of use to a reader with this need. after is as in reader.overtaken.
func (v view) meets(m *Machine, n need) (after raft.Index, ok bool) {
	if n.isLost(m.chat) {
		return 0, false
	}
	if !n.mayEndEarly {
		after = m.overlay.shortenedAt(v.ranges, v.rows)
	}
	return after, after == 0
}

// next takes the first count ranges out of a view, and validates them by themselves. It is for a read of unrelated
// messages, of which one may be overtaken while the others are good.
func (v *view) next(m *Machine, count int, n need) (first view, ok bool) {
	first = view{v.ranges[:count], Rows{v.rows.Index, v.rows.Sets[:count]}, v.overlay}
	v.ranges = v.ranges[count:]
	v.rows.Sets = v.rows.Sets[count:]
	_, ok = first.meets(m, n)
	return first, ok
}

// current gives the rows of all ranges as they are now.
func (v view) current() []row.Row { return v.currentFrom(0) }

// currentFrom leaves out the ranges before the i-th.
func (v view) currentFrom(i int) (rows []row.Row) {
	for ; i < len(v.ranges); i++ {
		rows = append(rows, v.currentOf(i)...)
	}
	return rows
}

func (v view) currentOf(i int) []row.Row {
	return v.overlay.merge(v.ranges[i], v.rows.Index, v.rows.Sets[i])
}

// stored gives the rows of the i-th range as the store had them, and allStored those of all ranges. That saves a search
// of the overlay. It is right only for columns that never change, or if the changes are read too.
func (v view) stored(i int) []row.Row { return v.rows.Sets[i] }
func (v view) allStored() []row.Row   { return slices.Concat(v.rows.Sets...) }

var errRowMissing = errors.New("its row is missing")

// messageIn reads the answer to a chat.MessageAt, which must be a certain message.
func messageIn(rows []row.Row, id chat.ConversationID, seq uint64) (chat.Message, error) {
	if len(rows) != 1 {
		return chat.Message{}, errRowMissing
	}
	msg, err := chat.MessageOf(rows[0])
	if err == nil && (msg.Conversation != id || msg.Seq != seq) {
		err = fmt.Errorf("message %d of conversation %d is in its place", msg.Seq, msg.Conversation)
	}
	return msg, err
}
