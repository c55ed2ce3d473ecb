package replica

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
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

// A reader is anything that waits for rows from the store: a query, a feed, the notifier, the sweeper, the expirer, the
// thread indexer, or a command that needs evidence.
type reader interface {
	// pending returns the field in which the reader keeps the result of startRead.
	pending() *storeRead
	// needs returns the conditions that must still hold when the rows arrive.
	needs() need
	// take handles rows that have passed validation.
	take(m *Machine, v view, out *Output)
	// overtaken is called instead of take if validation fails. The reader should start again with whatever remains to
	// be read. If after is not 0, retrying is pointless until the store has saved that entry.
	overtaken(m *Machine, after raft.Index)
}

// readers yields every reader that may have a read in progress. Dispatching results, trimming the overlay and
// restarting after a snapshot all use this one list.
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

// storeRead is a read from the store (a Fetch) that is in progress. A reader cancels it by discarding it, and the
// result is then ignored.
type storeRead struct {
	id uint64 // 0 if no read is in progress
	// at is the last log index that had been saved when the read started. The in-memory overlay keeps all later row
	// changes until the result arrives.
	at raft.Index
	// asStored means that the reader uses the rows exactly as the store returns them and learns of later changes in
	// another way. The in-memory overlay then need not keep those changes for it.
	asStored bool
	ranges   []row.Range
}

// need describes the conditions under which the result of a read is still valid.
type need struct {
	conversation chat.ConversationID // the conversation that from refers to
	// from is the sequence number of the first message that must not be erased, or 0 if the reader depends on no
	// message.
	from uint64
	// allowErased accepts erased messages, as long as their database rows have not been deleted yet.
	allowErased bool
	// mayEndEarly accepts a result that is shorter than a range's limit because rows were deleted during the read.
	mayEndEarly bool
}

func (m *Machine) startRead(ranges []row.Range, out *Output) storeRead {
	m.fetches.nextID++
	r := storeRead{id: m.fetches.nextID, at: m.store.durable, ranges: ranges}
	out.Fetches = append(out.Fetches, Fetch{ID: r.id, At: r.at, Ranges: ranges})
	return r
}

// fetched validates the result of a Fetch and passes it to its reader.
func (m *Machine) fetched(in Fetched, out *Output) {
	r := m.readerOf(in.ID)
	// Ignore the result if the read was cancelled. Also ignore rows that are ahead of the applied index: they come from
	// a snapshot whose installation the store is about to report.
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

// validate passes the rows from the store to their reader if they are still valid. Otherwise it tells the reader that a
// later entry has invalidated them.
func (m *Machine) validate(r reader, v view, out *Output) {
	if after, ok := v.isValidFor(m, r.needs()); ok {
		r.take(m, v, out)
	} else {
		r.overtaken(m, after)
	}
}

// isLost reports whether an erasure has removed messages that the reader needs.
func (n need) isLost(s *chat.State) bool {
	if n.allowErased {
		return s.Erasure().IsSweepBatchStale(chat.SweepBatch{Conversation: n.conversation, From: n.from})
	}
	return n.from != 0 && n.from <= s.Erasure().ErasedThrough(n.conversation)
}

// restartReads cancels all reads after a snapshot has replaced the rows. Queries are queued again. The other readers
// are driven by tasks, which start a new read when they find none in progress.
func (m *Machine) restartReads() {
	m.fetches.restart(m)
	for r := range m.readers {
		*r.pending() = storeRead{}
	}
}

// dropOverlay removes saved rows from the overlay, except those that a read in progress may have missed.
func (m *Machine) dropOverlay() {
	upTo := m.store.durable
	for r := range m.readers {
		if read := r.pending(); read.id != 0 && !read.asStored {
			upTo = min(upTo, read.at)
		}
	}
	m.overlay.drop(upTo)
}

// view is the result of reading some row ranges from the store, with access to the changes applied since. It is valid
// only until the reader's take method returns.
type view struct {
	ranges []row.Range
	rows   store.Rows
	// overlay holds the row changes that the store's result may be missing. It is nil if the reader wants the rows as
	// stored.
	overlay *overlay
}

// viewOf wraps rows that were found in memory without reading the store.
func viewOf(rows []row.Row) view { return view{rows: store.Rows{Sets: [][]row.Row{rows}}} }

// isValidFor reports whether the rows still meet a reader's conditions. If they don't and after is not 0, retrying is
// pointless until the store has saved the entry at that index.
func (v view) isValidFor(m *Machine, n need) (after raft.Index, ok bool) {
	if n.isLost(m.chat) {
		return 0, false
	}
	if !n.mayEndEarly {
		after = m.overlay.shortenedAt(v.ranges, v.rows)
	}
	return after, after == 0
}

// splitOffRanges removes the first count ranges from the view, validates them separately and returns them. It is for
// reads of unrelated messages, where one may have been erased while the others are still valid.
func (v *view) splitOffRanges(m *Machine, count int, n need) (first view, ok bool) {
	first = view{v.ranges[:count], store.Rows{Index: v.rows.Index, Sets: v.rows.Sets[:count]}, v.overlay}
	v.ranges = v.ranges[count:]
	v.rows.Sets = v.rows.Sets[count:]
	_, ok = first.isValidFor(m, n)
	return first, ok
}

// current returns the rows of all ranges, merged with the overlay so that they reflect the current state.
func (v view) current() []row.Row { return v.currentFrom(0) }

// currentFrom returns the current rows of the ranges from the i-th onwards.
func (v view) currentFrom(i int) (rows []row.Row) {
	for ; i < len(v.ranges); i++ {
		rows = append(rows, v.currentOf(i)...)
	}
	return rows
}

func (v view) currentOf(i int) []row.Row {
	return v.overlay.merge(v.ranges[i], v.rows.Index, v.rows.Sets[i])
}

// stored returns the rows of the i-th range as the store returned them, and allStored does so for all ranges. This
// avoids searching the overlay, but is correct only for immutable columns or if the caller also reads the changes.
func (v view) stored(i int) []row.Row { return v.rows.Sets[i] }
func (v view) allStored() []row.Row   { return slices.Concat(v.rows.Sets...) }

var errRowMissing = errors.New("its row is missing")

// decodeExpectedMessage decodes the result of a chat.MessageAt, and checks that it is message seq of conversation id.
func decodeExpectedMessage(rows []row.Row, id chat.ConversationID, seq uint64) (chat.Message, error) {
	if len(rows) != 1 {
		return chat.Message{}, errRowMissing
	}
	msg, err := chat.MessageOf(rows[0])
	if err == nil && (msg.Conversation != id || msg.Seq != seq) {
		err = fmt.Errorf("message %d of conversation %d is in its place", msg.Seq, msg.Conversation)
	}
	return msg, err
}

// lastIDBefore returns the ID of the last read that began before the Step that produced out.
func (f *fetches) lastIDBefore(out *Output) uint64 { return f.nextID - uint64(len(out.Fetches)) }
