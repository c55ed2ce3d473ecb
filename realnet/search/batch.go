package search

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// Rows reads a server's store: see replica.Store.
type Rows func([]row.Range) (replica.Rows, error)

// document is a message as the index sees it.
type document struct {
	entry        uint64
	conversation chat.ConversationID
	seq          uint64
	body         string   // empty: it was taken back
	edited       bool     // the index may have an earlier text
	author       chat.UID // an edit has neither this …
	date         int64    // … nor this
}

// batch is what the entries behind some index, up to through, change in the index.
type batch struct {
	documents []document // by entry; edits after their message
	audiences map[chat.ConversationID]chat.Audience
	bytes     int
	through   raft.Index
	stored    raft.Index // how far the store is
}

// A read of the store is short, as clients' reads wait for it. A transaction is long, as FTS5 makes a segment of each.
const (
	rowsAtOnce  = 128
	batchBytes  = 1 << 20
	perDocument = 128 // bytes beside its body
)

// readBatch reads what follows an index. Messages and edits are stored in log order for ever, so it makes no difference whether
// they came in entries, in a snapshot or from a backup.
func readBatch(rows Rows, after raft.Index) (*batch, error) {
	b := &batch{through: after, audiences: map[chat.ConversationID]chat.Audience{}}
	for more := true; more; more = b.through < b.stored && b.bytes < batchBytes {
		if err := b.readMore(rows); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(b.documents, func(x, y document) int { return cmp.Compare(x.entry, y.entry) }) // FTS5 is slow out of order
	return b, b.readAudiences(rows)
}

func (b *batch) readMore(rows Rows) error {
	view, err := rows(chat.ChangesAfter(uint64(b.through), rowsAtOnce))
	if err != nil {
		return err
	}
	messages, err := decodeAll(view.Sets[0], chat.MessageOf)
	if err != nil {
		return err
	}
	edits, err := decodeAll(view.Sets[1], chat.RevisionOf)
	if err != nil {
		return err
	}
	through := uint64(view.Index)
	if len(messages) == rowsAtOnce {
		through = messages[rowsAtOnce-1].Index
	}
	if len(edits) == rowsAtOnce {
		through = min(through, edits[rowsAtOnce-1].Index)
	}
	for _, m := range messages {
		if m.Index <= through && !m.Notice {
			b.add(document{entry: m.Index, conversation: m.Conversation, seq: m.Seq, body: m.Body, author: m.Author, date: m.Date})
		}
	}
	b.through, b.stored = raft.Index(through), view.Index
	return b.readEdits(rows, slices.DeleteFunc(edits, func(e chat.Revision) bool { return e.Index > through }))
}

// readEdits adds the newest text of each message that was edited.
func (b *batch) readEdits(rows Rows, edits []chat.Revision) error {
	if len(edits) == 0 {
		return nil
	}
	var ranges []row.Range
	for _, e := range edits {
		ranges = append(ranges, chat.EditRange(e.Conversation, e.Seq, e.Seq))
	}
	view, err := rows(ranges)
	if err != nil {
		return err
	}
	newest, err := decodeAll(slices.Concat(view.Sets...), chat.RevisionOf)
	for _, e := range newest {
		b.add(document{entry: e.Message, conversation: e.Conversation, seq: e.Seq, body: e.Body, edited: true})
	}
	return err
}

func (b *batch) add(d document) {
	b.documents = append(b.documents, d)
	b.bytes += perDocument + len(d.body)
}

// entryRange is the entries from one on, and below another.
type entryRange struct{ from, before uint64 }

// days gives the range of the batch's new messages for each day, counted from 1970 in UTC.
func (b *batch) days() map[int64]entryRange {
	days := map[int64]entryRange{}
	for _, d := range b.documents {
		if day := d.date / dayMs; !d.edited {
			days[day] = entryRange{cmp.Or(days[day].from, d.entry), d.entry + 1}
		}
	}
	return days
}

func (b *batch) readAudiences(rows Rows) error {
	var ids []chat.ConversationID
	for _, d := range b.documents {
		ids = append(ids, d.conversation)
	}
	slices.Sort(ids)
	for some := range slices.Chunk(slices.Compact(ids), rowsAtOnce) {
		view, err := rows(chat.AudienceRanges(some))
		if err != nil {
			return err
		}
		for _, r := range slices.Concat(view.Sets...) {
			id, audience := chat.AudienceOf(r)
			b.audiences[id] = audience
		}
	}
	return nil
}

func decodeAll[T any](rows []row.Row, decode func(row.Row) (T, error)) (list []T, err error) {
	list = make([]T, len(rows))
	for i, r := range rows {
		if list[i], err = decode(r); err != nil {
			return nil, err
		}
	}
	return list, nil
}
