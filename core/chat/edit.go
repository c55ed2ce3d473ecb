package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// The newest text of an edited message is a row of the edit table. The message's own row has ReplacedBody then, or
// below level Teams the first text, which the chain covers. Unsend empties both. Apply reads no rows, so what it needs
// of the message comes as evidence.

// Edit gives one's own message another text.
type Edit struct {
	In   Where
	Seq  uint64
	Body string
}

func (c Edit) info() Info {
	return Info{
		Kind: 16, Name: "edit", Level: Rooms, From: FromAccounts, Rate: Writing,
		Bytes: len(c.Body), In: c.In, Seq: c.Seq, NeedsMessage: true,
	}
}

func (c Edit) appendTo(b []byte) []byte {
	return appendText(appendNumber(appendWhere(b, c.In), c.Seq), c.Body)
}

func (Edit) decode(r *reader) Command { return Edit{In: r.where(), Seq: r.number(), Body: r.text()} }

func (c Edit) apply(s *State, x execution) {
	s.revise(x, c, false)
}

// Unsend takes one's own message back, with its files, reactions and pin.
type Unsend struct {
	In  Where
	Seq uint64
}

func (c Unsend) info() Info {
	return Info{
		Kind: 17, Name: "unsend", Level: Rooms, From: FromAccounts, Rate: Writing,
		In: c.In, Seq: c.Seq, NeedsMessage: true, NeedsActivity: true, WhenDiskIsShort: true,
	}
}

func (c Unsend) appendTo(b []byte) []byte { return appendNumber(appendWhere(b, c.In), c.Seq) }

func (Unsend) decode(r *reader) Command { return Unsend{In: r.where(), Seq: r.number()} }

func (c Unsend) apply(s *State, x execution) {
	s.revise(x, Edit{In: c.In, Seq: c.Seq}, true)
}

// unsent is a message that has lost its text, for as long as an edit could be allowed or evidence from
// before could be under way.
type unsent struct {
	index uint64
	time  int64 // when it was said; from level Teams on, when it lost its text
}

func compareUnsent(u unsent, index uint64) int { return cmp.Compare(u.index, index) }

// revise executes an Edit, or with unsend an Unsend.
func (s *State) revise(x execution, c Edit, unsend bool) {
	v, code := s.memberView(x.caller(), c.In)
	if code == OK && !unsend {
		code = s.refuseEdit(v, c.Body)
	}
	if code == OK {
		code = s.refuseRevision(x, v, c.Seq, unsend)
	}
	x.out.Result.Code = code
	if code == OK {
		msg := *x.evidence.Message
		msg.Body = c.Body
		s.rewrite(x, v, msg)
	}
}

// rewrite gives the message of the evidence a new text, or none, and tells its readers.
func (s *State) rewrite(x execution, v view, msg Message) {
	s.outdateUpdate(msg.Conversation, msg.Seq)
	at := x.at
	out := x.out
	msg.Program = s.IsProgram(msg.Author)
	msg.Edited = at.Index
	out.Edited = &out.said
	out.said = msg
	out.Result = Result{Conversation: msg.Conversation, Seq: msg.Seq, Date: at.Date}

	out.Effects = append(appendEdit(out.Effects, at, &msg),
		row.Effect{
			Op: row.Insert, Row: numberRow(editLogTable, at.Index, msg.Index, uint64(msg.Conversation), msg.Seq),
		})
	if msg.Unsent() {
		s.unsend(x, v, msg)
	} else if at.Level >= Teams {
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: MessageRow(msg.Replaced())})
	}
	if at.Level >= Teams {
		s.noteErasure(at)
	} else if s.level >= Teams { // it was proposed while the Raise was in the log, whose walk may have missed it
		s.beginWalk(at)
	}
	out.Edited.Files = s.Attachments(msg.Index)
	v.thread.edited = true
	if v.room != nil && (msg.Unsent() || at.Level >= Teams) {
		s.reviseMentions(at, v.room, v.viewer, &msg, x.evidence.userGroups(), out)
	} else if v.room == nil {
		mentionPartner(s, at, v, &msg, x.evidence.userGroups(), out)
	}
	dropMentions(s, &msg, out)
	s.tellEdit(v, &msg, out)
}

// appendEdit appends the rows that give a message its present text.
func appendEdit(effects []row.Effect, at Stamp, msg *Message) []row.Effect {
	edit := numberRow(editTable, uint64(msg.Conversation), msg.Seq, at.Index, msg.Index)
	edit.Values[4].Str = msg.Body
	return append(effects, row.Effect{Op: row.Put, Row: edit},
		row.Effect{Op: row.Put, Row: editedRow(edit, msg.RemovedBy != "")})
}

// unsend erases the first text of a message, and what is attached to it. Its thread stays.
func (s *State) unsend(x execution, v view, msg Message) {
	x.out.Effects = append(x.out.Effects, row.Effect{Op: row.Put, Row: MessageRow(msg)})
	s.removeFilesOf(msg.Index, x.out)
	u := unsent{msg.Index, msg.Time}
	if x.at.Level >= Teams {
		u.time = x.at.Time
		sub := s.subjectIn(v, x.evidence)
		sub.reactions = nil
		sub.pinnedBy = 0
		s.keepActivity(x, sub)
	}
	s.unsent = insert(s.unsent, u, u.index, compareUnsent)
	s.touchUnsent(u.index)
	s.dropLayout(&msg, x.out)
}

// ReplacedBody stands in the row of an edited message in place of its first text. Only a reader who may not get the
// present text sees it.
const ReplacedBody = "[This message was edited. Its earlier text is erased.]"

// Replaced gives the message with ReplacedBody.
func (m Message) Replaced() Message {
	m.Body = ReplacedBody
	return m
}

func editedRow(edit row.Row, removed bool) row.Row {
	r := row.Row{Table: editedTable, Values: slices.Clone(edit.Values[:len(editedTable.Columns)])}
	if removed {
		r.Values[2].Int *= -1
	}
	return r
}

func (s *State) refuseEdit(v view, body string) Code {
	return cmp.Or(v.refuseWriting(), s.refuseBody(body))
}

// refuseWriting says whether an archive or a block keeps the viewer from changing what others see.
func (v view) refuseWriting() Code {
	switch {
	case v.room != nil && v.room.archived:
		return NoSuchRoom
	case v.room == nil && v.viewer.blocks(v.thread.partner(v.viewer)):
		return Blocked
	}
	return OK
}

func (s *State) refuseRevision(x execution, v view, seq uint64, unsend bool) Code {
	switch msg := x.evidence.Message; {
	case !v.has(seq):
		return NoSuchMessage
	case !x.evidence.isOf(v.thread, seq):
		return Retry
	case msg.Author != v.viewer.uid || msg.Notice:
		return NotAllowed
	case x.at.Time-msg.Time >= EditWindowNs && !s.revisesAtAnyAge(x.at, unsend):
		return TooLate
	}
	return s.refuseUnsent(x.evidence)
}

func (s *State) revisesAtAnyAge(at Stamp, unsend bool) bool {
	if unsend {
		return s.settings.UnsendAlways && at.Level >= Teams
	}
	return s.settings.EditAlways && at.Level >= Upkeep
}

// refuseEvidence checks that the leader has read a message, and that it still has its text.
func (s *State) refuseEvidence(x execution, c *conversation, seq uint64) Code {
	if !x.evidence.isOf(c, seq) {
		return Retry
	}
	return s.refuseUnsent(x.evidence)
}

// refuseUnsent checks that the message of the evidence had its text when the leader read it, and has not lost it since.
func (s *State) refuseUnsent(ev Evidence) Code {
	if ev.Unsent || s.wasJustUnsent(ev.Message.Index) || s.IsErased(ev.Message.Author) {
		return Unsent
	}
	return OK
}

func (s *State) wasJustUnsent(message uint64) bool {
	_, found := slices.BinarySearchFunc(s.unsent, message, compareUnsent)
	return found
}

func (s *State) tellEdit(v view, msg *Message, out *Outcome) {
	e := Event{Kind: EditEvent, Index: msg.Edited, Conversation: msg.Conversation, From: msg.Seq,
		To: msg.Seq, Said: msg.Index}
	if v.room != nil {
		s.touchRoom(v.room)
		for _, m := range v.room.members {
			if m.first() <= msg.Seq && s.follows(m) {
				s.tell(m.account, e, out)
			}
		}
		return
	}
	s.touchConversation(v.thread)
	if v.viewer.ended == 0 && s.feedOpen(v.viewer) {
		s.tell(v.viewer, e, out)
	}
	p := v.thread.partner(v.viewer)
	if p == v.viewer || p.ended != 0 || !s.feedOpen(p) {
		return
	}
	if !p.blocks(v.viewer) || msg.RemovedBy != "" {
		s.tell(p, e, out)
	}
}

// FollowsEdits says whether the feed of an account may show a message with a text that is newer than its event. It may
// not once the account has left a private room, or blocks its partner. Deleting an account ends the blocks against it,
// so a deleted partner counts as blocked.
func (s *State) FollowsEdits(uid UID, msg *Message) bool {
	a := s.byUID(uid)
	author := s.byUID(msg.Author)
	v, code := s.view(a, Where{ID: msg.Conversation})
	switch {
	case code != OK || msg.Seq < v.first():
		return false
	case v.room != nil || author == nil:
		return true
	}
	return author.ended == 0 && !a.blocks(author)
}

// expireUnsent forgets the messages that are too old to be edited.
func (s *State) expireUnsent(at Stamp) {
	s.unsent = slices.DeleteFunc(s.unsent, func(u unsent) bool {
		old := at.Time-u.time >= EditWindowNs
		if old {
			s.touchUnsent(u.index)
		}
		return old
	})
}

// HasEdits says whether any message of a conversation was edited or taken back. If none was, readers need no EditRange.
func (s *State) HasEdits(id ConversationID) bool {
	t := s.threadOf(id)
	return t != nil && t.edited
}

var unsentTable = &row.Table{Name: "unsent", Key: 1, Hot: true, Later: true, Columns: numberColumns("message", "time")}

var unsentState = &table{
	Table: unsentTable, forget: outlivesAccounts, check: checkedElsewhere, // their order, when they are loaded
	rows: func(s *State, each func(row.Row)) {
		for _, u := range s.unsent {
			each(u.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if i, found := slices.BinarySearchFunc(s.unsent, key[0], compareUnsent); found {
			return s.unsent[i].row(), true
		}
		return row.Row{}, false
	},
	loadRow: func(s *State, v []row.Value) error {
		s.unsent = append(s.unsent, unsent{uint64(v[0].Int), v[1].Int})
		return nil
	},
}

func (u unsent) row() row.Row { return numberRow(unsentTable, u.index, uint64(u.time)) }

func (s *State) touchUnsent(index uint64) { s.touchRow(unsentTable, rowKey{index}) }

var (
	editTable = &row.Table{
		Name: "edit", Key: 2, Later: true,
		Columns: append(numberColumns("conversation", "seq", "index", "message"),
			row.Column{Name: "body", Kind: row.Text}),
	}
	// editedTable repeats the keys of editTable. Most messages have no edit, so a reader could not tell otherwise that
	// one is lost. For the same reason the index is negative if the message must have a row in removalTable.
	editedTable = &row.Table{Name: "edited", Key: 2, Later: true,
		Columns: numberColumns("conversation", "seq", "index", "message")}
	// editLogTable lets the search index find what has changed since a position.
	editLogTable = &row.Table{
		Name: "edit_log", Key: 1, Sequential: true, Later: true,
		Columns: numberColumns("index", "message", "conversation", "seq"),
	}

	editState = &table{Table: editTable, forget: outlivesAccounts, learn: (*mender).learnRevision,
		salvage: (*mender).revisions}
	editLogState = &table{Table: editLogTable, forget: outlivesAccounts, learn: (*mender).learnRevision,
		salvage: (*mender).revisions}
	editedState = &table{Table: editedTable, forget: outlivesAccounts, salvage: salvagedElsewhere} // with the edits
)

func (m *mender) learnRevision(r row.Row) {
	if rev, err := RevisionOf(r); err == nil {
		t := m.thread(rev.Conversation)
		t.edited = true
		m.note(t, rev.Seq, rev.Message)
	}
}

// revisions keeps the rows of edits whose conversations stand.
func (m *mender) revisions(rows []row.Row) {
	removed := map[uint64]bool{}
	for _, r := range m.withStanding(m.by[removalTable], 2) {
		removed[uint64(r.Values[2].Int)] = true
	}
	for _, r := range rows {
		rev, err := RevisionOf(r)
		if err != nil || m.s.threadOf(rev.Conversation) == nil || m.isSwept(rev.Conversation, rev.Seq) {
			continue
		}
		if msg := m.messages[rev.Message]; msg != nil && msg.Body == lostBody && rev.Body != "" &&
			m.mayHoldErasedAuthors() {
			continue // nothing says who wrote it, so it may be an erased account
		}
		m.s.threadOf(rev.Conversation).edited = true
		m.cold = append(m.cold, r)
		if r.Table == editTable { // made anew: one without its edit would stop readers
			m.cold = append(m.cold, editedRow(r, removed[rev.Message]))
		}
		if msg := m.messages[rev.Message]; msg != nil && r.Table == editTable && rev.Body == "" {
			msg.Body = "" // the log must not bring back what was taken back
		}
	}
}

// Revision is an Edit or Unsend as it is stored.
type Revision struct {
	Index        uint64 // its position
	Message      uint64 // that of the message
	Conversation ConversationID
	Seq          uint64
	Body         string // empty: the message has lost its text

	RemovedBy    UID // as in Message
	AuthorErased bool
}

// EditRange asks for the newest revisions of the messages from…to of a conversation.
func EditRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: editTable, Eq: int64(id), From: int64(from), To: int64(to)}
}

// EditedRange asks which messages of an EditRange must have a revision.
func EditedRange(edits row.Range) row.Range {
	edits.Table = editedTable
	return edits
}

// RevisionRanges asks for all that RevisionsOf needs to notice a lost row. The EditRange comes first.
func RevisionRanges(id ConversationID, from, to uint64) []row.Range {
	edits := EditRange(id, from, to)
	return []row.Range{edits, EditedRange(edits), RemovalRange(edits)}
}

// RevisionsOf reads the rows of EditRanges, their EditedRanges and RemovalRanges, and sorts them by message. It fails
// if a row is missing.
func RevisionsOf(rows []row.Row) ([]Revision, error) {
	var list, wanted, removed []Revision
	removedBy := map[uint64]UID{}
	for _, r := range rows {
		switch rev, err := RevisionOf(r); {
		case r.Table == removalTable:
			removedBy[uint64(r.Values[2].Int)] = UID(r.Values[3].Int)
		case err != nil:
			return nil, err
		case r.Table == editedTable:
			wanted = append(wanted, rev)
			if r.Values[2].Int < 0 {
				removed = append(removed, rev)
			}
		default:
			list = append(list, rev)
		}
	}
	slices.SortFunc(list, compareRevisions)
	for i := range list {
		list[i].RemovedBy = removedBy[list[i].Message]
	}
	for _, rev := range wanted {
		if _, found := slices.BinarySearchFunc(list, rev, compareRevisions); !found {
			return nil, fmt.Errorf("the edit of message %d of conversation %d is missing", rev.Seq, rev.Conversation)
		}
	}
	for _, rev := range removed {
		if removedBy[rev.Message] == 0 {
			return nil, fmt.Errorf("the removal of message %d of conversation %d is missing", rev.Seq, rev.Conversation)
		}
	}
	return list, nil
}

func compareRevisions(a, b Revision) int { return cmp.Compare(a.Message, b.Message) }

// Revised gives a stored message as it is now, with its files. The revisions are sorted as RevisionsOf sorts them.
func (s *State) Revised(msg Message, revisions []Revision) Message {
	if i, found := slices.BinarySearchFunc(revisions, Revision{Message: msg.Index}, compareRevisions); found {
		rev := &revisions[i]
		msg.Body = rev.Body
		msg.Edited = rev.Index
		msg.AuthorErased = rev.AuthorErased
		if rev.RemovedBy != 0 {
			msg.RemovedBy = s.ShownName(rev.RemovedBy)
		}
	}
	msg.Program = s.IsProgram(msg.Author)
	if !msg.Unsent() {
		msg.Files = s.Attachments(msg.Index)
	}
	return msg
}

// EditLogRange asks for the revisions at the positions from…to, without their bodies.
func EditLogRange(from, to uint64) row.Range {
	return row.Range{Table: editLogTable, From: int64(from), To: int64(to)}
}

// RevisionOf reads a row of an EditRange, an EditedRange or an EditLogRange.
func RevisionOf(r row.Row) (Revision, error) {
	n := func(i int) uint64 { return uint64(r.Values[i].Int) }
	if r.Table == editLogTable && fits(r, editLogTable) == nil {
		return Revision{Index: n(0), Message: n(1), Conversation: ConversationID(n(2)), Seq: n(3)}, nil
	}
	if r.Table == editedTable && fits(r, editedTable) == nil {
		return Revision{Conversation: ConversationID(n(0)), Seq: n(1),
			Index: uint64(max(r.Values[2].Int, -r.Values[2].Int)), Message: n(3)}, nil
	}
	if err := fits(r, editTable); err != nil {
		return Revision{}, err
	}
	return Revision{Conversation: ConversationID(n(0)), Seq: n(1), Index: n(2), Message: n(3), Body: r.Values[4].Str},
		nil
}

// MessageIndex is the position of the message that an event shows, 0 if it shows none.
func (e *Event) MessageIndex() uint64 {
	if e.Kind == MessageEvent {
		return e.Index
	}
	return e.Said
}
