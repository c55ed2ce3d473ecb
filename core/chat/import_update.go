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
//   - While an update is open, Apply keeps every changed activity of an imported message in memory and uses it instead
//     of the copy in the step. If there are too many, the update ends.
//   - Editing or erasing an imported message ends the update. The importer then opens a new update and reads again.
//   - While steps for a conversation are in the leader's log but not yet applied, the leader holds back users' changes
//     to activities in that conversation (core/replica/evidence.go). Those commands therefore cannot overwrite a step
//     either.

// importUpdateProgress is the progress of the running import update, which applies a newer export to conversations that were imported
// earlier.
type importUpdateProgress struct {
	since        uint64 // log index at which the update was opened; 0 if none is open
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
	if c.End == 0 || c.End == s.imports.update.since {
		s.endUpdate()
	}
	if c.End == 0 {
		s.putUpdate(importUpdateProgress{since: x.at.Index})
		x.out.Result.Seq = x.at.Index
	}
}

func (s *State) putUpdate(u importUpdateProgress) {
	s.imports.update = u
	s.touchRow(updateTable, rowKey{})
}

func (s *State) endUpdate() {
	for _, c := range s.imports.conversations {
		if c.done {
			s.dropOpenThreads(c)
		}
	}
	s.putUpdate(importUpdateProgress{})
}

// updatableImport returns the import record of a conversation if the running import update may change it, and nil
// otherwise.
func (s *State) updatableImport(id ConversationID) *imported {
	if uint64(id) >= s.imports.update.since {
		return nil
	}
	return s.imported(id)
}

// invalidateUpdate aborts the running import update if the changed message seq was imported, so that the importer reads
// it again. A seq of 0 means that the whole conversation has changed.
func (s *State) invalidateUpdate(id ConversationID, seq uint64) {
	if c := s.updatableImport(id); c != nil && (seq == 0 || c.has(seq)) {
		s.endUpdate()
	}
}

// cacheActivity keeps the current reactions, pin and thread summary of an imported message in memory, so that later
// steps of the running import update do not overwrite them with a stale copy.
func (s *State) cacheActivity(msg *Message, activity string) {
	c := s.updatableImport(msg.Conversation)
	if c == nil || !c.has(msg.Seq) {
		return
	}
	t := lookup(c.threads, msg.Seq, compareOpenThread)
	if t == nil {
		t = &openThread{root: Message{Index: msg.Index, Conversation: c.id, Seq: msg.Seq, Author: msg.Author}}
		c.threads = insert(c.threads, t, msg.Seq, compareOpenThread)
	}
	t.activity = activity
	s.touchOpenThread(t)
	if c.done && len(c.threads) > maxOpenThreads {
		s.endUpdate()
	}
}

func (s *State) releaseActivity(c *imported, seq uint64) {
	if t := lookup(c.threads, seq, compareOpenThread); t != nil {
		c.threads = without(c.threads, seq, compareOpenThread)
		s.touchOpenThread(t)
	}
}

// LateImport turns an ImportMessage into one step of an import update, which applies a newer export. Seq, Root and
// Quote are then ordinals, which count only the conversation's imported messages, so the importer knows them in
// advance. OpensThread means that later steps may refer to the message, and EndsThread that no later step refers to its
// root.
type LateImport struct {
	// Update identifies the update, as returned by UpdateImport. If that update is closed, the result is E_RETRY.
	Update uint64
	Step   uint64 // starts at 1. A step that was already applied is ignored

	// Amends means that message Seq already exists. The step sets its Note, adds the Reactions, and sets the Body and
	// pin unless they are empty. Files, unless empty, must list both its existing and its new files.
	Amends    bool
	Withdrawn []ImportedReaction
	Unpins    bool

	// Basis is the stored message that this step amends. For a reply, it is the thread's root, unless this update
	// imported that root.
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

// HasApplied reports whether an ImportMessage is a retry, because its message or update step has already been applied.
func (s *State) HasApplied(c *ImportMessage) bool {
	if c.Late.Update == 0 {
		return s.HasImported(c.Conversation, c.Seq)
	}
	return c.Late.Update == s.imports.update.since && c.Late.Step <= s.imports.update.appliedSteps
}

// stepWithoutErased removes erased content from a step of an import update before it enters the log. A step of a closed
// update loses all its content, because a user may just have deleted that text.
func (s *State) stepWithoutErased(c ImportMessage) ImportMessage {
	basis := &c.Late.Basis
	outdated := c.Late.Update != s.imports.update.since
	if a, err := decodeActivity(basis.Activity); outdated {
		basis.Activity = ""
	} else if err == nil && basis.Activity != "" {
		a = s.erasure.prunedActivity(a, basis.Message.Author)
		basis.Activity = string(a.appendTo(nil))
	}
	author := c.Author
	unsent := c.Body == ""
	if c.Late.Amends {
		author = basis.Message.Author
		unsent = basis.Unsent
	}
	if outdated || unsent || s.erasure.IsErased(author) {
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
func (s *State) applyUpdateStep(x execution, to *imported, c ImportMessage) (code Code) {
	switch u := s.imports.update; {
	case c.Late.Update != u.since || c.Late.Step != u.appliedSteps+1 || s.updatableImport(to.id) == nil || s.erasure.IsImportPaused():
		return Retry
	case len(c.Note) > maxMessageNote:
		return BadImport
	case c.Late.Amends:
		code = s.amendImported(x, to, c)
	default:
		code = s.appendUpdateMessage(x, to, c)
	}
	if code == OK && s.imports.update.since != 0 {
		s.putUpdate(importUpdateProgress{c.Late.Update, c.Late.Step})
	}
	if code == OK && c.Late.Shows {
		x.out.Joined = s.Readers(to.id, s.threadOf(to.id).last, 0)
	}
	return code
}

// findImportedTarget returns an imported message with its current activity, or nil if it does not exist or retention
// has erased it.
func (s *State) findImportedTarget(to *imported, seq uint64, basis *ImportBasis) *activityTarget {
	v := view{viewer: &account{}, thread: s.threadOf(to.id)}
	ev := Evidence{Message: &basis.Message, Activity: basis.Activity}
	if held := lookup(to.threads, seq, compareOpenThread); held != nil {
		ev.Activity = held.activity
		if !ev.hasMessage(v.thread, seq) {
			ev.Message = &held.root
		}
	}
	if seq <= v.thread.erasedPart().through || !ev.hasMessage(v.thread, seq) {
		return nil
	}
	return s.targetFromEvidence(v, ev)
}

// appendUpdateMessage appends a message from a newer export to the end of an imported conversation.
func (s *State) appendUpdateMessage(x execution, to *imported, c ImportMessage) Code {
	t := s.threadOf(to.id)
	root := s.findImportedTarget(to, to.seqOfOrdinal(c.Root), &c.Late.Basis)
	if c.Seq != to.totalImported()+1 {
		return Retry
	}
	attached, refusedActivity := s.importedActivity(&c)
	files, refusedFiles := s.attachmentsOfSend(&account{}, &Send{Body: c.Body, Files: c.Files})
	hasRoot := root != nil && root.message.Placement == InConversation && t.last < maxReplySeq
	if code := cmp.Or(s.refuseImported(to, &c, hasRoot), refusedActivity, refusedFiles); code != OK {
		return code
	}
	v := view{viewer: cmp.Or(s.byUID(c.Author), &account{}), thread: t, room: s.roomByID(to.id)}
	s.writeQuietly(x, v, Message{Notice: c.Notice, Body: c.Body, ReplyTo: to.seqOfOrdinal(c.Root + c.Quote),
		Placement: c.Placement})
	msg := x.out.Message
	s.recordUpdateMessage(to, msg)
	s.dropReadAlerts(c.Author, to.id) // sending many messages can advance the author's read mark
	s.completeImported(x, v, &c, files, attached)
	s.releaseActivity(to, msg.Seq)
	if c.OpensThread {
		s.cacheActivity(msg, bytesOf(x.out.Activity))
	}
	x.out.Activity = nil
	if c.Root != 0 {
		s.followUpdateThread(root, msg, !to.done)
		s.saveReply(x, root, msg)
		if c.EndsThread {
			s.releaseActivity(to, msg.ReplyTo)
		}
	}
	return OK
}

// writeQuietly appends a message without feed events. It counts as read for members who had read all earlier messages.
func (s *State) writeQuietly(x execution, v view, msg Message) {
	t := v.thread
	note := func(a *account, m *readMark) {
		if m.read == t.last-1 || m.unread(t.last-1) == 0 {
			m.read = t.last
			m.olderOwnCount = 0
		}
		s.touchMark(a, t.id)
		if a == v.viewer {
			m.recordOwn(s.sizes.KeptNumbers, t.last)
		}
	}
	if v.room == nil {
		s.flushAuthorBits(t)
	}
	s.write(x.at, t, v.viewer, msg, x.out)
	if v.room != nil {
		s.touchRoom(v.room)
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

// followUpdateThread updates a thread's followers after an import update adds a reply. The reply's author follows the
// thread. The root's author follows from the first reply on, and in a hidden room so do all recent repliers. Users who
// have unfollowed stay unfollowed. The reply counts as read for followers who had read all other replies.
func (s *State) followUpdateThread(root *activityTarget, msg *Message, hidden bool) {
	authors := []reply{{author: msg.Author}}
	if hidden || root.replies == 0 {
		authors = append(append(authors, reply{author: root.message.Author}), root.recent...)
	}
	for _, r := range authors {
		if a := s.byUID(r.author); a != nil && a.ended == 0 && root.follower(a.uid) == nil {
			root.follow(a.uid, msg.Seq)
		}
	}
	for i, f := range root.followers {
		if !f.stopped && !slices.ContainsFunc(root.recent, f.hasNotRead) {
			root.followers[i].read = msg.Seq
		}
	}
}

// amendImported changes the text, files, reactions or pin of an imported message to match a newer export.
func (s *State) amendImported(x execution, to *imported, c ImportMessage) Code {
	basis := &c.Late.Basis
	sub := s.findImportedTarget(to, to.seqOfOrdinal(c.Seq), basis)
	if sub == nil || sub.message != &basis.Message {
		return NoSuchMessage
	}
	added, code := s.importedActivity(&c)
	files, refusedFiles := s.amendedFiles(sub.message, c.Files)
	if code = cmp.Or(code, refusedFiles); code == OK && c.Body != "" {
		code = s.refuseBody(c.Body)
	}
	if code != OK {
		return code
	}
	msg := basis.Message
	msg.Body = c.Body
	if c.Body != "" {
		s.rewriteQuietly(x, sub.thread, &msg)
		basis.Written = x.at.Index
	}
	for _, f := range files {
		// Move the old positions out of the way, so that they stay unique while the files are reordered.
		f.place += MaxFiles
	}
	s.attachFiles(files, &msg, x.out)
	sub.amend(&added, &c.Late)
	s.saveActivity(x, sub)
	saveMessageNote(&msg, basis.Written, c.Note, x.out)
	if !c.OpensThread {
		s.releaseActivity(to, msg.Seq)
	}
	return OK
}

func (a *activity) amend(added *activity, step *LateImport) {
	for _, r := range step.Withdrawn {
		for _, uid := range r.By {
			a.removeReaction(r.Emoji, uid)
		}
	}
	total := 0
	for _, r := range a.reactions {
		total += len(r.by)
	}
	for _, r := range added.reactions {
		for _, uid := range r.by {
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

// amendedFiles checks that a non-empty list contains all of a message's files, and otherwise only an operator's
// uploads.
func (s *State) amendedFiles(msg *Message, ids FileIDs) (list []*file, code Code) {
	has := s.files.byMessage[msg.Index]
	for _, id := range ids.List() {
		f := s.files.byID(id)
		if (!slices.Contains(has, f) && s.attachableFile(&account{}, id) == nil) || slices.Contains(list, f) {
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

// rewriteQuietly replaces a message's text without creating feed events or mentions.
func (s *State) rewriteQuietly(x execution, t *conversation, msg *Message) {
	x.out.Effects = append(appendEdit(x.out.Effects, x.at, msg),
		row.Effect{Op: row.Insert, Row: editLogRow(x.at, msg)},
		row.Effect{Op: row.Put, Row: MessageRow(msg.Replaced())},
		row.Effect{Op: row.Put, Row: rowOf(referenceTable, &reference{t.id, x.at.Index, msg.Index, ""})})
	s.erasure.recordChange(x.at)
	t.edited = true
	if r := s.roomByID(t.id); r != nil {
		s.touchRoom(r)
	} else {
		s.touchConversation(t)
	}
}

// importUpdates records the changes that newer exports have made to an imported conversation.
type importUpdates struct {
	// lateRuns holds the sequence number ranges of the messages that were imported after the conversation became
	// visible.
	lateRuns  []threadOnlyRun
	newest    int64 // latest date of the messages that updates have added
	wasPublic bool  // search indexes may still treat the room as public
}

func (s *State) recordUpdateMessage(c *imported, msg *Message) {
	switch n := len(c.lateRuns); {
	case !c.done:
		c.messages++
		s.touchImported(c.id)
	case n > 0 && c.lateRuns[n-1].last == msg.Seq-1:
		c.lateRuns[n-1].last++
	default:
		c.lateRuns = append(c.lateRuns, threadOnlyRun{msg.Seq, msg.Seq})
	}
	c.newest = max(c.newest, msg.Date)
	s.touchRow(continuedTable, rowKey{uint64(c.id)})
}

// has reports whether message seq is an imported one.
func (c *imported) has(seq uint64) bool {
	return seq <= c.messages || slices.ContainsFunc(c.lateRuns, func(r threadOnlyRun) bool { return r.first <= seq && seq <= r.last })
}

// totalImported returns the number of imported messages in the conversation, including those from updates.
func (c *imported) totalImported() uint64 { return c.countThrough(maxKey) }

// countThrough returns the number of imported messages up to sequence number seq.
func (c *imported) countThrough(seq uint64) uint64 {
	n := min(c.messages, seq)
	for _, r := range c.lateRuns {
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
	for _, r := range c.lateRuns {
		if ordinal <= r.last-r.first {
			return r.first + ordinal
		}
		ordinal -= r.last + 1 - r.first
	}
	return 0
}

var continuedTable = &row.Table{
	Name: "import_continued", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedImportUpdates)),
}

// storedImportUpdates is a row of continuedTable.
type storedImportUpdates struct {
	conversation ConversationID
	newest       int64
	wasPublic    bool
	lateRuns     string // the first and last sequence number of each run
}

func (v *storedImportUpdates) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("newest", &v.newest)
	c.flag("was_public", &v.wasPublic)
	c.blob("late", &v.lateRuns)
}

var continuedState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: continuedTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: (*State).loadContinued, level: Upkeep,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.imported(ConversationID(key[0])).continuedRow() },
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.imports.conversations {
			if r, ok := c.continuedRow(); ok {
				each(r)
			}
		}
	},
	restore: restoresAsInBackup,
}

func (c *imported) continuedRow() (row.Row, bool) {
	if c == nil || (c.lateRuns == nil && c.newest == 0 && !c.wasPublic) {
		return row.Row{}, false
	}
	b := []byte(nil)
	for _, late := range c.lateRuns {
		b = codec.AppendNumber(codec.AppendNumber(b, late.first), late.last)
	}
	return rowOf(continuedTable, &storedImportUpdates{c.id, c.newest, c.wasPublic, string(b)}), true
}

func (s *State) loadContinued(v []row.Value) error {
	var stored storedImportUpdates
	readRow(v, &stored)
	c := s.imported(stored.conversation)
	loaded := importUpdates{newest: stored.newest, wasPublic: stored.wasPublic}
	if c == nil || (loaded.wasPublic && s.roomByID(c.id) == nil) {
		return fmt.Errorf("no imported conversation %d", stored.conversation)
	}
	for r, before := (codec.Reader{Rest: []byte(stored.lateRuns)}), c.messages; len(r.Rest) > 0; {
		late := threadOnlyRun{r.Number(), r.Number()}
		if late.first <= before || late.last < late.first || late.last > s.threadOf(c.id).last {
			return fmt.Errorf("conversation %d cannot have the late messages %d to %d", c.id, late.first, late.last)
		}
		loaded.lateRuns = append(loaded.lateRuns, late)
		before = late.last
	}
	c.importUpdates = loaded
	return nil
}

// updateTable stores the progress of the running import update in a single row. It is empty if none is running.
var updateTable = &row.Table{Name: "import_update", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(importUpdateProgress))}

func (u *importUpdateProgress) columns(c *columnVisitor) {
	c.zero("zero")
	c.number("since", &u.since)
	c.number("steps", &u.appliedSteps)
}

var updateState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: updateTable, forget: outlivesAccounts, check: checkedElsewhere,
	salvage: salvagedElsewhere, // salvage closes the open update
	rowAt:   (*State).updateRow, rows: singleRow((*State).updateRow),
	loadRow: func(s *State, v []row.Value) error {
		readRow(v, &s.imports.update)
		return nil
	},
	restore: restoresAsInBackup,
}

func (s *State) updateRow(rowKey) (row.Row, bool) {
	u := s.imports.update
	return rowOf(updateTable, &u), u.since != 0
}
