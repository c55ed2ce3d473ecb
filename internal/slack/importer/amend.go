package importer

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

// This file updates an already imported message from a later export. It handles the text; amend_files.go handles
// attachments, and amend_reactions.go reactions and pins. Changes that users made in Parley are kept. compare.go
// defines the terms.

// compareWithRecord compares the stored parts of entry i with its record, and amends them if that is allowed.
func (c *comparison) compareWithRecord(i int, record *archive.Message) error {
	t := c.target
	e := &c.target.entries[i]
	have := currentParts(c.parts[i])
	t.stats.lateRoots += len(c.parts[i]) - len(have)
	head := have[0]
	want := c.convert(t, e, record)
	rootComesNow := head.isStandIn() && !want.isDeleted() && !c.mustStayAbsent(e)
	if rootComesNow { // the entry stays absent, so the root is imported as a new message
		t.stats.lateRoots += len(have)
		return nil
	}
	e.setStored(present, head)
	t.stats.messages += len(have)
	guessedRoot := e.is(isMissing) && e.is(opensThread) && head.guessed
	if guessedRoot {
		t.stats.guessedRoots++
	}
	hasOnePart := len(have) == 1 && !c.mayBeIncomplete(head)
	switch {
	case e.is(hasEditRecord):
		return c.applyEdit(e, have, record)
	case guessedRoot: // writing a note would make the guess permanent
		return nil
	case hasOnePart && c.needsBaseline(e, head):
		return c.newAmendment(e, have, want).writeBaseline()
	case want.isDeleted(): // an import never deletes messages
		return nil
	case head.Basis.Unsent || !head.isFirstPart(): // deleted in Parley, or its first part was erased
		e.presence = erased
		return nil
	}
	return c.newAmendment(e, have, want).apply()
}

// currentParts returns an entry's stored messages sorted by part number. It omits stand-ins if the real root has since
// been imported.
func currentParts(messages []*storedMessage) []*storedMessage {
	parts := slices.DeleteFunc(slices.Clone(messages), (*storedMessage).isStandIn)
	if len(parts) == 0 {
		parts = messages
	}
	slices.SortStableFunc(parts, func(a, b *storedMessage) int { return cmp.Compare(a.note.part, b.note.part) })
	return parts
}

// amendment brings one imported message up to date with its record.
type amendment struct {
	*comparison
	entry       *entry
	storedParts []*storedMessage // sorted by part number
	firstPart   *storedMessage   // carries the reactions, pin and thread
	revised     bool             // some part was edited or deleted in Parley
	want        convertedMessage
	note        messageNote // the first part's note after the amendment
}

func (c *comparison) newAmendment(e *entry, have []*storedMessage, want convertedMessage) *amendment {
	a := &amendment{comparison: c, entry: e, storedParts: have, firstPart: have[0], want: want, note: have[0].note}
	a.revised = slices.ContainsFunc(have, (*storedMessage).isRevised)
	if c.converted == nil || a.note.ts == 0 { // otherwise another stored message may have the entry's ts
		a.note.ts = e.ts
	}
	return a
}

// apply sends the import steps that bring the message up to date. In check-only mode it counts the message as outdated
// instead.
func (a *amendment) apply() error {
	if a.firstPart.ambiguous {
		a.countAmbiguous()
		return nil
	}
	steps, files := a.makeSteps()
	differs := a.note.parts > len(a.storedParts) || slices.ContainsFunc(steps, changesMessage)
	if a.checkOnly {
		if differs {
			a.target.stats.outdated++
		}
		return nil
	}
	filesDue := slices.ContainsFunc(slices.Concat(files...), (*importFile).needsUpload)
	if differs || filesDue || a.needsNewNote() {
		return a.sendAll(steps, files)
	}
	return nil
}

// countAmbiguous reports the differences of an ambiguous message. It sends nothing, because the record may belong to a
// different message.
func (a *amendment) countAmbiguous() {
	why := "its message cannot be identified"
	if a.revised {
		why = editedInParley
	}
	pairFiles(a.want.files(), a.storedFiles())
	a.skipNewFiles(why)
	a.count(a.target, &a.want)
	a.mergeReactionsAndPin(&chat.ImportMessage{}) // called only to count uncertain reactions
	a.target.stats.outdated++
	a.target.stats.ambiguous++
}

// makeSteps returns an import step for each stored part, and the attachments of every part, including parts still to be
// added. It updates a.note.
func (a *amendment) makeSteps() (steps []chat.ImportMessage, files [][]*importFile) {
	newText := a.compareText()
	if newText {
		a.note.editedAt = a.entry.editedAt
	}
	a.note.parts = len(a.storedParts)
	if newText || (!a.revised && a.mayLackParts()) {
		a.note.parts = max(len(a.storedParts), len(a.want.parts)) // parts are never removed; see emptyPartText
	}
	files = a.placeFiles()
	a.count(a.target, &a.want)
	for i, m := range a.storedParts {
		m.sortInBodyOrder(files[i])
		steps = append(steps, a.stepFor(m, a.bodyOf(i, files[i], newText)))
	}
	a.mergeReactionsAndPin(&steps[0])
	return steps, files
}

// compareText reports whether the record's text should replace the stored text. It counts the differences that it
// leaves in place.
func (a *amendment) compareText() (newText bool) {
	tally := &a.target.stats
	editedInSlack := a.isNewerEdit(a.entry, a.firstPart)
	switch {
	case a.revised:
		tally.revised = append(tally.revised, a.entry.ts)
		if editedInSlack {
			tally.editConflicts++
		}
	case editedInSlack:
		return true
	case a.differsWithoutEdit():
		tally.textMismatches++
	}
	return false
}

// differsWithoutEdit reports whether the texts differ although both sides have the same edit time. It considers only
// texts whose checksum is in the index. Other texts can depend on more than the record, such as the name of a mentioned
// user.
func (a *amendment) differsWithoutEdit() bool {
	text := a.want.parts[0].text
	mustBeEqual := a.entry.editedAt == a.firstPart.note.editedAt && len(a.storedParts) == 1 &&
		a.entry.textSum == checksum(text)
	return mustBeEqual && !sameText(stripFileLines(a.firstPart.Body), stripFileLines(text))
}

// mayLackParts reports whether an earlier import may have been interrupted before it sent all parts of this message.
func (a *amendment) mayLackParts() bool {
	last := a.storedParts[len(a.storedParts)-1]
	notePromisesMore := last.note.parts > len(a.storedParts) && last.note.editedAt == a.entry.editedAt
	return notePromisesMore || a.mayBeIncomplete(last)
}

// needsNewNote reports whether the note must be updated even if the message itself is unchanged.
func (a *amendment) needsNewNote() bool {
	if a.firstPart.awaitsFirstNote() {
		// A late reply would mark the root as touched, after which its baseline can't be inferred. See needsBaseline.
		return a.entry.is(opensThread)
	}
	return a.note.editedAt != a.firstPart.note.editedAt || a.note.reactionsSum != a.firstPart.note.reactionsSum
}

// emptyPartText replaces the text of a part that is no longer needed after an edit shortened the message.
const emptyPartText = "…"

// bodyOf returns the new body of part i, or "" to leave it unchanged.
func (a *amendment) bodyOf(i int, files []*importFile, newText bool) string {
	m := a.storedParts[i]
	if m.isRevised() {
		return ""
	}
	text := stripFileLines(m.Body)
	needsEdit := false
	if newText {
		text = a.wantedText(i)
		// An unchanged text is still sent once, to mark the message as edited.
		needsEdit = !m.Edited || !sameText(stripFileLines(text), stripFileLines(m.Body))
	}
	if !needsEdit && !m.lacksFileLine(files) {
		return ""
	}
	willBeStored := func(f *importFile) bool { return f.id != 0 || f.needsUpload() }
	body := cmp.Or(withFileLines(text, files, willBeStored), emptyPartText)
	if len(body) > a.site.MaxBody { // drop the attachment names rather than the text
		body = cmp.Or(text, emptyPartText)
	}
	unchanged := body == m.Body && m.Edited
	if unchanged || len(body) > a.site.MaxBody {
		return ""
	}
	return body
}

// wantedText returns the record's text for stored part i. It is empty if an edit shortened the message to fewer parts.
func (a *amendment) wantedText(i int) (text string) {
	if i < len(a.want.parts) {
		text = a.want.parts[i].text
	}
	if a.entry.is(hasEditRecord) && len(a.want.files()) == 0 { // an edit record may omit the attachments
		return a.storedParts[i].withUnstoredFiles(text)
	}
	return text
}

// stepFor returns the import step that amends part m. An empty body leaves its text unchanged.
func (a *amendment) stepFor(m *storedMessage, body string) chat.ImportMessage {
	return chat.ImportMessage{
		Conversation: a.target.id,
		Seq:          m.Ordinal,
		OpensThread:  a.entry.is(opensThread),
		Body:         body,
		Late:         chat.LateImport{Amends: true, Basis: m.Basis},
	}
}

func changesMessage(step chat.ImportMessage) bool {
	return step.Body != "" || countReactionChanges(&step) > 0
}

// sendAll sends the new parts and then the amendment steps. The first part is amended last, because its note marks the
// whole message as up to date. If the import is interrupted earlier, the next run repeats the amendment.
func (a *amendment) sendAll(steps []chat.ImportMessage, files [][]*importFile) error {
	for i := len(a.storedParts); i < a.note.parts; i++ {
		if err := a.addPart(i, files[i]); err != nil {
			return err
		}
	}
	for i, step := range slices.Backward(steps) {
		step.Note = a.storedParts[i].preRestoreChanges.prefix() + a.noteOfPart(i, a.storedParts[i].note.flags)
		if err := a.append(a.target, step, files[i]); err != nil {
			return err
		}
	}
	return nil
}

// noteOfPart encodes the note of part i. Parts after the first have their own flags and no baseline.
func (a *amendment) noteOfPart(i int, flags noteFlags) string {
	note := a.note
	if i > 0 {
		note.part = i
		note.flags = flags
		note.baseline = nil
	}
	return note.encode()
}

// addPart appends a part to a message that was lengthened by an edit or whose import was interrupted.
func (a *amendment) addPart(i int, files []*importFile) error {
	msg := asContinuationPart(a.want.ImportMessage)
	msg.Seq = a.target.takeOrdinal()
	msg.Note = a.noteOfPart(i, noteLate)
	msg.Body = a.want.parts[i].text
	if msg.Body == "" && len(files) == 0 {
		msg.Body = emptyPartText
	}
	if msg.Root != 0 {
		attach := func(root *chat.ImportedMessage) { attachToRoot(&msg, root.Basis) }
		if err := a.readBack(a.target, []uint64{msg.Root}, attach); err != nil {
			return err
		}
	}
	return a.append(a.target, msg, files)
}

// attachToRoot sets a reply's basis to the state of its root. If an earlier import stored that root as a reply itself,
// the message quotes it instead of replying.
func attachToRoot(reply *chat.ImportMessage, root chat.ImportBasis) {
	reply.Late.Basis = root
	if root.Message.Placement != chat.InConversation {
		reply.Quote = reply.Root
		reply.Root = 0
		reply.Placement = chat.InConversation
		reply.EndsThread = false
	}
}
