package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// Erasure removes content from responses immediately, and from the servers' disks shortly afterwards.
// docs/internals/rules/erasure.md specifies what each command erases.
//
// A single entry cannot delete the rows of a large room. The transaction would block the log, and Apply does not know
// the rows' keys because it never reads the store. Deleting rows is also not enough, because the text remains in the
// log and in the store's free space. Erasure therefore has three stages:
//
//  1. One entry records the erasure in the state. Every read checks that record, so no later response includes the
//     content.
//  2. If more than one message is affected, the leader sweeps: it reads the rows and commits small steps that delete
//     them (erase_delete.go) or blank them (erase_blank.go).
//  3. Each server purges the remaining bytes from its own log and files (core/replica/erase_purge.go).
//
// Only the first stage is visible to clients, so responses do not depend on how far the other stages have progressed.
// The sweep goes through the log, so all replicas change the same rows at the same position and their digests stay
// comparable. Its progress is replicated, which lets a new leader continue it after a crash.
//
// This file handles erasing the oldest messages of a conversation, as retention (erase_retention.go) and room deletion
// (erase_room.go) do. A message in the middle of a conversation keeps its number and loses only its content: see
// edit.go, report_moderation.go and erase_account.go.

// Erasure is the replicated state of data erasure: what has been erased, how far the background deletion of its rows
// has progressed, and the cluster-wide retention period.
type Erasure struct {
	s *State

	lastIndex uint64 // log index of the last entry that erased data or deleted erased rows
	// conversations lists the conversations whose oldest messages have been erased, sorted by ID.
	conversations []*conversation
	// pendingDeletions counts the messages that are erased but whose database rows have not been deleted yet.
	pendingDeletions  uint64
	accounts          []erasedAccount // by UID
	walk              blankingPass
	retentionSec      int64 // the cluster's retention in seconds; 0: none
	importDateMapping dateMapping
}

// Erasure returns the state of erasure and retention.
func (s *State) Erasure() *Erasure { return &s.erasure }

// erasedPart describes the oldest messages of a conversation that have been erased, and how far the background deletion
// of their rows has progressed. Invariant: swept ≤ through ≤ the last sequence number.
type erasedPart struct {
	through       uint64 // sequence number of the last erased message
	swept         uint64 // sequence number of the last message whose rows are deleted
	changedIndex  uint64 // log index of the entry that last advanced through
	isDeletedRoom bool   // the conversation is a deleted room
}

func (c *conversation) erasedPart() erasedPart {
	if c.erased == nil {
		return erasedPart{}
	}
	return *c.erased
}

func (er *Erasure) putErasedPart(c *conversation, p erasedPart) {
	if c.erased == nil {
		er.conversations = insert(er.conversations, c, c.id, compareConversation)
	}
	before := c.erasedPart()
	er.pendingDeletions += p.through - p.swept - (before.through - before.swept)
	c.erased = &p
}

func (er *Erasure) changeErasedPart(at Stamp, c *conversation, p erasedPart) {
	er.putErasedPart(c, p)
	er.s.touchRow(erasedTable, rowKey{uint64(c.id)})
	er.recordChange(at)
}

// eraseThrough erases the messages of a conversation up to and including sequence number through.
func (er *Erasure) eraseThrough(at Stamp, c *conversation, through uint64, out *Outcome) {
	s := er.s
	s.imports.invalidateUpdate(c.id, 0)
	p := c.erasedPart()
	p.through = through
	p.changedIndex = at.Index
	er.changeErasedPart(at, c, p)
	er.markErasedRead(c, through)
	for _, v := range s.notifications.subscribersIn(c.id) {
		s.notifications.dropAlerts(v.viewer,
			func(alert *Alert) bool { return alert.Conversation == c.id && alert.Seq <= through })
		// Marking the erased messages as read may have marked later ones too.
		s.notifications.dropReadAlerts(v.viewer.uid, c.id)
	}
	if s.level < levelLastingReports {
		s.reports.closeWhere(func(r *report) bool { return r.conversation == c.id && r.seq <= through })
	}
	s.deletedReplies.dropThrough(c.id, through)
	out.ErasedChanged = true
}

// markErasedRead marks the erased messages as read and delivered for all members.
func (er *Erasure) markErasedRead(c *conversation, through uint64) {
	if r := er.s.rooms.byID(c.id); r != nil {
		for _, m := range r.members {
			if m.readMark.advanceTo(through, c.last) {
				er.s.touchReadMarker(m.account, c.id)
			}
		}
		return
	}
	er.s.flushAuthorBits(c)
	for i, a := range c.members {
		if c.sideOf(a) == i {
			c.marks[i].advanceTo(through, c.last)
			c.sides[i].delivered = max(c.sides[i].delivered, through)
		}
	}
}

// advanceTo advances a read marker to at least seq, and reports whether it moved. It also moves past the user's own
// older messages that are only counted in olderOwnCount, because their sequence numbers are unknown.
func (m *readMark) advanceTo(seq, last uint64) bool {
	if m.lastReadSeq >= seq {
		return false
	}
	m.lastReadSeq = seq
	if m.olderOwnCount > 0 {
		m.lastReadSeq = max(seq, append(m.ownSeqs.list(), last+1)[0]-1)
		m.olderOwnCount = 0
	}
	return true
}

// recordChange records that the servers' files may now contain erased bytes that must be purged.
func (er *Erasure) recordChange(at Stamp) {
	er.lastIndex = at.Index
	er.s.touchRow(erasureTable, rowKey{})
}

// LastIndex returns the log index of the last entry that erased data or deleted erased rows, or 0.
func (er *Erasure) LastIndex() uint64 { return er.lastIndex }

// ErasedThrough returns the sequence number up to which a conversation's messages are erased. Their rows may be
// missing.
func (er *Erasure) ErasedThrough(id ConversationID) uint64 {
	if c := lookup(er.conversations, id, compareConversation); c != nil {
		return c.erased.through
	}
	return 0
}

// ErasedConversationCount returns the number of conversations whose oldest messages have been erased.
func (er *Erasure) ErasedConversationCount() int { return len(er.conversations) }

// ErasedEvent replaces a feed event whose message lies in the erased prefix of its conversation. From and To are that
// message's sequence number. Servers generate it when they read a feed, and never store it.
const ErasedEvent = MemberEvent + 1

// Erasures lists bulk erasures, so that holders of cached copies can drop them.
type Erasures struct {
	Conversations []ErasedSpan
	Rooms         []ConversationID // deleted rooms
	Accounts      []UID            // accounts whose messages and reactions are erased
}

// ErasedSpan is the erased prefix of a conversation, up to sequence number Through.
type ErasedSpan struct {
	Conversation ConversationID
	Through      uint64
}

func (e *Erasures) add(id ConversationID, p erasedPart) {
	if p.isDeletedRoom {
		e.Rooms = append(e.Rooms, id)
	} else {
		e.Conversations = append(e.Conversations, ErasedSpan{id, p.through})
	}
}

// Erasures lists the erasures after a log index. Rooms that the account may not read are omitted, except for the IDs of
// deleted rooms.
func (er *Erasure) Erasures(uid UID, after uint64) (list Erasures) {
	a := er.s.byUID(uid)
	for _, c := range er.conversations {
		if c.erased.changedIndex <= after {
			continue
		}
		if _, code := er.s.readView(a, Where{ID: c.id}); code == OK || c.erased.isDeletedRoom {
			list.add(c.id, *c.erased)
		}
	}
	for _, e := range er.accounts {
		if e.index > after {
			list.Accounts = append(list.Accounts, e.uid)
		}
	}
	return list
}

// ErasureRanges returns the database ranges that record erased conversations and accounts. ErasuresOf decodes their
// rows.
func ErasureRanges() []row.Range {
	return []row.Range{{Table: erasedTable, To: maxKey}, {Table: erasedAccountTable, To: maxKey}}
}

// ErasuresOf decodes the rows of ErasureRanges.
func ErasuresOf(rows []row.Row) (list Erasures, err error) {
	for _, r := range rows {
		if fits(r, erasedAccountTable) == nil {
			list.Accounts = append(list.Accounts, UID(keyOf(r)[0]))
		} else if err := fits(r, erasedTable); err != nil {
			return Erasures{}, err
		} else {
			list.add(erasedPartOf(r.Values))
		}
	}
	return list, nil
}

// LastErasureRange returns the database range that stores the log index of the last erasure. LastErasureOf decodes it.
func LastErasureRange() row.Range { return row.Range{Table: erasureTable} }

// LastErasureOf returns the log index of the last entry that erased data, or 0, given the rows of LastErasureRange.
func LastErasureOf(rows []row.Row) uint64 {
	if len(rows) == 0 {
		return 0
	}
	return uint64(rows[0].Column("last_entry").Int)
}

var erasedTable = &row.Table{
	Name: "erased_messages", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedErasedPart)),
}

// storedErasedPart is a row of erasedTable.
type storedErasedPart struct {
	conversation ConversationID
	erasedPart
}

func (v *storedErasedPart) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("through", &v.through)
	c.number("swept", &v.swept)
	c.number("changed", &v.changedIndex)
	c.flag("deleted", &v.isDeletedRoom)
}

var erasedState = &table{
	Table: erasedTable, forget: outlivesAccounts, check: func(s *State) error { return s.erasure.check() },
	loadRow: func(s *State, v []row.Value) error { return s.erasure.loadErasedPart(v) }, learn: (*mender).learnFromErasedRow,
	salvage: (*mender).salvageErasedParts,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return s.threadOf(ConversationID(key[0])).erasedRow(), true
	},
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.erasure.conversations {
			each(c.erasedRow())
		}
	},
	restore: restoresErasures,
}

func (c *conversation) erasedRow() row.Row {
	return rowOf(erasedTable, &storedErasedPart{c.id, *c.erased})
}

func erasedPartOf(v []row.Value) (ConversationID, erasedPart) {
	var stored storedErasedPart
	readRow(v, &stored)
	return stored.conversation, stored.erasedPart
}

func (er *Erasure) loadErasedPart(v []row.Value) error {
	id, p := erasedPartOf(v)
	c := er.s.threadOf(id)
	if c == nil || !er.isValidErasedPart(c, p) {
		return fmt.Errorf("conversation %d is not there, or cannot be erased up to %d and swept up to %d",
			id, p.through, p.swept)
	}
	er.putErasedPart(c, p)
	return nil
}

func (er *Erasure) isValidErasedPart(c *conversation, p erasedPart) bool {
	r := er.s.rooms.byID(c.id)
	inOrder := p.swept <= p.through && p.through <= c.last
	isEmptiedRoom := r != nil && r.archived && len(r.members) == 0 && p.through == c.last
	return inOrder && (!p.isDeletedRoom || isEmptiedRoom)
}

func (er *Erasure) check() error {
	toDelete := uint64(0)
	for _, c := range er.conversations {
		toDelete += c.erased.through - c.erased.swept
		if !er.isValidErasedPart(c, *c.erased) {
			return fmt.Errorf("conversation %d with %d messages cannot be erased so: %+v", c.id, c.last, *c.erased)
		}
	}
	if toDelete != er.pendingDeletions {
		return fmt.Errorf("%d messages wait for the sweep, counted were %d", toDelete, er.pendingDeletions)
	}
	return nil
}

func (m *mender) learnFromErasedRow(r row.Row) {
	id, p := erasedPartOf(r.Values)
	t := m.findOrAddConversation(id)
	t.erased = p
	t.isRoom = t.isRoom || t.erased.isDeletedRoom
	m.recordMessageIndex(t, t.erased.through, 0)
}

// wereRowsDeleted reports whether an erased message's rows were already deleted in the background. Salvage drops any
// remaining row that refers to such a message.
func (m *mender) wereRowsDeleted(id ConversationID, seq uint64) bool {
	return m.salvagedByID[id] != nil && seq <= m.salvagedByID[id].erased.swept
}

func (m *mender) salvageErasedParts(rows []row.Row) {
	for _, stored := range rows {
		id, p := erasedPartOf(stored.Values)
		if r := m.s.rooms.byID(id); r != nil && !r.archived && p.isDeletedRoom {
			m.s.rooms.archive(r) // a deleted room must be archived, but the row that said so was lost
		}
	}
	m.loadValidRows(Teams, m.s.erasure.loadErasedPart, rows)
}

// erasureTable has a single row, which the first erasure creates.
var erasureTable = &row.Table{
	Name: "erasure", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(Erasure)),
}

func (er *Erasure) columns(c *columnVisitor) {
	c.singletonKey("zero")
	c.number("last_entry", &er.lastIndex)
	c.number("walk", &er.walk.began)
	c.number("conversation", &er.walk.cursor.Conversation)
	c.number("seq", &er.walk.cursor.Seq)
	c.flag("again", &er.walk.needsAnotherPass)
}

var erasureState = &table{
	// The row is validated on load, so the consistency check skips this table.
	Table: erasureTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.erasure.loadProgress(v) }, salvage: (*mender).salvageErasureProgress,
	rowAt: func(s *State, _ rowKey) (row.Row, bool) { return s.erasure.row(), true },
	rows: func(s *State, each func(row.Row)) {
		if s.erasure.lastIndex != 0 {
			each(s.erasure.row())
		}
	},
	restore: restoresAsInBackup,
}

func (er *Erasure) row() row.Row { return rowOf(erasureTable, er) }

func (er *Erasure) loadProgress(v []row.Value) error {
	var stored Erasure
	if hasZeroKey := readRow(v, &stored); !hasZeroKey || int64(stored.lastIndex) <= 0 {
		return fmt.Errorf("the key is not 0, or the last erasure %d is not a log index", stored.lastIndex)
	}
	er.lastIndex = stored.lastIndex
	er.walk = stored.walk
	return nil
}

// salvageErasureProgress recovers the erasure progress from a corrupt store. It restarts the background pass that
// blanks erased text if a message had to be rebuilt, possibly from the log, or if the pass's progress was lost.
func (m *mender) salvageErasureProgress(rows []row.Row) {
	s := m.s
	m.loadValidRows(Teams, m.s.erasure.loadProgress, rows)
	needed := len(s.erasure.accounts) > 0 || s.erasure.ErasedConversationCount() > 0 ||
		(s.level >= LevelErasure && s.erasure.hasEditedMessages())
	if needed && (m.hasRebuiltMessages || s.erasure.lastIndex == 0) {
		s.erasure.startBlankingPass(Stamp{Index: max(m.surviving.Applied, 1)})
	}
}

// mayContainErasedAuthors reports whether a corrupt store may still contain the text of an erased account's messages,
// because the background pass that removes it may not have finished.
func (m *mender) mayContainErasedAuthors() bool {
	rows := m.rowsByTable[erasureTable]
	return len(m.rowsByTable[erasedAccountTable]) > 0 && (len(rows) == 0 || rows[0].Column("walk").Int != 0)
}

func (er *Erasure) hasEditedMessages() bool {
	return slices.ContainsFunc(er.s.conversations, func(c *conversation) bool { return c.edited }) ||
		er.s.rooms.hasEditedMessages()
}
