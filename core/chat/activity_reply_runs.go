package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A threadOnlyRun is a maximal range of consecutive messages that are shown only in threads. At least one top-level message lies
// between two runs, so reading n+1 runs is enough to find n top-level messages, however long the threads are.
type threadOnlyRun struct{ first, last uint64 }

// keptRuns is how many of a conversation's latest runs of consecutive thread replies are kept in memory, for computing
// unread counts. More than 200 messages by other users lie between them, so counts up to 200 are exact.
const keptRuns = 256

// active is the in-memory state of a conversation in which at least one message has a reaction, pin or thread.
type active struct {
	// runs holds the last keptRuns ranges of consecutive thread-only replies, oldest first.
	runs []threadOnlyRun
}

// HasActivity reports whether any message of a conversation has ever had a reaction, pin or thread. If not, readers can
// skip ActivityRanges and RunRanges.
func (s *State) HasActivity(id ConversationID) bool {
	c := s.threadOf(id)
	return c != nil && c.active != nil
}

func (s *State) ensureThreadRuns(c *conversation) {
	if c.active == nil {
		c.active = &active{}
		s.touchRow(threadRunsTable, rowKey{uint64(c.id)})
	}
}

// extendThreadOnlyRun records that the conversation's last message is shown only in its thread, by extending or
// starting a run of such replies.
func (s *State) extendThreadOnlyRun(c *conversation, out *Outcome) {
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: c.active.add(c.last, s.sizes.KeptRuns).row(c.id)})
	s.touchRow(threadRunsTable, rowKey{uint64(c.id)})
}

// add records a sequence number that is higher than all previous ones, and returns the run that contains it.
func (a *active) add(seq uint64, kept int) threadOnlyRun {
	if n := len(a.runs); n > 0 && a.runs[n-1].last == seq-1 {
		a.runs[n-1].last = seq
	} else {
		a.runs = append(a.runs[max(n+1-kept, 0):], threadOnlyRun{seq, seq})
	}
	return a.runs[len(a.runs)-1]
}

// unreadReplies counts the unread messages that are shown only in threads.
func (c *conversation) unreadReplies(m readMark) (n uint64) {
	if c.active == nil {
		return 0
	}
	own := m.ownSeqs.list()
	for _, r := range slices.Backward(c.active.runs) {
		if r.last <= m.lastReadSeq {
			break
		}
		first := max(r.first, m.lastReadSeq+1)
		from, _ := slices.BinarySearch(own, first)
		to, _ := slices.BinarySearch(own, r.last+1)
		n += r.last + 1 - first - uint64(to-from)
	}
	return min(n, m.unreadCount(c.last))
}

var (
	runTable = &row.Table{Name: "reply_run", Key: 2, Later: true,
		Columns: columnsOf(new(storedRun))}
	// Recovery from a corrupt store rebuilds these rows from the messages.
	runState = &table{Table: runTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
)

// storedRun is a row of runTable.
type storedRun struct {
	conversation ConversationID
	threadOnlyRun
}

func runOf(r row.Row) (v storedRun) {
	readRow(r.Values, &v)
	return v
}

func (v *storedRun) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("first", &v.first)
	c.number("last", &v.last)
}

func (r threadOnlyRun) row(id ConversationID) row.Row { return rowOf(runTable, &storedRun{id, r}) }

// A PageWindow selects a page among messages From…To of a conversation: the first Limit matching messages, or the last
// Limit if Last is set.
type PageWindow struct {
	From, To uint64
	Last     bool
	Limit    int
}

// RunRanges returns the database ranges that list the runs of thread-only replies in the window. WithoutReplies uses
// their rows to skip those replies.
func (w PageWindow) RunRanges(id ConversationID) []row.Range {
	runsUpTo := func(seq uint64, n int) row.Range {
		return row.Range{Table: runTable, Eq: int64(id), To: int64(seq), Desc: true, Limit: n}
	}
	if w.Last {
		return []row.Range{runsUpTo(w.To, w.Limit+1)}
	}
	return []row.Range{runsUpTo(w.From, 1),
		{Table: runTable, Eq: int64(id), From: int64(w.From) + 1, To: int64(w.To), Limit: w.Limit + 1}}
}

// WithoutReplies returns the sequence numbers of the window's top-level messages, given the rows of RunRanges. They are
// in descending order if Last is set.
func (w PageWindow) WithoutReplies(rows []row.Row) (seqs []uint64) {
	runs := make([]threadOnlyRun, len(rows))
	for i, r := range rows {
		runs[i] = runOf(r).threadOnlyRun
	}
	slices.SortFunc(runs, func(a, b threadOnlyRun) int { return cmp.Compare(a.first, b.first) })
	seq := w.From
	if w.Last {
		seq = w.To
	}
	for w.From <= seq && seq <= w.To && len(seqs) < w.Limit {
		passed := threadOnlyRun{seq, seq}
		if i, _ := slices.BinarySearchFunc(
			runs, seq, func(r threadOnlyRun, seq uint64) int { return cmp.Compare(r.last, seq) },
		); i < len(runs) && runs[i].first <= seq {
			passed = runs[i]
		} else {
			seqs = append(seqs, seq)
		}
		seq = passed.last + 1
		if w.Last {
			seq = passed.first - 1
		}
	}
	return seqs
}

// threadRunsTable has a row for each conversation in which a message has a reaction, pin or thread. The runs column
// stores two numbers for each run of thread-only replies: its distance from the previous run, and its length minus one.
var threadRunsTable = &row.Table{
	Name: "active_conversation", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedThreadRuns)),
}

// storedThreadRuns is a row of threadRunsTable.
type storedThreadRuns struct {
	conversation ConversationID
	runs         string
}

func (v *storedThreadRuns) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.blob("runs", &v.runs)
}

var activeState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: threadRunsTable, forget: outlivesAccounts, check: checkedElsewhere,
	// Recovery from a corrupt store rebuilds these rows from the messages and their activity rows.
	loadRow: (*State).loadThreadRuns, salvage: salvagedElsewhere,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return s.threadOf(ConversationID(key[0])).threadRunsRow(), true
	},
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.conversations {
			if c.active != nil {
				each(c.threadRunsRow())
			}
		}
		for r := range s.rooms.each {
			if r.thread.active != nil {
				each(r.thread.threadRunsRow())
			}
		}
	},
	restore: restoresAsInBackup,
}

func (c *conversation) threadRunsRow() row.Row {
	b := []byte(nil)
	before := uint64(0)
	for _, r := range c.active.runs {
		b = codec.AppendNumber(codec.AppendNumber(b, r.first-before), r.last-r.first)
		before = r.last
	}
	return rowOf(threadRunsTable, &storedThreadRuns{c.id, string(b)})
}

func (s *State) loadThreadRuns(v []row.Value) error {
	var stored storedThreadRuns
	readRow(v, &stored)
	c := s.threadOf(stored.conversation)
	if c == nil {
		return fmt.Errorf("no conversation %d", stored.conversation)
	}
	a := &active{}
	r := codec.Reader{Rest: []byte(stored.runs)}
	for before := uint64(0); len(r.Rest) > 0; {
		distance := r.Number()
		more := r.Number()
		if distance < 2 || distance > c.last-before || more > c.last-before-distance ||
			len(a.runs) == s.sizes.KeptRuns {
			return fmt.Errorf("the runs of replies %x do not fit conversation %d with %d messages",
				stored.runs, c.id, c.last)
		}
		a.runs = append(a.runs, threadOnlyRun{before + distance, before + distance + more})
		before += distance + more
	}
	if err := r.End(); err != nil {
		return fmt.Errorf("runs of conversation %d: %w", c.id, err)
	}
	c.active = a
	return nil
}
