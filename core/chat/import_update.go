package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// An update applies a newer export to conversations that were imported earlier and may now be in use.
//
// The importer opens an update, reads the imported messages (import_read.go), and sends the differences as numbered
// steps. A step is an ImportMessage with Late set. Apply accepts only the next step of the open update, so steps can be
// retried, and opening another update invalidates all steps that are still in flight.
//
// Apply cannot read rows, so a step carries the message that it changes, as the importer read it. Users may have
// changed that message since. Three rules keep the step from overwriting their changes:
//
//   - While an update is open, Apply keeps the changed reactions, pins and thread summaries of imported messages in
//     memory and uses them instead of the copy in the step. If there are too many, the update ends.
//   - Editing or erasing an imported message ends the update. The importer then opens a new update and reads again.
//   - While steps for a conversation are in the leader's log but not yet applied, the leader holds back users' changes
//     to reactions, pins and threads in that conversation (core/replica/evidence.go). Those commands therefore cannot
//     overwrite a step either.

// importUpdateProgress is the progress of the running import update, which applies a newer export to conversations that
// were imported earlier.
type importUpdateProgress struct {
	startIndex   uint64 // log index at which the update was opened; 0 if none is open
	appliedSteps uint64 // number of applied steps
}

// UpdateImport opens an import update, which applies a newer export to imported conversations, and closes any previous
// one. Result.Seq identifies the update. If End is set, the command only closes that update.
type UpdateImport struct{ End uint64 }

func (UpdateImport) info() Info {
	return Info{Kind: 190, Name: "updateimport", Level: Upkeep, From: FromOperators, Rate: Unlimited}
}

func (c UpdateImport) fields(v *codec.Visitor) Command {
	v.Number(&c.End)
	return c
}

func (c UpdateImport) apply(s *State, x execution) {
	if c.End == 0 || c.End == s.imports.update.startIndex {
		s.imports.endUpdate()
	}
	if c.End == 0 {
		s.imports.putUpdate(importUpdateProgress{startIndex: x.at.Index})
		x.out.Result.Seq = x.at.Index
	}
}

func (im *Imports) putUpdate(u importUpdateProgress) {
	im.update = u
	im.s.touchRow(updateProgressTable, rowKey{})
}

func (im *Imports) endUpdate() {
	for _, c := range im.conversations {
		if c.done {
			im.dropOpenThreads(c)
		}
	}
	im.putUpdate(importUpdateProgress{})
}

// findUpdatable returns the import record of a conversation if the running import update may change it, and nil
// otherwise.
func (im *Imports) findUpdatable(id ConversationID) *imported {
	if uint64(id) >= im.update.startIndex {
		return nil
	}
	return im.find(id)
}

// invalidateUpdate aborts the running import update if the changed message seq was imported, so that the importer reads
// it again. A seq of 0 means that the whole conversation has changed.
func (im *Imports) invalidateUpdate(id ConversationID, seq uint64) {
	if c := im.findUpdatable(id); c != nil && (seq == 0 || c.isImportedMessage(seq)) {
		im.endUpdate()
	}
}

// cacheActivity keeps the current reactions, pin and thread summary of an imported message in memory, so that later
// steps of the running import update do not overwrite them with a stale copy.
func (im *Imports) cacheActivity(msg *Message, activity string) {
	c := im.findUpdatable(msg.Conversation)
	if c == nil || !c.isImportedMessage(msg.Seq) {
		return
	}
	t := lookup(c.openThreads, msg.Seq, compareOpenThread)
	if t == nil {
		t = &openThread{root: Message{Index: msg.Index, Conversation: c.id, Seq: msg.Seq, Author: msg.Author}}
		c.openThreads = insert(c.openThreads, t, msg.Seq, compareOpenThread)
	}
	t.encodedActivity = activity
	im.touchOpenThread(t)
	if c.done && len(c.openThreads) > maxOpenThreads {
		im.endUpdate()
	}
}

func (im *Imports) evictCachedActivity(c *imported, seq uint64) {
	if t := lookup(c.openThreads, seq, compareOpenThread); t != nil {
		c.openThreads = without(c.openThreads, seq, compareOpenThread)
		im.touchOpenThread(t)
	}
}

// LateImport turns an ImportMessage into one step of an import update, which applies a newer export. Seq, Root and
// Quote then count only the conversation's imported messages, so the importer knows them in advance even if users have
// posted in between. OpensThread means that later steps may refer to the message, and EndsThread that no later step
// refers to its root.
type LateImport struct {
	// Update identifies the update, as returned by UpdateImport. If that update is closed, the result is E_RETRY.
	Update uint64
	Step   uint64 // starts at 1. A step that was already applied is ignored

	// Amends means that the step changes the existing message Seq instead of adding one. It sets the Note, adds the
	// Reactions, and sets the Body and pin unless they are empty. Files, unless empty, must list both the existing and
	// the new files.
	Amends    bool
	Withdrawn []ImportedReaction
	Unpins    bool

	// Basis is the stored message that this step changes, as the importer read it. For a reply, it is the thread's
	// root, unless this update imported that root.
	Basis ImportBasis
	Shows bool // push the new summary to the members, so that open browser tabs reload it
}

func (l *LateImport) isZero() bool {
	changesNothing := !l.Amends && len(l.Withdrawn) == 0 && !l.Unpins && !l.Shows
	return l.Update == 0 && l.Step == 0 && changesNothing && l.Basis == ImportBasis{}
}

// ImportBasis is a stored message as the importer read it, on which a step of an import update depends. It must have
// been read after the update was opened.
type ImportBasis struct {
	// Message holds the message's metadata. Its text is left out.
	Message Message
	// Activity holds the message's encoded reactions, pin and thread summary.
	Activity string
	Written  uint64 // log index at which an import last set the text
	Revised  bool   // the text was edited or deleted since Written
	Unsent   bool   // the message has no text
}

func (l *LateImport) fields(v *codec.Visitor) {
	v.Number(&l.Update)
	if l.Update == 0 {
		return
	}
	v.Number(&l.Step)
	v.Flag(&l.Amends)
	for i := range v.List(&l.Withdrawn, 2) {
		l.Withdrawn[i].fields(v)
	}
	v.Flag(&l.Unpins, &l.Shows)
	l.Basis.Message.fields(v, &l.Basis.Unsent)
	v.Text(&l.Basis.Activity)
	v.Number(&l.Basis.Written)
	v.Flag(&l.Basis.Revised)
}

// HasAppliedMessage reports whether an ImportMessage is a retry, because its message or update step has already been
// applied.
func (im *Imports) HasAppliedMessage(c *ImportMessage) bool {
	if c.Late.Update == 0 {
		return im.HasMessage(c.Conversation, c.Seq)
	}
	return c.Late.Update == im.update.startIndex && c.Late.Step <= im.update.appliedSteps
}

// updateStepWithoutErased removes erased content from a step of an import update before it enters the log. A step of a
// closed update loses all its content, because a user may just have deleted that text.
func (im *Imports) updateStepWithoutErased(c ImportMessage) ImportMessage {
	basis := &c.Late.Basis
	outdated := c.Late.Update != im.update.startIndex
	if a, err := decodeActivity(basis.Activity); outdated {
		basis.Activity = ""
	} else if err == nil && basis.Activity != "" {
		a = im.s.erasure.withoutErasedActivity(a, basis.Message.Author)
		basis.Activity = string(a.appendTo(nil))
	}
	author := c.Author
	unsent := c.Body == ""
	if c.Late.Amends {
		author = basis.Message.Author
		unsent = basis.Unsent
	}
	if outdated || unsent || im.s.erasure.IsErased(author) {
		c.Body = ""
		c.Edited = false
		c.Reactions = nil
		c.PinnedBy = 0
		c.Files = ""
	}
	if c.Late.Amends && basis.Revised {
		c.Body = ""
		c.Files = ""
	}
	return c
}

// applyUpdateStep applies the next step of an import update, which either appends a message or amends an imported one.
func (im *Imports) applyUpdateStep(x execution, to *imported, c ImportMessage) (code Code) {
	switch u := im.update; {
	case c.Late.Update != u.startIndex || c.Late.Step != u.appliedSteps+1 || im.findUpdatable(to.id) == nil ||
		im.s.erasure.IsImportPaused():
		return Retry
	case len(c.Note) > maxMessageNote:
		return BadImport
	case c.Late.Amends:
		code = im.amendMessage(x, to, c)
	default:
		code = im.appendUpdateMessage(x, to, c)
	}
	if code == OK && im.update.startIndex != 0 {
		im.putUpdate(importUpdateProgress{c.Late.Update, c.Late.Step})
	}
	if code == OK && c.Late.Shows {
		x.out.Joined = im.s.ReadersOfMessage(to.id, im.s.threadOf(to.id).last, 0)
	}
	return code
}

// findImportedMessage returns an imported message with its current reactions, pin and thread summary, or nil if it does
// not exist or retention has erased it.
func (im *Imports) findImportedMessage(to *imported, seq uint64, basis *ImportBasis) *activityTarget {
	v := view{viewer: &account{}, thread: im.s.threadOf(to.id)}
	ev := Evidence{Message: &basis.Message, Activity: basis.Activity}
	if held := lookup(to.openThreads, seq, compareOpenThread); held != nil {
		ev.Activity = held.encodedActivity
		if !ev.hasMessage(v.thread, seq) {
			ev.Message = &held.root
		}
	}
	if seq <= v.thread.erasedPart().through || !ev.hasMessage(v.thread, seq) {
		return nil
	}
	return im.s.newActivityTarget(v, ev)
}

// appendUpdateMessage appends a message from a newer export to the end of an imported conversation.
func (im *Imports) appendUpdateMessage(x execution, to *imported, c ImportMessage) Code {
	s := im.s
	t := s.threadOf(to.id)
	root := im.findImportedMessage(to, to.seqOfOrdinal(c.Root), &c.Late.Basis)
	if c.Seq != to.totalImported()+1 {
		return Retry
	}
	attached, refusedActivity := im.reactionsAndPinOf(&c)
	files, refusedFiles := s.files.resolveSendAttachments(&account{}, &Send{Body: c.Body, Files: c.Files})
	hasRoot := root != nil && root.message.Placement == InConversation && t.last < maxReplySeq
	if code := cmp.Or(im.refuseMessage(to, &c, hasRoot), refusedActivity, refusedFiles); code != OK {
		return code
	}
	v := view{viewer: cmp.Or(s.byUID(c.Author), &account{}), thread: t, room: s.rooms.byID(to.id)}
	im.appendWithoutEvents(x, v, Message{Notice: c.Notice, Body: c.Body, ReplyTo: to.seqOfOrdinal(c.Root + c.Quote),
		Placement: c.Placement})
	msg := x.out.Message
	im.recordUpdateMessage(to, msg)
	s.notifications.dropReadAlerts(c.Author, to.id) // sending many messages can advance the author's read mark
	im.writeMessageMetadata(x, v, &c, files, attached)
	im.evictCachedActivity(to, msg.Seq)
	if c.OpensThread {
		im.cacheActivity(msg, encodedActivity(x.out.Activity))
	}
	x.out.Activity = nil
	if c.Root != 0 {
		im.updateImportedThreadFollowers(root, msg, !to.done)
		s.saveReply(x, root, msg)
		if c.EndsThread {
			im.evictCachedActivity(to, msg.ReplyTo)
		}
	}
	return OK
}

// appendWithoutEvents appends a message without feed events. It counts as read for members who had read all earlier
// messages.
func (im *Imports) appendWithoutEvents(x execution, v view, msg Message) {
	s := im.s
	t := v.thread
	note := func(a *account, m *readMark) {
		if m.lastReadSeq == t.last-1 || m.unreadCount(t.last-1) == 0 {
			m.lastReadSeq = t.last
			m.olderOwnCount = 0
		}
		s.touchReadMarker(a, t.id)
		if a == v.viewer {
			m.recordOwnMessages(s.sizes.KeptNumbers, t.last)
		}
	}
	if v.room == nil {
		s.flushAuthorBits(t)
	}
	s.appendMessage(x.at, t, v.viewer, msg, x.out)
	if v.room != nil {
		s.rooms.touch(v.room)
		for _, m := range v.room.members {
			note(m.account, &m.readMark)
		}
		return
	}
	for i, a := range t.members {
		if t.sideOf(a) != i {
			continue
		}
		note(a, &t.marks[i])
		if t.sides[i].delivered == t.last-1 {
			t.sides[i].delivered = t.last
		}
	}
}

// updateImportedThreadFollowers updates a thread's followers after an import update adds a reply. The reply's author
// follows the thread. The root's author follows from the first reply on, and in a hidden room so do all recent
// repliers. Users who have unfollowed stay unfollowed. The reply counts as read for followers who had read all other
// replies.
func (im *Imports) updateImportedThreadFollowers(root *activityTarget, msg *Message, hidden bool) {
	authors := []reply{{author: msg.Author}}
	if hidden || root.replies == 0 {
		authors = append(append(authors, reply{author: root.message.Author}), root.recent...)
	}
	for _, r := range authors {
		if a := im.s.byUID(r.author); a != nil && a.ended == 0 && root.follower(a.uid) == nil {
			root.follow(a.uid, msg.Seq)
		}
	}
	for i, f := range root.followers {
		if !f.stopped && !slices.ContainsFunc(root.recent, f.hasNotRead) {
			root.followers[i].read = msg.Seq
		}
	}
}

// amendMessage changes the text, files, reactions or pin of an imported message to match a newer export.
func (im *Imports) amendMessage(x execution, to *imported, c ImportMessage) Code {
	basis := &c.Late.Basis
	sub := im.findImportedMessage(to, to.seqOfOrdinal(c.Seq), basis)
	if sub == nil || sub.message != &basis.Message {
		return NoSuchMessage
	}
	added, code := im.reactionsAndPinOf(&c)
	files, refusedFiles := im.resolveAmendedFiles(sub.message, c.Files)
	if code = cmp.Or(code, refusedFiles); code == OK && c.Body != "" {
		code = im.s.refuseBody(c.Body)
	}
	if code != OK {
		return code
	}
	msg := basis.Message
	msg.Body = c.Body
	if c.Body != "" {
		im.editWithoutEvents(x, sub.thread, &msg)
		basis.Written = x.at.Index
	}
	for _, f := range files {
		// Move the old positions out of the way, so that they stay unique while the files are reordered.
		f.position += MaxFiles
	}
	im.s.files.attach(files, &msg, x.out)
	sub.applyImportChanges(&added, &c.Late)
	im.s.saveActivity(x, sub)
	saveMessageNote(&msg, basis.Written, c.Note, x.out)
	if !c.OpensThread {
		im.evictCachedActivity(to, msg.Seq)
	}
	return OK
}

func (a *activity) applyImportChanges(added *activity, step *LateImport) {
	for _, r := range step.Withdrawn {
		for _, uid := range r.By {
			a.removeReaction(r.Emoji, uid)
		}
	}
	total := 0
	for _, r := range a.reactions {
		total += len(r.reactors)
	}
	for _, r := range added.reactions {
		for _, uid := range r.reactors {
			if total++; total <= MaxTotalReactions {
				a.addReaction(r.emoji, uid)
			}
		}
	}
	a.pinnedBy = cmp.Or(a.pinnedBy, added.pinnedBy)
	if step.Unpins {
		a.pinnedBy = 0
	}
}

// resolveAmendedFiles resolves the new attachment list of an imported message. A non-empty list must contain all of the
// message's existing files, and may add only files that an operator has uploaded.
func (im *Imports) resolveAmendedFiles(msg *Message, ids FileIDs) (list []*file, code Code) {
	has := im.s.files.ofMessage(msg.Index)
	for _, id := range ids.List() {
		f := im.s.files.byID(id)
		if (!slices.Contains(has, f) && im.s.files.attachable(&account{}, id) == nil) || slices.Contains(list, f) {
			return nil, NoSuchFile
		}
		list = append(list, f)
	}
	if len(list) > MaxFiles ||
		(ids != "" && slices.ContainsFunc(has, func(f *file) bool { return !slices.Contains(list, f) })) {
		return nil, BadFile
	}
	return list, OK
}

// editWithoutEvents replaces a message's text without creating feed events or mentions.
func (im *Imports) editWithoutEvents(x execution, t *conversation, msg *Message) {
	s := im.s
	x.out.Effects = append(appendEdit(x.out.Effects, x.at, msg),
		row.Effect{Op: row.Insert, Row: editLogRow(x.at, msg)},
		row.Effect{Op: row.Put, Row: MessageRow(msg.WithPlaceholderBody())},
		row.Effect{Op: row.Put, Row: rowOf(referenceTable, &messageReference{t.id, x.at.Index, msg.Index, ""})})
	s.erasure.recordChange(x.at)
	t.edited = true
	if r := s.rooms.byID(t.id); r != nil {
		s.rooms.touch(r)
	} else {
		s.touchConversation(t)
	}
}

// importUpdates records the changes that newer exports have made to an imported conversation.
type importUpdates struct {
	// appendedRanges holds the sequence number ranges of the messages that were imported after the conversation became
	// visible.
	appendedRanges []threadOnlyRun
	newestDate     int64 // latest date of the messages that updates have added
	wasPublic      bool  // search indexes may still treat the room as public
}

func (im *Imports) recordUpdateMessage(c *imported, msg *Message) {
	switch n := len(c.appendedRanges); {
	case !c.done:
		c.messages++
		im.touch(c.id)
	case n > 0 && c.appendedRanges[n-1].last == msg.Seq-1:
		c.appendedRanges[n-1].last++
	default:
		c.appendedRanges = append(c.appendedRanges, threadOnlyRun{msg.Seq, msg.Seq})
	}
	c.newestDate = max(c.newestDate, msg.Date)
	im.s.touchRow(importUpdatesTable, rowKey{uint64(c.id)})
}

// isImportedMessage reports whether message seq is an imported one.
func (c *imported) isImportedMessage(seq uint64) bool {
	return seq <= c.messages || slices.ContainsFunc(c.appendedRanges, func(r threadOnlyRun) bool { return r.first <= seq && seq <= r.last })
}

// totalImported returns the number of imported messages in the conversation, including those from updates.
func (c *imported) totalImported() uint64 { return c.countImportedThrough(maxKey) }

// countImportedThrough returns the number of imported messages up to sequence number seq.
func (c *imported) countImportedThrough(seq uint64) uint64 {
	n := min(c.messages, seq)
	for _, r := range c.appendedRanges {
		if r.first <= seq {
			n += min(r.last, seq) + 1 - r.first
		}
	}
	return n
}

// seqOfOrdinal returns the sequence number of the conversation's nth imported message, or 0 if there is none.
func (c *imported) seqOfOrdinal(ordinal uint64) uint64 {
	if ordinal <= c.messages {
		return ordinal
	}
	ordinal -= c.messages + 1
	for _, r := range c.appendedRanges {
		if ordinal <= r.last-r.first {
			return r.first + ordinal
		}
		ordinal -= r.last + 1 - r.first
	}
	return 0
}

var importUpdatesTable = &row.Table{
	Name: "import_continued", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedImportUpdates)),
}

// storedImportUpdates is a row of importUpdatesTable.
type storedImportUpdates struct {
	conversation   ConversationID
	newestDate     int64
	wasPublic      bool
	appendedRanges string // the encoded first and last sequence number of each range
}

func (v *storedImportUpdates) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("newest", &v.newestDate)
	c.flag("was_public", &v.wasPublic)
	c.blob("late", &v.appendedRanges)
}

var continuedState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: importUpdatesTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadImportUpdates(v) }, level: Upkeep,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return s.imports.find(ConversationID(key[0])).updatesRow()
	},
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.imports.conversations {
			if r, ok := c.updatesRow(); ok {
				each(r)
			}
		}
	},
	restore: restoresAsInBackup,
}

func (c *imported) updatesRow() (row.Row, bool) {
	if c == nil || (c.appendedRanges == nil && c.newestDate == 0 && !c.wasPublic) {
		return row.Row{}, false
	}
	b := []byte(nil)
	for _, late := range c.appendedRanges {
		b = codec.AppendNumber(codec.AppendNumber(b, late.first), late.last)
	}
	return rowOf(importUpdatesTable, &storedImportUpdates{c.id, c.newestDate, c.wasPublic, string(b)}), true
}

func (im *Imports) loadImportUpdates(v []row.Value) error {
	var stored storedImportUpdates
	readRow(v, &stored)
	c := im.find(stored.conversation)
	loaded := importUpdates{newestDate: stored.newestDate, wasPublic: stored.wasPublic}
	if c == nil || (loaded.wasPublic && im.s.rooms.byID(c.id) == nil) {
		return fmt.Errorf("no imported conversation %d", stored.conversation)
	}
	for r, before := (codec.Reader{Rest: []byte(stored.appendedRanges)}), c.messages; len(r.Rest) > 0; {
		late := threadOnlyRun{r.Number(), r.Number()}
		if late.first <= before || late.last < late.first || late.last > im.s.threadOf(c.id).last {
			return fmt.Errorf("conversation %d cannot have the late messages %d to %d", c.id, late.first, late.last)
		}
		loaded.appendedRanges = append(loaded.appendedRanges, late)
		before = late.last
	}
	c.importUpdates = loaded
	return nil
}

// updateProgressTable stores the progress of the running import update in a single row. It is empty if none is running.
var updateProgressTable = &row.Table{Name: "import_update", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(importUpdateProgress))}

func (u *importUpdateProgress) columns(c *columnVisitor) {
	c.singletonKey("zero")
	c.number("since", &u.startIndex)
	c.number("steps", &u.appliedSteps)
}

var updateState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: updateProgressTable, forget: outlivesAccounts, check: checkedElsewhere,
	salvage: salvagedElsewhere, // recovery from a corrupt store aborts the running import update
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.imports.updateProgressRow(key) },
	rows:    singleRow(func(s *State, key rowKey) (row.Row, bool) { return s.imports.updateProgressRow(key) }),
	loadRow: func(s *State, v []row.Value) error {
		readRow(v, &s.imports.update)
		return nil
	},
	restore: restoresAsInBackup,
}

func (im *Imports) updateProgressRow(rowKey) (row.Row, bool) {
	u := im.update
	return rowOf(updateProgressTable, &u), u.startIndex != 0
}
