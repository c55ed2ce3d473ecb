package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// The current text of an edited message is stored in the edit table. The message's own row then contains ReplacedBody
// or, below feature level Teams, the original text that the hash chain covers. Unsend clears both. Apply cannot read
// the database, so the leader attaches the message to the log entry.

// Edits changes and unsends messages, and remembers which messages were unsent recently.
type Edits struct {
	s *State

	tombstones []unsent // by index
}

// Edits returns the state of edited and unsent messages.
func (s *State) Edits() *Edits { return &s.edits }

// Edit replaces the text of one of the caller's messages.
type Edit struct {
	In   Where
	Seq  uint64
	Body string
	// Blocks replace the buttons of a bot's message, so an edit without blocks removes them.
	Blocks EncodedBlocks
}

func (c Edit) info() Info {
	info := Info{
		Kind: 16, Name: "edit", Level: Rooms, From: FromAccounts, Rate: Writing,
		Bytes: len(c.Body) + len(c.Blocks), In: c.In, Seq: c.Seq, NeedsMessage: true, NeedsActivity: true,
	}
	if c.Blocks != "" {
		info.Level = c.Blocks.level()
	}
	return info
}

func (c Edit) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	v.Text(&c.Body)
	v.OptionalText(&c.Blocks)
	return c
}

func (c Edit) apply(s *State, x execution) {
	s.edits.applyEditOrUnsend(x, c, false)
}

// Unsend deletes one of the caller's messages, with its attachments, reactions and pin.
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

func (c Unsend) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	return c
}

func (c Unsend) apply(s *State, x execution) {
	s.edits.applyEditOrUnsend(x, Edit{In: c.In, Seq: c.Seq}, true)
}

// unsent is a tombstone for a deleted message. It is kept while the message could still be edited, or while a log entry
// may be in flight with a copy of the message that the leader read before the deletion.
type unsent struct {
	messageIndex uint64
	// deletionTime is the cluster time at which the message was deleted. Below feature level Teams, it is when the
	// message was sent.
	deletionTime int64
}

func compareTombstone(u unsent, index uint64) int { return cmp.Compare(u.messageIndex, index) }

// applyEditOrUnsend applies an Edit, or an Unsend if unsend is set.
func (es *Edits) applyEditOrUnsend(x execution, c Edit, unsend bool) {
	c.Body = withoutStalePreview(x, c.Body)
	v, code := es.s.memberView(x.caller(), c.In)
	if code == OK && !unsend {
		code = cmp.Or(es.refuseEdit(v, c.Body), c.Blocks.refuseIfInvalid(v.viewer))
	}
	if code == OK {
		code = es.refuseEditOrUnsend(x, v, c.Seq, unsend)
	}
	if code == OK && !unsend {
		code = es.s.refuseChangedVotes(x, v, c.Body)
	}
	x.out.Result.Code = code
	if code == OK {
		msg := *x.evidence.Message
		msg.Body = c.Body
		msg.Blocks = c.Blocks
		if x.evidence.Text == hadPreviewImage {
			dropStalePreviewImage(es.s, x, &msg)
		}
		es.replaceMessageText(x, v, msg)
	}
}

// replaceMessageText stores the new text of a message, which is empty for a deletion, and notifies its readers.
func (es *Edits) replaceMessageText(x execution, v view, msg Message) {
	s := es.s
	s.imports.invalidateUpdate(msg.Conversation, msg.Seq)
	at := x.at
	out := x.out
	msg.Program = s.bots.IsIntegration(msg.Author)
	msg.Edited = at.Index
	out.Edited = &out.said
	out.said = msg
	out.Result = Result{Conversation: msg.Conversation, Seq: msg.Seq, Date: at.Date}

	out.Effects = append(appendEdit(out.Effects, at, &msg),
		row.Effect{Op: row.Insert, Row: editLogRow(at, &msg)})
	if msg.Unsent() {
		es.deleteMessageContent(x, v, msg)
	} else if at.Level >= LevelErasure {
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: MessageRow(msg.WithPlaceholderBody())})
	}
	if at.Level >= LevelErasure {
		s.erasure.recordChange(at)
	} else if s.level >= LevelErasure {
		// This edit was proposed before the feature level was raised to Teams, so it leaves the old text in place. The
		// background pass that erases such texts may already have passed this message, so start another.
		s.erasure.startBlankingPass(at)
	}
	out.Edited.Files = s.files.Attachments(msg.Index)
	saveBlocks(s, at, &msg, out)
	v.thread.edited = true
	var mentions []mentionChange
	if v.room != nil && (msg.Unsent() || at.Level >= levelMentionLists) {
		mentions = s.updateMentionsAfterEdit(at, v.room, v.viewer, &msg, x.evidence.userGroups(), out)
	} else if v.room == nil {
		mentionPartner(s, at, v, &msg, x.evidence.userGroups(), out)
	}
	dropMentions(s, &msg, out)
	es.emitEvents(at, v, &msg, mentions, out)
}

// appendEdit appends the rows that store a message's current text.
func appendEdit(effects []row.Effect, at Stamp, msg *Message) []row.Effect {
	edit := Revision{Index: at.Index, Message: msg.Index, Conversation: msg.Conversation, Seq: msg.Seq, Body: msg.Body}
	return append(effects, row.Effect{Op: row.Put, Row: rowOf(editTable, &edit)},
		row.Effect{Op: row.Put, Row: editKeyRow(edit, msg.RemovedBy != "")})
}

// deleteMessageContent erases the original text of a message and its attachments, reactions and pin. The thread remains.
func (es *Edits) deleteMessageContent(x execution, v view, msg Message) {
	s := es.s
	x.out.Effects = append(x.out.Effects, row.Effect{Op: row.Put, Row: MessageRow(msg)})
	s.files.removeAttachments(msg.Index, x.out)
	u := unsent{msg.Index, msg.Time}
	if x.at.Level >= LevelErasure {
		u.deletionTime = x.at.Time
		sub := s.newActivityTarget(v, x.evidence)
		sub.reactions = nil
		sub.pinnedBy = 0
		s.saveActivity(x, sub)
	}
	es.tombstones = insert(es.tombstones, u, u.messageIndex, compareTombstone)
	es.touchTombstone(u.messageIndex)
	s.deletedReplies.record(x.at, &msg)
	s.dropLayout(&msg, x.out)
	s.interactions.cancelClicks(msg.Conversation, msg.Seq, msg.Seq)
}

// ReplacedBody replaces the original text in the row of an edited message. Only readers who may not see the current
// text receive it.
const ReplacedBody = "[This message was edited. Its earlier text is erased.]"

// WithPlaceholderBody returns the message with ReplacedBody.
func (m Message) WithPlaceholderBody() Message {
	m.Body = ReplacedBody
	return m
}

func editKeyRow(edit Revision, removed bool) row.Row {
	key := storedEditKey{edit.Conversation, edit.Seq, int64(edit.Index), edit.Message}
	if removed {
		key.signedEditIndex *= -1
	}
	return rowOf(editedTable, &key)
}

func (es *Edits) refuseEdit(v view, body string) Code {
	return cmp.Or(v.refuseIfReadOnly(), es.s.refuseBody(body))
}

// refuseIfReadOnly returns an error code if the viewer may not make visible changes, because the room is archived or the
// viewer blocks the other user.
func (v view) refuseIfReadOnly() Code {
	switch {
	case v.room != nil && v.room.archived:
		return NoSuchRoom
	case v.room == nil && v.viewer.blocks(v.thread.partner(v.viewer)):
		return Blocked
	}
	return OK
}

func (es *Edits) refuseEditOrUnsend(x execution, v view, seq uint64, unsend bool) Code {
	switch msg := x.evidence.Message; {
	case !v.canReadSeq(seq):
		return NoSuchMessage
	case !x.evidence.hasMessage(v.thread, seq):
		return Retry
	case msg.Author != v.viewer.uid || msg.Notice:
		return NotAllowed
	case x.at.Time-msg.Time >= EditWindowNs && !es.ignoresEditWindow(x.at, v.viewer, unsend):
		return TooLate
	}
	return es.refuseIfDeleted(x.evidence)
}

func (es *Edits) ignoresEditWindow(at Stamp, author *account, unsend bool) bool {
	if author.program && at.Level >= levelInteractions { // otherwise a bot could never remove its old buttons
		return true
	}
	if unsend {
		return es.s.settings.UnsendAlways && at.Level >= levelUnsendAlways
	}
	return es.s.settings.EditAlways && at.Level >= levelEditAlways
}

// refuseIfMessageUnavailable returns an error code unless the leader attached message seq to the log entry and that
// message has not been deleted.
func (es *Edits) refuseIfMessageUnavailable(x execution, c *conversation, seq uint64) Code {
	if !x.evidence.hasMessage(c, seq) {
		return Retry
	}
	return es.refuseIfDeleted(x.evidence)
}

// refuseIfDeleted returns the error Unsent if the message that the leader attached to the log entry was deleted or erased,
// either before or after the leader read it.
func (es *Edits) refuseIfDeleted(ev Evidence) Code {
	if ev.Unsent || es.wasRecentlyDeleted(ev.Message.Index) || es.s.erasure.IsErased(ev.Message.Author) {
		return Unsent
	}
	return OK
}

func (es *Edits) wasRecentlyDeleted(message uint64) bool {
	_, found := slices.BinarySearchFunc(es.tombstones, message, compareTombstone)
	return found
}

func (es *Edits) emitEvents(at Stamp, v view, msg *Message, mentions []mentionChange, out *Outcome) {
	s := es.s
	e := Event{Kind: EditEvent, Index: msg.Edited, Conversation: msg.Conversation, From: msg.Seq,
		To: msg.Seq, Said: msg.Index}
	if v.room != nil {
		s.rooms.touch(v.room)
		for _, m := range v.room.members {
			if m.firstReadableSeq() <= msg.Seq && s.receivesLiveEvents(m) {
				own := e.withDateForBot(m.account, at)
				own.NewMention = at.Level >= levelEditMentionEvents && m.account.program && isNewMention(mentions, m, msg.Seq)
				s.tell(m.account, own, out)
			}
		}
		return
	}
	s.touchConversation(v.thread)
	if v.viewer.ended == 0 && s.feedHasSpace(v.viewer) {
		s.tell(v.viewer, e.withDateForBot(v.viewer, at), out)
	}
	p := v.thread.partner(v.viewer)
	if p == v.viewer || p.ended != 0 || !s.feedHasSpace(p) {
		return
	}
	if !p.blocks(v.viewer) || msg.RemovedBy != "" {
		s.tell(p, e.withDateForBot(p, at), out)
	}
}

// withDateForBot adds the date to an edit event if the reader is a bot, because bots skip events that are too old.
func (e Event) withDateForBot(reader *account, at Stamp) Event {
	if at.Level >= levelBotBacklog && reader.program {
		e.Date = at.Date
	}
	return e
}

// isNewMention reports whether an edit has added a mention of a member. Only a member's most recent mentions are kept,
// so it returns false for an older message, whose earlier text may have had the mention too.
func isNewMention(changes []mentionChange, m *membership, seq uint64) bool {
	return slices.Contains(changes, mentionChange{m, true, true}) && m.mentions.has(seq)
}

// MaySeeLaterEdits reports whether an account's feed may show the current text of a message that was edited after it was
// delivered. It may not after the account has left a private room or blocked the author of a direct message. Deleting
// an account removes the blocks against it, so a deleted author counts as blocked.
func (es *Edits) MaySeeLaterEdits(uid UID, msg *Message) bool {
	a := es.s.byUID(uid)
	author := es.s.byUID(msg.Author)
	v, code := es.s.readView(a, Where{ID: msg.Conversation})
	switch {
	case code != OK || msg.Seq < v.firstReadableSeq():
		return false
	case v.room != nil || author == nil:
		return true
	}
	return author.ended == 0 && !a.blocks(author)
}

// expireUnsent drops the tombstones of deleted messages once those messages are too old to be edited.
func (es *Edits) expireUnsent(at Stamp) {
	es.tombstones = slices.DeleteFunc(es.tombstones, func(u unsent) bool {
		old := at.Time-u.deletionTime >= EditWindowNs
		if old {
			es.touchTombstone(u.messageIndex)
		}
		return old
	})
}

// HasEdits reports whether any message of a conversation was edited or deleted. If not, readers can skip EditRange.
func (es *Edits) HasEdits(id ConversationID) bool {
	t := es.s.threadOf(id)
	return t != nil && t.edited
}

var unsentTable = &row.Table{Name: "unsent", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(unsent))}

func (u *unsent) columns(c *columnVisitor) {
	c.number("message", &u.messageIndex)
	c.number("time", &u.deletionTime)
}

var unsentState = &table{
	// The order of the rows is validated on load, so the consistency check skips this table.
	Table: unsentTable, forget: outlivesAccounts, check: checkedElsewhere,
	rows: func(s *State, each func(row.Row)) {
		for _, u := range s.edits.tombstones {
			each(u.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if i, found := slices.BinarySearchFunc(s.edits.tombstones, key[0], compareTombstone); found {
			return s.edits.tombstones[i].row(), true
		}
		return row.Row{}, false
	},
	loadRow: func(s *State, v []row.Value) error {
		var u unsent
		readRow(v, &u)
		s.edits.tombstones = append(s.edits.tombstones, u)
		return nil
	},
	restore: restoresAsInBackup,
}

func (u unsent) row() row.Row { return rowOf(unsentTable, &u) }

func (es *Edits) touchTombstone(index uint64) { es.s.touchRow(unsentTable, rowKey{index}) }

var (
	editTable = &row.Table{
		Name: "edit", Key: 2, Later: true,
		Columns: columnsOf(new(Revision)),
	}
	// editedTable duplicates the keys of editTable. Most messages have no edit, so a reader could not otherwise tell
	// that a row was lost to corruption. For the same reason, the index column is negated if a moderator removed the
	// message, which must then have a row in removalTable.
	editedTable = &row.Table{Name: "edited", Key: 2, Later: true,
		Columns: columnsOf(new(storedEditKey))}
	// editLogTable lets the search index find what has changed since a log index.
	editLogTable = &row.Table{
		Name: "edit_log", Key: 1, Sequential: true, Later: true,
		Columns: columnsOf(new(editLogEntry)),
	}

	editState = &table{Table: editTable, forget: outlivesAccounts, learn: (*mender).learnFromEditRow,
		salvage: (*mender).salvageRevisions, restore: restoresErasures}
	editLogState = &table{Table: editLogTable, forget: outlivesAccounts, learn: (*mender).learnFromEditRow,
		salvage: (*mender).salvageRevisions, restore: restoresErasures}
	editedState = &table{Table: editedTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresErasures} // recovering editTable from a corrupt store rebuilds these rows
)

func (r *Revision) columns(c *columnVisitor) {
	c.number("conversation", &r.Conversation)
	c.number("seq", &r.Seq)
	c.number("index", &r.Index)
	c.number("message", &r.Message)
	c.text("body", &r.Body)
}

// storedEditKey is a row of editedTable.
type storedEditKey struct {
	conversation    ConversationID
	seq             uint64
	signedEditIndex int64
	message         uint64
}

func (v *storedEditKey) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("seq", &v.seq)
	c.number("index", &v.signedEditIndex)
	c.number("message", &v.message)
}

func (m *mender) learnFromEditRow(r row.Row) {
	if rev, err := RevisionOf(r); err == nil {
		t := m.findOrAddConversation(rev.Conversation)
		t.edited = true
		m.recordMessageIndex(t, rev.Seq, rev.Message)
	}
}

// editLogEntry is a row of editLogTable.
type editLogEntry Revision

func (v *editLogEntry) columns(c *columnVisitor) {
	c.number("index", &v.Index)
	c.number("message", &v.Message)
	c.number("conversation", &v.Conversation)
	c.number("seq", &v.Seq)
}

func editLogRow(at Stamp, msg *Message) row.Row {
	return rowOf(editLogTable, &editLogEntry{Index: at.Index, Message: msg.Index,
		Conversation: msg.Conversation, Seq: msg.Seq})
}

// salvageRevisions recovers from a corrupt store the edit rows of the conversations that survived.
func (m *mender) salvageRevisions(rows []row.Row) {
	removed := map[uint64]bool{}
	for _, r := range m.withSalvagedMessage(m.rowsByTable[removalTable]) {
		removed[removalOf(r).message] = true
	}
	for _, r := range rows {
		rev, err := RevisionOf(r)
		if err != nil || m.s.threadOf(rev.Conversation) == nil || m.wereRowsDeleted(rev.Conversation, rev.Seq) {
			continue
		}
		if msg := m.messages[rev.Message]; msg != nil && msg.Body == lostBody && rev.Body != "" &&
			m.mayContainErasedAuthors() {
			continue // the author is unknown, and may be an erased account
		}
		m.s.threadOf(rev.Conversation).edited = true
		m.diskRows = append(m.diskRows, r)
		if r.Table == editTable { // rebuild the key row, because a key without its edit would make reads fail
			m.diskRows = append(m.diskRows, editKeyRow(rev, removed[rev.Message]))
		}
		if msg := m.messages[rev.Message]; msg != nil && r.Table == editTable && rev.Body == "" {
			msg.Body = "" // a deleted text must not be restored from the log
		}
	}
}

// Revision is the stored form of an Edit or Unsend.
type Revision struct {
	Index        uint64 // log index of the edit
	Message      uint64 // log index of the message
	Conversation ConversationID
	Seq          uint64
	Body         string // empty if the message was deleted

	RemovedBy    UID // the account that removed the message with RemoveMessage, or 0
	AuthorErased bool
}

// EditRange selects the newest revisions of the messages from…to of a conversation.
func EditRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: editTable, Eq: int64(id), From: int64(from), To: int64(to)}
}

// EditKeyRange returns the range of the duplicated keys for an EditRange, which reveal a lost edit row.
func EditKeyRange(edits row.Range) row.Range {
	edits.Table = editedTable
	return edits
}

// RevisionRanges returns all ranges that RevisionsOf needs to detect a lost row. The EditRange comes first.
func RevisionRanges(id ConversationID, from, to uint64) []row.Range {
	edits := EditRange(id, from, to)
	return []row.Range{edits, EditKeyRange(edits), RemovalRange(edits)}
}

// RevisionsOf decodes the edits and deletions in rows that were read for RevisionRanges, and sorts them by message. It
// fails if a row has been lost.
func RevisionsOf(rows []row.Row) ([]Revision, error) {
	var list, wanted, removed []Revision
	removedBy := map[uint64]UID{}
	for _, r := range rows {
		switch rev, err := RevisionOf(r); {
		case r.Table == removalTable:
			stored := removalOf(r)
			removedBy[stored.message] = stored.moderator
		case err != nil:
			return nil, err
		case r.Table == editedTable:
			wanted = append(wanted, rev)
			if r.Column("index").Int < 0 {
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

// WithRevisions returns a stored message with its current text and attachments. revisions must be sorted as by
// RevisionsOf.
func (es *Edits) WithRevisions(msg Message, revisions []Revision) Message {
	if i, found := slices.BinarySearchFunc(revisions, Revision{Message: msg.Index}, compareRevisions); found {
		rev := &revisions[i]
		msg.Body = rev.Body
		msg.Edited = rev.Index
		msg.AuthorErased = rev.AuthorErased
		if rev.RemovedBy != 0 {
			msg.RemovedBy = es.s.ShownName(rev.RemovedBy)
		}
	}
	msg.Program = es.s.bots.IsIntegration(msg.Author)
	if !msg.Unsent() {
		msg.Files = es.s.files.Attachments(msg.Index)
	}
	return msg
}

// EditLogRange returns the database range of the edits and deletions at log indexes from…to. The rows do not contain
// the message text.
func EditLogRange(from, to uint64) row.Range {
	return row.Range{Table: editLogTable, From: int64(from), To: int64(to)}
}

// RevisionOf decodes a row of an EditRange, an EditKeyRange or an EditLogRange.
func RevisionOf(r row.Row) (rev Revision, err error) {
	switch {
	case r.Table == editLogTable && fits(r, editLogTable) == nil:
		readRow(r.Values, (*editLogEntry)(&rev))
	case r.Table == editedTable && fits(r, editedTable) == nil:
		var key storedEditKey
		readRow(r.Values, &key)
		rev = Revision{Conversation: key.conversation, Seq: key.seq,
			Index: uint64(max(key.signedEditIndex, -key.signedEditIndex)), Message: key.message}
	default:
		if err = fits(r, editTable); err == nil {
			readRow(r.Values, &rev)
		}
	}
	return rev, err
}

// MessageIndex returns the log index of the message that an event refers to, or 0.
func (e *Event) MessageIndex() uint64 {
	if e.Kind == MessageEvent {
		return e.Index
	}
	return e.Said
}
