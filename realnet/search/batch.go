package search

import (
	"cmp"
	"math"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// Rows reads ranges of rows from a server's store. See store.Store.
type Rows func([]row.Range) (store.Rows, error)

// document holds the fields of a message that the search index needs.
type document struct {
	logIndex     uint64
	conversation chat.ConversationID
	seq          uint64
	body         string   // the current text, or empty if there is none
	edited       bool     // the index may already contain an earlier text
	author       chat.UID // not set for an edit
	date         int64    // in Unix milliseconds; not set for an edit
	// inThread is true for a reply or a thread root. If edited is also set, this may be the only change.
	inThread         bool
	hasUnlistedFiles bool // has attachments that its edited text no longer lists
	// reminderFor is the recipient of a reminder or notice that the servers generated, and 0 for any other message.
	reminderFor chat.UID
}

// owner returns the account whose erasure also erases the message.
func (d *document) owner() chat.UID { return cmp.Or(d.author, d.reminderFor) }

func documentOf(m *chat.Message) document {
	return document{
		logIndex: m.Index, conversation: m.Conversation, seq: m.Seq, body: m.Body, author: m.Author, date: m.Date,
		inThread: m.Placement != chat.InConversation,
	}
}

// logPosition is how far an index has followed the log. Edits are tracked separately, so that an index that is missing
// many messages can remove a replaced text without catching up first.
type logPosition struct {
	// messagesThrough is the log index up to which messages are indexed, except in ranges that were skipped for later
	// backfill.
	messagesThrough raft.Index
	editsThrough    raft.Index // edits up to this entry have been applied to the index
}

// indexedThrough returns the last entry up to which both messages and edits are indexed, apart from gaps.
func (p logPosition) indexedThrough() raft.Index { return min(p.messagesThrough, p.editsThrough) }

// batch holds the index changes that result from a run of log entries.
type batch struct {
	logPosition            // the index's position after the batch is written
	documents   []document // sorted by entry
	audiences   map[chat.ConversationID]chat.Audience
	// erasures lists the bulk erasures as of storeIndex or later.
	erasures    *erasures
	threadRoots map[threadRootRef]bool // thread roots of the replies in documents
	bytes       int
	storeIndex  raft.Index // the store's applied index when the batch was read

	// gap is the newest range of log entries that the index had skipped before this batch, if any. See backfill.go.
	gap entryRange
	// filledRange is the range of skipped log entries that this batch backfills. It is zero if the batch follows the
	// end of the log.
	filledRange entryRange
}

func newBatch(at logPosition) *batch {
	return &batch{logPosition: at, audiences: map[chat.ConversationID]chat.Audience{}, threadRoots: map[threadRootRef]bool{}}
}

// Reads of the store are kept small, because clients' reads wait for them. Index transactions are large, because FTS5
// creates a segment for each one.
const (
	rowsPerRead      = 128
	batchBytes       = 1 << 20
	documentOverhead = 128 // estimated bytes per document in addition to its body
)

// readBatch reads the messages and edits that follow a position. They are stored in log order until they are erased, so
// it makes no difference whether they arrived in log entries, in a snapshot or from a backup.
func readBatch(rows Rows, after logPosition, known *erasures) (b *batch, err error) {
	b = newBatch(after)
	for more := true; more; more = b.indexedThrough() < b.storeIndex && b.bytes < batchBytes {
		if err := b.readMore(rows); err != nil {
			return nil, err
		}
	}
	return b, b.loadMetadata(rows, known)
}

// loadMetadata reads the rest of what is needed to index the batch's documents: their thread roots, the bulk erasures,
// and who may read each conversation.
func (b *batch) loadMetadata(rows Rows, known *erasures) (err error) {
	if err := b.markThreadRoots(rows); err != nil {
		return err
	}
	// FTS5 inserts are slow unless they are in rowid order.
	slices.SortStableFunc(b.documents, func(x, y document) int { return cmp.Compare(x.logIndex, y.logIndex) })
	if b.erasures, err = known.refresh(rows); err != nil {
		return err
	}
	if err := b.readAudiences(rows); err != nil {
		return err
	}
	b.markReminders()
	return nil
}

// markReminders sets reminderFor on the messages that have no author and are in an account's conversation with itself.
func (b *batch) markReminders() {
	for i := range b.documents {
		d := &b.documents[i]
		if pair := b.audiences[d.conversation].Pair; !d.edited && d.author == 0 && pair[0] == pair[1] {
			d.reminderFor = pair[0]
		}
	}
}

func (b *batch) readMore(rows Rows) error {
	ranges := []row.Range{chat.ChangesAfter(uint64(b.messagesThrough), rowsPerRead)[0],
		chat.EditLogRange(uint64(b.editsThrough)+1, math.MaxInt64)}
	ranges[1].Limit = rowsPerRead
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
		if e.Message <= uint64(b.messagesThrough) { // later messages will be read with their current text
			documents = append(documents,
				document{logIndex: e.Message, conversation: e.Conversation, seq: e.Seq, edited: true})
		}
	}
	documents = append(documents, b.documentsOf(messages)...)
	b.logPosition = logPosition{view.Index, view.Index}
	b.storeIndex = view.Index
	if len(messages) == rowsPerRead {
		b.messagesThrough = raft.Index(messages[rowsPerRead-1].Index)
	}
	if len(edits) == rowsPerRead {
		b.editsThrough = raft.Index(edits[rowsPerRead-1].Index)
	}
	return b.addWithCurrentTexts(rows, documents)
}

// documentsOf converts messages to documents, and adds the roots of any replies to b.threadRoots.
func (b *batch) documentsOf(messages []chat.Message) (documents []document) {
	for _, m := range messages {
		if !m.Notice {
			documents = append(documents, documentOf(&m))
		}
		if m.Placement != chat.InConversation {
			b.threadRoots[threadRootRef{m.Conversation, m.ReplyTo}] = true
		}
	}
	return documents
}

// addWithCurrentTexts adds documents to the batch, using the text of the newest edit for each edited message. The
// database row of such a message holds either chat.ReplacedBody or an original text that the background erasure hasn't
// blanked yet.
func (b *batch) addWithCurrentTexts(rows Rows, documents []document) error {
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
		if text, edited := texts[d.logIndex]; edited {
			d.body = text
		}
		d.hasUnlistedFiles = withFiles[d.logIndex]
		b.add(d)
	}
	return err
}

// editRanges returns the row ranges that hold the edits of documents. Consecutive messages in a conversation share a
// range.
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
	d.body = chat.WithoutPreview(d.body)
	b.documents = append(b.documents, d)
	b.bytes += d.bytes()
}

func (d *document) bytes() int { return documentOverhead + len(d.body) }

// entryRange is the half-open range of log entries [from, before).
type entryRange struct{ from, before uint64 }

// entriesByDay returns the range of the batch's new messages for each day. Days are numbered from the Unix epoch, in
// UTC.
func (b *batch) entriesByDay() map[int64]entryRange {
	days := map[int64]entryRange{}
	for _, d := range b.documents {
		if day := d.date / dayMs; !d.edited {
			days[day] = entryRange{cmp.Or(days[day].from, d.logIndex), d.logIndex + 1}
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
	for some := range slices.Chunk(slices.Compact(ids), rowsPerRead) {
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
