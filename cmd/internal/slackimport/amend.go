package slackimport

import (
	"cmp"
	"slices"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// This file updates an already imported message from a later export. It handles the text; amend_files.go handles
// attachments, and amend_reactions.go reactions and pins. Changes that users made in Parley are kept. compare.go
// defines the terms.

// compareWithRecord compares the stored parts of entry i with its record, and amends them if that is allowed.
func (c *comparison) examine(i int, record *slackarchive.Message) error {
	t := c.t
	e := &c.t.entries[i]
	have := currentParts(c.parts[i])
	t.tally.lateRoots += len(c.parts[i]) - len(have)
	head := have[0]
	want := c.convert(t, e, record)
	rootComesNow := head.isStandIn() && !want.isDeleted() && !c.isGone(e)
	if rootComesNow { // the entry stays absent, so the root is imported as a new message
		t.tally.lateRoots += len(have)
		return nil
	}
	e.found(present, head)
	t.tally.messages += len(have)
	guessedRoot := e.is(isMissing) && e.is(opensThread) && head.guessed
	if guessedRoot {
		t.tally.guessedRoots++
	}
	hasOnePart := len(have) == 1 && !c.mayBeCut(head)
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
func currentParts(messages []*stored) []*stored {
	parts := slices.DeleteFunc(slices.Clone(messages), (*stored).isStandIn)
	if len(parts) == 0 {
		parts = messages
	}
	slices.SortStableFunc(parts, func(a, b *stored) int { return cmp.Compare(a.note.part, b.note.part) })
	return parts
}

// amendment brings one imported message up to date with its record.
type amendment struct {
	*comparison
	e       *entry
	have    []*stored // sorted by part number
	head    *stored   // carries the reactions, pin and thread
	revised bool      // some part was edited or deleted in Parley
	want    converted
	note    messageNote // the first part's note after the amendment
}

func (c *comparison) newAmendment(e *entry, have []*stored, want converted) *amendment {
	a := &amendment{comparison: c, e: e, have: have, head: have[0], want: want, note: have[0].note}
	a.revised = slices.ContainsFunc(have, (*stored).isRevised)
	a.note.ts = e.ts
	return a
}

// apply sends the import steps that bring the message up to date. In check-only mode it counts the message as outdated
// instead.
func (a *amendment) apply() error {
	if a.head.spare {
		a.countSpare()
		return nil
	}
	steps, files := a.makeSteps()
	differs := a.note.parts > len(a.have) || slices.ContainsFunc(steps, changesMessage)
	if a.checks {
		if differs {
			a.t.tally.outdated++
		}
		return nil
	}
	filesDue := slices.ContainsFunc(slices.Concat(files...), (*file).isDue)
	if differs || filesDue || a.needsNewNote() {
		return a.sendAll(steps, files)
	}
	return nil
}

// countAmbiguous reports the differences of an ambiguous message. It sends nothing, because the record may belong to a
// different message.
func (a *amendment) countSpare() {
	why := "nothing tells which message it belongs to"
	if a.revised {
		why = editedInParley
	}
	pairFiles(a.want.files(), a.storedFiles())
	a.refuseNewFiles(why)
	a.count(a.t, &a.want)
	a.mergeAttached(&chat.ImportMessage{}) // called only to count uncertain reactions
	a.t.tally.outdated++
	a.t.tally.spare++
}

// makeSteps returns an import step for each stored part, and the attachments of every part, including parts still to be
// added. It updates a.note.
func (a *amendment) makeSteps() (steps []chat.ImportMessage, files [][]*file) {
	newText := a.compareText()
	if newText {
		a.note.edited = a.e.edited
	}
	a.note.parts = len(a.have)
	if newText || (!a.revised && a.mayLackParts()) {
		a.note.parts = max(len(a.have), len(a.want.parts)) // parts are never removed; see emptyPartText
	}
	files = a.placeFiles()
	a.count(a.t, &a.want)
	for i, m := range a.have {
		m.sortAsNamed(files[i])
		steps = append(steps, a.stepFor(m, a.bodyOf(i, files[i], newText)))
	}
	a.mergeAttached(&steps[0])
	return steps, files
}

// compareText reports whether the record's text should replace the stored text. It counts the differences that it
// leaves in place.
func (a *amendment) compareText() (newText bool) {
	tally := &a.t.tally
	editedInSlack := a.isNewerEdit(a.e, a.head)
	switch {
	case a.revised:
		tally.revised = append(tally.revised, a.e.ts)
		if editedInSlack {
			tally.editedTwice++
		}
	case editedInSlack:
		return true
	case a.differsWithoutEdit():
		tally.otherTexts++
	}
	return false
}

// differsWithoutEdit reports whether the texts differ although both sides have the same edit time. It considers only
// texts whose checksum is in the index. Other texts can depend on more than the record, such as the name of a mentioned
// user.
func (a *amendment) differsWithoutEdit() bool {
	text := a.want.parts[0].text
	mustBeEqual := a.e.edited == a.head.note.edited && len(a.have) == 1 && a.e.sum == sumOf(text)
	return mustBeEqual && !sameText(textIn(a.head.Body), textIn(text))
}

// mayLackParts reports whether an earlier import may have been interrupted before it sent all parts of this message.
func (a *amendment) mayLackParts() bool {
	last := a.have[len(a.have)-1]
	notePromisesMore := last.note.parts > len(a.have) && last.note.edited == a.e.edited
	return notePromisesMore || a.mayBeCut(last)
}

// needsNewNote reports whether the note must be updated even if the message itself is unchanged.
func (a *amendment) needsNewNote() bool {
	if a.head.awaitsFirstNote() {
		// A late reply would mark the root as touched, after which its baseline can't be inferred. See needsBaseline.
		return a.e.is(opensThread)
	}
	return a.note.edited != a.head.note.edited || a.note.attached != a.head.note.attached
}

// emptyPartText replaces the text of a part that is no longer needed after an edit shortened the message.
const emptyPart = "…"

// bodyOf returns the new body of part i, or "" to leave it unchanged.
func (a *amendment) bodyOf(i int, files []*file, newText bool) string {
	m := a.have[i]
	if m.isRevised() {
		return ""
	}
	text := textIn(m.Body)
	needsEdit := false
	if newText {
		text = a.wantedText(i)
		// An unchanged text is still sent once, to mark the message as edited.
		needsEdit = !m.Edited || !sameText(textIn(text), textIn(m.Body))
	}
	if !needsEdit && !m.lacksFileLine(files) {
		return ""
	}
	willBeStored := func(f *file) bool { return f.id != 0 || f.isDue() }
	body := cmp.Or(withLines(text, files, willBeStored), emptyPart)
	if len(body) > a.site.MaxBody { // drop the attachment names rather than the text
		body = cmp.Or(text, emptyPart)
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
	if a.e.is(hasEditRecord) && len(a.want.files()) == 0 { // an edit record may omit the attachments
		return a.have[i].withUnstoredFiles(text)
	}
	return text
}

// stepFor returns the import step that amends part m. An empty body leaves its text unchanged.
func (a *amendment) stepFor(m *stored, body string) chat.ImportMessage {
	return chat.ImportMessage{
		Conversation: a.t.id,
		Seq:          m.Ordinal,
		OpensThread:  a.e.is(opensThread),
		Body:         body,
		Late:         chat.LateImport{Amends: true, Basis: m.Basis},
	}
}

func changesMessage(step chat.ImportMessage) bool { return step.Body != "" || attachedIn(&step) > 0 }

// sendAll sends the new parts and then the amendment steps. The first part is amended last, because its note marks the
// whole message as up to date. If the import is interrupted earlier, the next run repeats the amendment.
func (a *amendment) sendAll(steps []chat.ImportMessage, files [][]*file) error {
	for i := len(a.have); i < a.note.parts; i++ {
		if err := a.addPart(i, files[i]); err != nil {
			return err
		}
	}
	for i, step := range slices.Backward(steps) {
		step.Note = a.have[i].earlier.prefix() + a.noteOfPart(i, a.have[i].note.flags)
		if err := a.append(a.t, step, files[i]); err != nil {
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
		note.given = nil
	}
	return note.encode()
}

// addPart appends a part to a message that was lengthened by an edit or whose import was interrupted.
func (a *amendment) addPart(i int, files []*file) error {
	msg := asFurtherPart(a.want.ImportMessage)
	msg.Seq = a.t.takeOrdinal()
	msg.Note = a.noteOfPart(i, noteLate)
	msg.Body = a.want.parts[i].text
	if msg.Body == "" && len(files) == 0 {
		msg.Body = emptyPart
	}
	if msg.Root != 0 {
		attach := func(root *chat.ImportedMessage) { attachToRoot(&msg, root.Basis) }
		if err := a.readBack(a.t, []uint64{msg.Root}, attach); err != nil {
			return err
		}
	}
	return a.append(a.t, msg, files)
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
