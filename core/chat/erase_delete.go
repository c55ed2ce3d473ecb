package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A background job deletes the rows of a conversation's oldest messages after they have been erased (see erase.go).
//
// Apply cannot look up which rows belong to a message. The leader therefore reads a SweepBatch of the conversation and
// proposes a DeleteErased that lists the keys. No command may change an erased message, so the list is still complete
// when the entry is applied. Apply accepts a step only if it starts directly after the messages whose rows are already
// deleted, and ends within the erased messages. A duplicate or late step from a former leader therefore cannot skip
// messages or advance into messages that are still visible.

// SweepBatch is the range of messages that the leader reads for one step of a sweep, the background job that deletes or
// blanks the rows of erased messages.
type SweepBatch struct {
	// Conversation is 0 if no messages remain, in which case this step ends the pass over all conversations.
	Conversation ConversationID
	From, To     uint64
	// PassStartIndex is the log index at which the blanking pass began. It is 0 if the step deletes rows instead of
	// blanking them.
	PassStartIndex uint64
	// NextCursor is the position of the blanking pass after these messages.
	NextCursor Cursor

	// firstReferenceIndex is the log index from which to read referenceTable. All rows before it refer to messages that
	// come after this batch (see SkipReferences).
	firstReferenceIndex uint64
	// rowLimit is roughly the number of rows that one step may delete. Zero means maxSweepStepRows.
	rowLimit int
}

func (p SweepBatch) maxRows() int { return cmp.Or(p.rowLimit, maxSweepStepRows) }

// PendingSweeps reports the pending background erasure work: the number of erased messages whose rows are not deleted
// yet, and whether a pass that blanks erased text is running.
func (er *Erasure) PendingSweeps() (toDelete uint64, walking bool) {
	return er.pendingDeletions, er.walk.began != 0
}

// NextSweepBatch returns the next range of up to n messages whose erased rows the leader should delete or blank. Some
// such work must be pending. The search resumes after the given batch, which is the last one in which the leader found
// nothing to erase.
func (er *Erasure) NextSweepBatch(walked SweepBatch, n uint64) SweepBatch {
	n = min(n, uint64(er.s.sizes.SweptMessages))
	for i := 0; er.pendingDeletions > 0; i++ {
		if c := er.conversations[i]; c.erased.swept < c.erased.through {
			return SweepBatch{Conversation: c.id, From: c.erased.swept + 1, To: min(c.erased.swept+n, c.erased.through),
				rowLimit: er.s.sizes.SweptRows}
		}
	}
	return er.nextBlankingBatch(walked, n)
}

// IsSweepBatchStale reports whether some rows of a message range may already have been deleted, because an earlier
// deletion step was in flight when the range was chosen.
func (er *Erasure) IsSweepBatchStale(p SweepBatch) bool {
	return p.From <= er.s.threadOf(p.Conversation).erasedPart().swept
}

// SweepRanges returns the database ranges, other than the messages themselves, that the leader must read to erase a
// range of messages. If a table's keys are duplicated in a second table, it selects both. Otherwise a row that the
// leader's store has lost would leave erased text on the other replicas.
func (er *Erasure) SweepRanges(p SweepBatch) (ranges []row.Range) {
	c := er.s.threadOf(p.Conversation)
	if c.edited {
		edits := EditRange(c.id, p.From, p.To)
		ranges = append(ranges, EditKeyRange(edits), edits)
	}
	if c.active != nil {
		ranges = append(ranges, ActivityRanges(c.id, p.From, p.To)...)
	}
	if p.PassStartIndex == 0 {
		ranges = append(ranges, messageNoteRange(c.id, p.From, p.To))
		ranges = append(ranges, WithKeyCopies(LayoutRange(c.id, p.From, p.To))...)
		ranges = append(ranges, WithKeyCopies(MentionRange(c.id, p.From, p.To))...)
		ranges = append(ranges, BlocksRanges(c.id, p.From, p.To)...)
		ranges = append(ranges,
			row.Range{Table: runTable, Eq: int64(c.id), To: int64(p.To)},
			row.Range{Table: referenceTable, Eq: int64(c.id), From: int64(p.firstReferenceIndex), To: maxKey,
				Limit: p.maxReferenceRows()})
	}
	return ranges
}

// DeleteErased is the leader command that deletes the database rows of the erased messages From…To, which must be the
// oldest ones that still have rows. If To is From-1, it deletes only rows that refer to erased messages.
type DeleteErased struct {
	Conversation ConversationID
	From, To     uint64
	Rows         []RowKey
}

// RowKey identifies a database row that a DeleteErased command deletes.
type RowKey struct {
	Table uint8 // index into sweptTables
	Key   [2]uint64
}

// sweptTables lists the on-disk tables whose rows are deleted along with an erased message. Log entries refer to them
// by index, so new tables must be appended.
var sweptTables = []*row.Table{
	messageTable, editTable, editedTable, editLogTable, removalTable, referenceTable,
	activityTable, activityKeyTable, pinTable, followedTable, replyTable, runTable, mentionTable,
	messageNoteTable, sharedMentionTable, layoutTable, mentionedTable, layoutKeyTable, mentionedKeyTable,
	blocksTable, blocksKeyTable,
}

// maxSweepStepRows is roughly the number of rows that one DeleteErased command deletes. It is small because all
// replicas apply the command at the same time, and it delays other messages.
const maxSweepStepRows = 512

func (DeleteErased) info() Info {
	return Info{Kind: 75, Name: "deleteerased", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c DeleteErased) fields(v *codec.Visitor) Command {
	v.Number(&c.Conversation)
	v.Number(&c.From, &c.To)
	for i := range v.List(&c.Rows, 3) {
		v.Byte(&c.Rows[i].Table)
		v.Number(&c.Rows[i].Key[0], &c.Rows[i].Key[1])
	}
	return c
}

func (c DeleteErased) apply(s *State, x execution) {
	t := s.threadOf(c.Conversation)
	if t == nil || t.erased == nil {
		return
	}
	continuesSweep := c.From == t.erased.swept+1 && c.To >= c.From-1 && c.To <= t.erased.through
	if !continuesSweep {
		return
	}
	for _, k := range c.Rows {
		if int(k.Table) >= len(sweptTables) {
			continue
		}
		s.erasure.deleteRow(sweptTables[k.Table], k.Key, x.out)
		deleteKeyCopyOrOriginal(s, k, x.out)
		s.threadIndex.deleteErasedRow(k, x.out)
		if sweptTables[k.Table] == messageTable {
			s.files.removeAttachments(k.Key[0]>>placeBits, x.out)
		}
	}
	for b := t.erased.swept / threadBlock; b < c.To/threadBlock; b++ {
		s.erasure.deleteRow(threadTable, rowKey{uint64(t.id), b}, x.out)
	}
	s.interactions.cancelClicks(t.id, c.From, c.To)
	p := *t.erased
	p.swept = c.To
	x.out.Swept = true
	s.erasure.changeErasedPart(x.at, t, p)
}

func (er *Erasure) deleteRow(t *row.Table, key rowKey, out *Outcome) {
	v := er.s.cut(t.Key)
	for i := range v {
		v[i].Int = int64(key[i])
	}
	out.Effects = append(out.Effects, row.Effect{Op: row.Delete, Row: row.Row{Table: t, Values: v}})
}

// BuildDeleteErased builds the command that deletes a range of erased messages, given those messages and the rows that
// SweepRanges selects. The command may cover only the start of the range. Rows of referenceTable are deleted first, in
// separate commands if necessary, because a message can have any number of them.
func BuildDeleteErased(p SweepBatch, messages []Message, rows []row.Row) (DeleteErased, error) {
	c := DeleteErased{Conversation: p.Conversation, From: p.From, To: p.From - 1}
	d := deletionBatch{messages: messages}
	references := 0
	// A lost row of reactions, pin and thread summary is an error, because only that row shows which pin lists and
	// thread lists contain its message.
	_, _, err := ActivitiesOf(rows)
	for _, r := range rows {
		if r.Table != referenceTable {
			err = cmp.Or(err, d.addRelatedRows(r))
		} else {
			references++
			if len(c.Rows) < p.maxRows() && referenceOf(r).message <= messages[len(messages)-1].Index {
				err = cmp.Or(err, c.addReferencedRows(r))
			}
		}
	}
	if err != nil || (references == p.maxReferenceRows() && len(c.Rows) > 0) {
		return c, err
	}
	for i := range messages {
		msg := &messages[i]
		d.add(msg.Index, messageTable, rowKey{msg.id()})
		if msg.Placement != InConversation {
			d.addRow(msg.Index, replyRow(msg, 0))
		}
	}
	slices.SortStableFunc(d.rows, func(a, b rowToDelete) int { return cmp.Compare(a.message, b.message) })
	for i, rest := 0, d.rows; i < len(messages) && len(c.Rows) < p.maxRows(); i++ {
		for c.To = messages[i].Seq; len(rest) > 0 && rest[0].message <= messages[i].Index; rest = rest[1:] {
			c.Rows = append(c.Rows, rest[0].RowKey)
		}
	}
	return c, nil
}

// maxReferenceRows returns how many rows of referenceTable the leader reads along with this range of messages.
func (p SweepBatch) maxReferenceRows() int {
	if p.firstReferenceIndex != 0 {
		// Read more rows while skipping references to later messages, because most of them are not deleted.
		return 8 * p.maxRows()
	}
	return int(max(p.To+1-p.From, uint64(min(threadBlock, p.maxRows()))))
}

// SkipReferences reports whether the leader must read further rows of referenceTable before it can call
// BuildDeleteErased, and if so advances the batch to those rows. They are ordered by log index, so the row for a late
// edit of an old message can follow any number of rows for newer messages.
func (p *SweepBatch) SkipReferences(messages []Message, rows []row.Row) bool {
	var references int
	var lastRead, lastEdit uint64
	for _, r := range rows {
		switch r.Table {
		case referenceTable:
			if referenceOf(r).message <= messages[len(messages)-1].Index {
				return false
			}
			references++
			lastRead = max(lastRead, referenceOf(r).entry)
		case editedTable, editTable:
			rev, _ := RevisionOf(r) // ignore the error, because BuildDeleteErased reports it
			lastEdit = max(lastEdit, rev.Index)
		}
	}
	if references < p.maxReferenceRows() || lastEdit <= lastRead {
		return false
	}
	p.firstReferenceIndex = lastRead + 1
	return true
}

func newRowKey(t *row.Table, key rowKey) RowKey {
	return RowKey{uint8(slices.Index(sweptTables, t)), key}
}

// addReferencedRows schedules the deletion of a referenceTable row, and of the edit log and mention rows that it points
// to.
func (c *DeleteErased) addReferencedRows(r row.Row) error {
	ref := referenceOf(r)
	c.Rows = append(c.Rows, newRowKey(referenceTable, keyOf(r)))
	if ref.entry != ref.message {
		c.Rows = append(c.Rows, newRowKey(editLogTable, rowKey{ref.entry}))
	}
	accounts := codec.Reader{Rest: []byte(ref.mentionedUIDs)}
	for len(accounts.Rest) > 0 {
		if uid := accounts.Number(); uid != 0 {
			c.Rows = append(c.Rows, newRowKey(mentionTable, rowKey{uid, ref.message}))
		} else {
			c.Rows = append(c.Rows, newRowKey(sharedMentionTable, rowKey{uint64(ref.conversation), ref.message}))
		}
	}
	if err := accounts.End(); err != nil {
		return fmt.Errorf("the accounts that entry %d has mentioned: %w", ref.entry, err)
	}
	return nil
}

// deletionBatch collects the rows to delete together with a range of consecutive messages.
type deletionBatch struct {
	messages   []Message
	rows       []rowToDelete
	editedSeqs []uint64 // sequence numbers of the messages whose edit rows were added
}

type rowToDelete struct {
	message uint64 // log index of the message
	RowKey
}

func (d *deletionBatch) add(message uint64, t *row.Table, key rowKey) {
	d.rows = append(d.rows, rowToDelete{message, newRowKey(t, key)})
}

func (d *deletionBatch) addRow(message uint64, r row.Row) { d.add(message, r.Table, keyOf(r)) }

// addRelatedRows schedules the deletion of a row that SweepRanges selected, and of the rows whose keys can be derived
// from it.
func (d *deletionBatch) addRelatedRows(r row.Row) error {
	key := keyOf(r)
	first := d.messages[0].Seq
	switch r.Table {
	case editedTable, editTable:
		rev, err := RevisionOf(r)
		if err != nil || slices.Contains(d.editedSeqs, rev.Seq) {
			return err
		}
		d.editedSeqs = append(d.editedSeqs, rev.Seq)
		for _, t := range []*row.Table{editTable, editedTable, removalTable} {
			d.add(rev.Message, t, key)
		}
		// An edit made below feature level Teams has no row in referenceTable, so delete its edit log row here.
		d.add(rev.Message, editLogTable, rowKey{rev.Index})
	case activityTable:
		a, err := activityOf(r)
		if err != nil {
			return err
		}
		for _, listed := range append(a.activity.indexRows(&d.messages[a.Seq-first]), r, a.keyRow()) {
			d.addRow(a.Message, listed)
		}
	case messageNoteTable, layoutTable, mentionedTable, layoutKeyTable, mentionedKeyTable, blocksTable, blocksKeyTable:
		d.addRow(uint64(r.Column("message").Int), r)
	case runTable:
		if last := max(runOf(r).last, first) - first; last < uint64(len(d.messages)) {
			d.addRow(d.messages[last].Index, r)
		}
	}
	return nil
}

// referenceTable is an index that lets erasure find a message's rows in tables that are not keyed by conversation. It
// has a row for each log entry that edited a message (pointing to edit_log) or added it to mention lists. Account 0
// stands for the room's shared mention list.
var referenceTable = &row.Table{
	Name: "reference", Key: 2, Later: true,
	Columns: columnsOf(new(messageReference)),
}

// messageReference is a row of referenceTable.
type messageReference struct {
	conversation   ConversationID
	entry, message uint64
	mentionedUIDs  string // encoded UIDs of the accounts whose mention lists contain the message
}

func referenceOf(r row.Row) (v messageReference) {
	readRow(r.Values, &v)
	return v
}

func (v *messageReference) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("entry", &v.entry)
	c.number("message", &v.message)
	c.blob("mentioned", &v.mentionedUIDs)
}

var referenceState = &table{
	Table: referenceTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) { m.keepRowsWithMessage(rows) },
	restore: restoresAsInBackup,
}

// noteReferences writes a referenceTable row if a log entry edited a message or added it to mention lists, so that
// erasure can later find the resulting rows.
func noteReferences(at Stamp, out *Outcome) {
	msg := cmp.Or(out.Message, out.Edited)
	if msg == nil {
		return
	}
	var accounts []byte
	for i := range out.Effects {
		if e := &out.Effects[i]; e.Row.Table == mentionTable && e.Op == row.Put {
			accounts = codec.AppendNumber(accounts, keyOf(e.Row)[0])
		} else if e.Row.Table == sharedMentionTable && e.Op == row.Put {
			accounts = codec.AppendNumber(accounts, 0)
		}
	}
	if accounts != nil || out.Edited != nil {
		r := rowOf(referenceTable, &messageReference{msg.Conversation, at.Index, msg.Index, string(accounts)})
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: r})
	}
}
