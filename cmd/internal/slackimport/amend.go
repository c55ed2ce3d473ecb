package slackimport

import (
	"cmp"
	"slices"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// A later export can change a message that is there: its text, its files (amend_files.go), and its reactions and its
// pin (amend_reactions.go). What people have changed in Parley stays. compare.go explains the terms.

// examine compares the messages that entry i has become with its record, and amends them if it may.
func (c *comparison) examine(i int, record *slackarchive.Message) error {
	t := c.t
	e := &c.t.entries[i]
	have := currentParts(c.parts[i])
	t.tally.lateRoots += len(c.parts[i]) - len(have)
	head := have[0]
	want := c.convert(t, e, record)
	rootComesNow := head.isStandIn() && !want.isDeleted() && !c.isGone(e)
	if rootComesNow { // the entry stays absent, so it is imported as a new message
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
	case guessedRoot: // a note would make the guess permanent
		return nil
	case hasOnePart && c.needsBaseline(e, head):
		return c.newAmendment(e, have, want).writeBaseline()
	case want.isDeleted(): // an import deletes no message
		return nil
	case head.Basis.Unsent || !head.isFirstPart(): // it is deleted here, or its first part is erased
		e.presence = erased
		return nil
	}
	return c.newAmendment(e, have, want).apply()
}

// currentParts sorts an entry's messages by part. It leaves out stand-ins if the root itself has come since.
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
	have    []*stored // by part
	head    *stored   // the first part, which has the reactions, the pin and the thread
	revised bool      // any part is revised
	want    converted
	note    messageNote // as the first part will have it
}

func (c *comparison) newAmendment(e *entry, have []*stored, want converted) *amendment {
	a := &amendment{comparison: c, e: e, have: have, head: have[0], want: want, note: have[0].note}
	a.revised = slices.ContainsFunc(have, (*stored).isRevised)
	a.note.ts = e.ts
	return a
}

// apply sends the steps that remove the differences. A builder that only checks counts the message as outdated instead.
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

// countSpare tells the report what a spare message lacks. It sends nothing, because the record may be another's.
func (a *amendment) countSpare() {
	why := "nothing tells which message it belongs to"
	if a.revised {
		why = editedInParley
	}
	pairFiles(a.want.files(), a.storedFiles())
	a.refuseNewFiles(why)
	a.count(a.t, &a.want)
	a.mergeAttached(&chat.ImportMessage{}) // only to count the doubted reactions
	a.t.tally.outdated++
	a.t.tally.spare++
}

// makeSteps returns a step for each stored part, and the files of all parts, new ones included. It updates a.note.
func (a *amendment) makeSteps() (steps []chat.ImportMessage, files [][]*file) {
	newText := a.compareText()
	if newText {
		a.note.edited = a.e.edited
	}
	a.note.parts = len(a.have)
	if newText || (!a.revised && a.mayLackParts()) {
		a.note.parts = max(len(a.have), len(a.want.parts)) // no part is removed: see emptyPart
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

// compareText reports whether the record's text replaces the stored one. It counts the differences that remain.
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

// differsWithoutEdit reports whether the texts differ although both sides have the same edit. Only a text that the
// index knows counts. Others may depend on more than the record, such as the name of somebody whom they mention.
func (a *amendment) differsWithoutEdit() bool {
	text := a.want.parts[0].text
	mustBeEqual := a.e.edited == a.head.note.edited && len(a.have) == 1 && a.e.sum == sumOf(text)
	return mustBeEqual && !sameText(textIn(a.head.Body), textIn(text))
}

// mayLackParts reports whether an import may have been interrupted between the parts of this text.
func (a *amendment) mayLackParts() bool {
	last := a.have[len(a.have)-1]
	notePromisesMore := last.note.parts > len(a.have) && last.note.edited == a.e.edited
	return notePromisesMore || a.mayBeCut(last)
}

// needsNewNote reports whether the note is worth a step even if nothing else changes.
func (a *amendment) needsNewNote() bool {
	if a.head.awaitsFirstNote() {
		return a.e.is(opensThread) // a late reply would hide that nobody has touched it: see needsBaseline
	}
	return a.note.edited != a.head.note.edited || a.note.attached != a.head.note.attached
}

// emptyPart is the text of a part that an edit has left without one.
const emptyPart = "…"

// bodyOf returns the new body of part i, or "" if it stays.
func (a *amendment) bodyOf(i int, files []*file, newText bool) string {
	m := a.have[i]
	if m.isRevised() {
		return ""
	}
	text := textIn(m.Body)
	needsEdit := false
	if newText {
		text = a.wantedText(i)
		// Even the same text is sent once, to mark the message as edited.
		needsEdit = !m.Edited || !sameText(textIn(text), textIn(m.Body))
	}
	if !needsEdit && !m.lacksFileLine(files) {
		return ""
	}
	willBeStored := func(f *file) bool { return f.id != 0 || f.isDue() }
	body := cmp.Or(withLines(text, files, willBeStored), emptyPart)
	if len(body) > a.site.MaxBody { // the text matters more than the names of files
		body = cmp.Or(text, emptyPart)
	}
	unchanged := body == m.Body && m.Edited
	if unchanged || len(body) > a.site.MaxBody {
		return ""
	}
	return body
}

// wantedText returns the record's text for the stored part i. An edit may have left none for it.
func (a *amendment) wantedText(i int) (text string) {
	if i < len(a.want.parts) {
		text = a.want.parts[i].text
	}
	if a.e.is(hasEditRecord) && len(a.want.files()) == 0 { // an edit record need not repeat the files
		return a.have[i].withUnstoredFiles(text)
	}
	return text
}

// stepFor returns the step that amends a part. An empty body leaves its text as it is.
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

// sendAll sends the new parts and the steps. The first part comes last, because its note says that all is done.
// So if the import is interrupted, the next run amends the message again.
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

// noteOfPart encodes the note of part i. A part after the first has its own flags, and no baseline.
func (a *amendment) noteOfPart(i int, flags noteFlags) string {
	note := a.note
	if i > 0 {
		note.part = i
		note.flags = flags
		note.given = nil
	}
	return note.encode()
}

// addPart appends a part to a message that an edit has made longer, or whose import was interrupted.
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

// attachToRoot gives a reply its root. If an earlier export has made that a reply itself, it is only quoted.
func attachToRoot(reply *chat.ImportMessage, root chat.ImportBasis) {
	reply.Late.Basis = root
	if root.Message.Placement != chat.InConversation {
		reply.Quote = reply.Root
		reply.Root = 0
		reply.Placement = chat.InConversation
		reply.EndsThread = false
	}
}
