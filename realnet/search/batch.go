package search

import (
	"cmp"
	"math"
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
	body         string   // its present text; empty: it has none
	edited       bool     // the index may have an earlier text
	author       chat.UID // an edit has neither this …
	date         int64    // … nor this
	inThread     bool     // it is a reply, or has replies. With edited, that is all that may have changed
	keepsFiles   bool     // it has files that its edited text no longer names
	reminds      chat.UID // the account to which the servers have written it; 0: it is no reminder or notice of theirs
}

// owner is the account whose erasure takes the message.
func (d *document) owner() chat.UID { return cmp.Or(d.author, d.reminds) }

func documentOf(m *chat.Message) document {
	return document{
		entry: m.Index, conversation: m.Conversation, seq: m.Seq, body: m.Body, author: m.Author, date: m.Date,
		inThread: m.Placement != chat.InConversation,
	}
}

// position is how far an index has followed the log. Edits have a number of their own, so that an index which lacks
// many messages can forget a text without catching up first.
type position struct {
	messages raft.Index // it has the messages up to here, except those in gaps …
	edits    raft.Index // … and none with a text that was replaced up to here
}

// through is the last entry up to which nothing is missing outside of gaps.
func (p position) through() raft.Index { return min(p.messages, p.edits) }

// batch is what the entries behind some position change in the index.
type batch struct {
	position             // that the index has afterwards
	documents []document // by entry
	audiences map[chat.ConversationID]chat.Audience
	erased    *erasures      // as of stored, or later
	roots     map[place]bool // of the replies among the documents
	bytes     int
	stored    raft.Index // how far the store is

	gap   entryRange // the newest gap before this batch, if any: see backfill.go
	fills entryRange // the entries of that gap which the batch covers; zero if the batch follows the log
}

func newBatch(at position) *batch {
	return &batch{position: at, audiences: map[chat.ConversationID]chat.Audience{}, roots: map[place]bool{}}
}

// A read of the store is short, as clients' reads wait for it. A transaction is long, as FTS5 makes a segment of each.
const (
	rowsAtOnce  = 128
	batchBytes  = 1 << 20
	perDocument = 128 // bytes beside its body
)

// readBatch reads what follows a position. Messages and edits are stored in log order until they are erased, so it
// makes no difference whether they came in entries, in a snapshot or from a backup.
func readBatch(rows Rows, after position, known *erasures) (b *batch, err error) {
	b = newBatch(after)
	for more := true; more; more = b.through() < b.stored && b.bytes < batchBytes {
		if err := b.readMore(rows); err != nil {
			return nil, err
		}
	}
	return b, b.complete(rows, known)
}

// complete reads everything else that is needed to index the batch's documents.
func (b *batch) complete(rows Rows, known *erasures) (err error) {
	if err := b.markRoots(rows); err != nil {
		return err
	}
	// FTS5 is slow out of order
	slices.SortStableFunc(b.documents, func(x, y document) int { return cmp.Compare(x.entry, y.entry) })
	if b.erased, err = known.refresh(rows); err != nil {
		return err
	}
	if err := b.readAudiences(rows); err != nil {
		return err
	}
	b.markReminders()
	return nil
}

// markReminders finds the messages without an author in an account's conversation with itself.
func (b *batch) markReminders() {
	for i := range b.documents {
		d := &b.documents[i]
		if pair := b.audiences[d.conversation].Pair; !d.edited && d.author == 0 && pair[0] == pair[1] {
			d.reminds = pair[0]
		}
	}
}

func (b *batch) readMore(rows Rows) error {
	ranges := []row.Range{chat.ChangesAfter(uint64(b.messages), rowsAtOnce)[0],
		chat.EditLogRange(uint64(b.edits)+1, math.MaxInt64)}
	ranges[1].Limit = rowsAtOnce
	view, err := rows(ranges)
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
	var documents []document
	for _, e := range edits {
		if e.Message <= uint64(b.messages) { // a later message is read with its present text
			documents = append(documents,
				document{entry: e.Message, conversation: e.Conversation, seq: e.Seq, edited: true})
		}
	}
	documents = append(documents, b.documentsOf(messages)...)
	b.position = position{view.Index, view.Index}
	b.stored = view.Index
	if len(messages) == rowsAtOnce {
		b.messages = raft.Index(messages[rowsAtOnce-1].Index)
	}
	if len(edits) == rowsAtOnce {
		b.edits = raft.Index(edits[rowsAtOnce-1].Index)
	}
	return b.addWithPresentTexts(rows, documents)
}

// documentsOf converts messages, and adds the roots of the replies among them to b.roots.
func (b *batch) documentsOf(messages []chat.Message) (documents []document) {
	for _, m := range messages {
		if !m.Notice {
			documents = append(documents, documentOf(&m))
		}
		if m.Placement != chat.InConversation {
			b.roots[place{m.Conversation, m.ReplyTo}] = true
		}
	}
	return documents
}

// addWithPresentTexts adds documents, each with the text of its newest edit if it has one. The row of such a message
// holds chat.ReplacedBody, or a first text that the sweep has yet to blank.
func (b *batch) addWithPresentTexts(rows Rows, documents []document) error {
	if len(documents) == 0 {
		return nil
	}
	view, err := rows(editRanges(documents))
	if err != nil {
		return err
	}
	newest, err := decodeAll(slices.Concat(view.Sets...), chat.RevisionOf)
	texts := map[uint64]string{}
	for _, e := range newest {
		texts[e.Message] = e.Body
	}
	if err != nil {
		return err
	}
	withFiles, err := editedWithFiles(rows, newest)
	for _, d := range documents {
		if text, edited := texts[d.entry]; edited {
			d.body = text
		}
		d.keepsFiles = withFiles[d.entry]
		b.add(d)
	}
	return err
}

// editRanges asks for the edits of documents. Messages that follow each other in a conversation share a range.
func editRanges(documents []document) (ranges []row.Range) {
	last := map[chat.ConversationID]int{}
	for _, d := range documents {
		if i, ok := last[d.conversation]; ok && ranges[i].To+1 == int64(d.seq) {
			ranges[i].To++
		} else {
			last[d.conversation] = len(ranges)
			ranges = append(ranges, chat.EditRange(d.conversation, d.seq, d.seq))
		}
	}
	return ranges
}

func (b *batch) add(d document) {
	b.documents = append(b.documents, d)
	b.bytes += d.bytes()
}

func (d *document) bytes() int { return perDocument + len(d.body) }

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
