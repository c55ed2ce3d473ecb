package slackimport

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// What a later export changes in a message that is there: its text, its reactions, its pin and its files. What people have changed here stays.

// examine compares the messages that an entry has become with its record.
func (c *comparison) examine(i int, record *slackarchive.Message) error {
	t, e, have := c.t, &c.t.entries[i], c.parts[i]
	isStandIn := func(m *stored) bool { return m.note.flags&noteStandIn != 0 }
	if real := slices.DeleteFunc(slices.Clone(have), isStandIn); len(real) > 0 {
		t.tally.lateRoots, have = t.tally.lateRoots+len(have)-len(real), real
	}
	slices.SortStableFunc(have, func(a, b *stored) int { return cmp.Compare(a.note.part, b.note.part) })
	head, want := have[0], c.convert(t, e, record)
	if isStandIn(head) && !want.isDeleted() && !c.isGone(e) { // the root itself comes now
		t.tally.lateRoots += len(have)
		return nil
	}
	e.found(present, head)
	t.tally.messages += len(have)
	guessedRoot := e.is(isMissing) && e.is(opensThread) && head.guessed
	if guessedRoot {
		t.tally.guessedRoots++
	}
	switch {
	case e.is(hasEditRecord):
		return c.applyEdit(e, have, record)
	case guessedRoot:
		return nil
	case c.needsBasis(e, head) && len(have) == 1 && !c.mayBeCut(head):
		return (&amendment{comparison: c, e: e, have: have, note: head.note}).noteBasis()
	case want.isDeleted():
		return nil
	case head.Basis.Unsent || head.note.part != 0:
		e.presence = erased
		return nil
	}
	a := amendment{comparison: c, e: e, have: have, want: want, note: head.note}
	return a.apply()
}

// isNewerEdit reports whether the export has a later edit than the cluster. Parley's exports do not date their edits.
func (c *comparison) isNewerEdit(e *entry, m *stored) bool {
	if e.edited == undatedEdit && m.note.edited != 0 {
		return !c.older && (m.note.edited == undatedEdit || m.Note == "")
	}
	return e.edited > m.note.edited
}

// amendment brings one imported message up to date with its record. A long record has become several messages, called parts.
type amendment struct {
	*comparison
	e    *entry
	have []*stored // by part
	want converted
	note messageNote // as the first part will have it
}

// apply sends the steps that remove the differences. If the builder only checks, or the message is spare, it counts the message as outdated instead.
func (a *amendment) apply() error {
	t, head, last := a.t, a.have[0], a.have[len(a.have)-1]
	revised := slices.ContainsFunc(a.have, func(m *stored) bool { return m.Basis.Revised })
	newText := a.isNewerEdit(a.e, head)
	switch text := a.want.parts[0].text; {
	case head.spare: // its text may be that of another record
	case revised:
		t.tally.revised = append(t.tally.revised, a.e.ts)
		if newText {
			t.tally.editedTwice, newText = t.tally.editedTwice+1, false
		}
	case newText:
		a.note.edited = a.e.edited
	case a.e.edited == head.note.edited && len(a.have) == 1 && a.e.sum == sumOf(text) && !sameText(textIn(head.Body), textIn(text)):
		t.tally.otherTexts++
	}
	a.note.ts, a.note.parts = a.e.ts, len(a.have)
	if newText || !revised && (last.note.parts > len(a.have) && last.note.edited == a.e.edited || a.mayBeCut(last)) {
		a.note.parts = max(len(a.have), len(a.want.parts))
	}
	files := a.placeFiles(revised)
	a.count(t, &a.want)
	steps := make([]chat.ImportMessage, len(a.have))
	for i, m := range a.have {
		steps[i] = a.stepFor(m, a.bodyOf(i, files[i], newText))
	}
	if !a.older && !a.e.is(hasEditRecord) {
		a.mergeAttached(&steps[0])
	}
	differs := a.note.parts > len(a.have) || slices.ContainsFunc(steps, func(step chat.ImportMessage) bool { return step.Body != "" || attachedIn(&step) > 0 })
	if differs && a.checks || head.spare {
		t.tally.outdated++
	}
	outdatedNote := a.note.edited != head.note.edited || a.note.attached != head.note.attached
	if head.note.flags&noteNoBasis != 0 && head.Note == "" { // a late reply would hide that nobody has touched it
		outdatedNote = a.e.is(opensThread)
	}
	if a.checks || head.spare || !differs && !outdatedNote && !slices.ContainsFunc(slices.Concat(files...), (*file).isDue) {
		return nil
	}
	return a.sendAll(steps, files)
}

// needsBasis says that the export only names this root, and that its late replies would hide that nobody has touched it here.
func (c *comparison) needsBasis(e *entry, m *stored) bool {
	return !c.checks && e.is(isMissing) && m.Note == "" && m.note.flags&noteNoBasis != 0 && !m.Touched && !m.Basis.Unsent && !m.Basis.Revised
}

// noteBasis notes that a message's reactions and its pin are from Slack, and changes nothing else.
func (a *amendment) noteBasis() error {
	n, head := &a.note, a.have[0]
	n.ts, n.flags, n.given = a.e.ts, n.flags&^noteNoBasis, givenIn(head.Reactions, head.PinnedBy)
	if len(n.given) > 0 {
		n.attached = sumOf("unknown") // so the next export's record is read
	}
	return a.sendAll([]chat.ImportMessage{a.stepFor(head, "")}, a.placeFiles(false))
}

// stepFor amends a part. An empty body leaves its text as it is.
func (a *amendment) stepFor(m *stored, body string) chat.ImportMessage {
	return chat.ImportMessage{Conversation: a.t.id, Seq: m.Ordinal, OpensThread: a.e.is(opensThread), Body: body, Late: chat.LateImport{Amends: true, Basis: m.Basis}}
}

// sendAll ends with the first part, whose note says that all is done.
func (a *amendment) sendAll(steps []chat.ImportMessage, files [][]*file) error {
	noteOf := func(part int, flags noteFlags) string {
		n := a.note
		if part > 0 {
			n.part, n.flags, n.given = part, flags, nil
		}
		return n.encode()
	}
	for i := len(a.have); i < a.note.parts; i++ {
		if err := a.addPart(i, files[i], noteOf(i, noteLate)); err != nil {
			return err
		}
	}
	for i, step := range slices.Backward(steps) {
		step.Note = noteOf(i, a.have[i].note.flags)
		if err := a.append(a.t, step, files[i]); err != nil {
			return err
		}
	}
	return nil
}

// addPart appends a part to a message that an edit has made longer, or whose import was interrupted.
func (a *amendment) addPart(i int, files []*file, note string) error {
	t, msg := a.t, a.want.ImportMessage
	t.messages, t.tally.messages = t.messages+1, t.tally.messages+1
	msg.Seq, msg.Body, msg.Note, msg.Reactions, msg.PinnedBy, msg.Quote, msg.OpensThread = t.messages, a.want.parts[i].text, note, nil, 0, 0, false
	if msg.Body == "" && len(files) == 0 {
		msg.Body = emptyPart
	}
	if msg.Root != 0 {
		if err := a.readBack(t, []uint64{msg.Root}, func(root *chat.ImportedMessage) { attachToRoot(&msg, root.Basis) }); err != nil {
			return err
		}
	}
	return a.append(t, msg, files)
}

// attachToRoot gives a reply its root. If an earlier export has made that a reply itself, it is only quoted.
func attachToRoot(reply *chat.ImportMessage, root chat.ImportBasis) {
	reply.Late.Basis = root
	if root.Message.Placement != chat.InConversation {
		reply.Root, reply.Quote, reply.Placement, reply.EndsThread = 0, reply.Root, chat.InConversation, false
	}
}

// emptyPart is the text of a part that an edit has left without one.
const emptyPart = "…"

var fileLines = regexp.MustCompile(`(?:(?:^|\n)\[file: .*\])+$`)

// textIn is a body without the lines that name files, whether those are stored or not.
func textIn(body string) string {
	if !strings.HasSuffix(body, "]") {
		return body
	}
	return fileLines.ReplaceAllString(body, "")
}

// placeFiles lists the files of each part. Stored ones stay where they are, also if Slack has since renamed, hidden or deleted them.
func (a *amendment) placeFiles(revised bool) [][]*file {
	placed, wanted := make([][]*file, a.note.parts), a.want.files()
	var unpaired []*file
	for i, m := range a.have {
		for _, f := range m.Files {
			own := &file{name: f.Name, mediaType: f.Type, size: f.Size, id: f.ID, lost: f.State == chat.FileLost, origin: a.t.originOf(f.ID, m)}
			placed[i], unpaired = append(placed[i], own), append(unpaired, own)
		}
	}
	for _, same := range []func(f, own *file) bool{
		func(f, own *file) bool { return f.name == own.name && f.size == own.size },
		func(f, own *file) bool { return f.name == own.name },
		func(f, own *file) bool { return f.size == own.size },
		func(f, _ *file) bool { return f.size == 0 && !f.hasSource() && !f.atSlack },
	} {
		for _, f := range wanted {
			if i := slices.IndexFunc(unpaired, func(own *file) bool { return same(f, own) && !own.isFailedCopyOf(f) }); i >= 0 && f.id == 0 {
				f.id, f.lost = unpaired[i].id, unpaired[i].lost
				unpaired = slices.Delete(unpaired, i, i+1)
			}
		}
	}
	for i, part := range a.want.parts {
		for _, f := range part.files {
			switch to := min(i, len(placed)-1); {
			case f.id != 0:
			case revised:
				f.fail("its message was edited in Parley")
			case a.have[0].spare:
				f.fail("nothing tells which message it belongs to")
			case len(placed[to]) == chat.MaxFiles:
				f.fail("its message has no room for more files")
			default:
				placed[to] = append(placed[to], f)
			}
		}
	}
	return placed
}

// bodyOf gives the new body of a part, or "" if it stays. It sorts the files as the body names them.
func (a *amendment) bodyOf(i int, files []*file, newText bool) string {
	m := a.have[i]
	lineOf := func(f *file) int { return strings.LastIndex(m.Body, chat.WithFiles("", f.name)) }
	slices.SortStableFunc(files, func(f, g *file) int { return cmp.Compare(lineOf(f), lineOf(g)) })
	text := textIn(m.Body)
	if newText {
		text = append(slices.Clip(a.want.parts), part{})[min(i, len(a.want.parts))].text
		if a.e.is(hasEditRecord) && len(a.want.files()) == 0 {
			text = m.withUnstoredFiles(text)
		}
	}
	unnamed := slices.ContainsFunc(files, func(f *file) bool {
		namesakes := slices.DeleteFunc(slices.Clone(files), func(g *file) bool { return g.name != f.name })
		return f.isDue() && strings.Count(m.Body, chat.WithFiles("", f.name)) < len(namesakes)
	})
	if m.Basis.Revised || !unnamed && (!newText || m.Edited && sameText(textIn(text), textIn(m.Body))) {
		return ""
	}
	body := cmp.Or(withLines(text, files, func(f *file) bool { return f.id != 0 || f.isDue() }), emptyPart)
	if len(body) > a.site.MaxBody {
		body = cmp.Or(text, emptyPart)
	}
	if body == m.Body && m.Edited || len(body) > a.site.MaxBody {
		return ""
	}
	return body
}

// mergeAttached adds the reactions and the pin that are new in Slack, and withdraws those that have gone there.
//
// Without a note nothing says what the earlier export had. If people have touched the message here, one who has signed in may have
// taken a reaction back. That one is left out, and counted.
func (a *amendment) mergeAttached(step *chat.ImportMessage) {
	m, wanted := a.have[0], givenIn(a.want.Reactions, a.want.PinnedBy)
	has, given, doubted := givenIn(m.Reactions, m.PinnedBy), m.note.given, 0
	guessed := m.note.flags&noteNoBasis != 0
	if guessed && !m.Touched {
		given, guessed = has, false
	}
	isNew := func(sum uint32, mayHaveActed bool) bool {
		lacking := !slices.Contains(has, sum) && !slices.Contains(given, sum)
		if lacking && guessed && mayHaveActed {
			doubted++
			return false
		}
		return lacking
	}
	isGone := func(sum uint32) bool { return slices.Contains(given, sum) && !slices.Contains(wanted, sum) }
	step.Reactions = reactionsWhere(a.want.Reactions, func(sum uint32, by chat.UID) bool {
		account, lives := a.living[by]
		return isNew(sum, lives && !account.Unclaimed)
	})
	if a.want.lostReactions == 0 { // else the export does not list all
		step.Late.Withdrawn = reactionsWhere(m.Reactions, func(sum uint32, _ chat.UID) bool { return isGone(sum) })
	}
	step.Late.Unpins = m.PinnedBy != 0 && isGone(pinSum)
	if a.want.PinnedBy != 0 && isNew(pinSum, true) {
		step.PinnedBy = a.want.PinnedBy
	}
	a.t.tally.doubted += doubted
	if doubted == 0 {
		a.note.flags, a.note.attached, a.note.given = a.note.flags&^noteNoBasis, a.e.attached, wanted
	}
}

func reactionsWhere(all []chat.ImportedReaction, keep func(sum uint32, by chat.UID) bool) (list []chat.ImportedReaction) {
	for _, r := range all {
		if r.By = slices.DeleteFunc(slices.Clone(r.By), func(by chat.UID) bool { return !keep(reactionSum(r.Emoji, by), by) }); len(r.By) > 0 {
			list = append(list, r)
		}
	}
	return list
}

// attachedIn counts the reactions and pins that a step adds or withdraws.
func attachedIn(step *chat.ImportMessage) int {
	n := len(givenIn(step.Reactions, step.PinnedBy)) + len(givenIn(step.Late.Withdrawn, 0))
	if step.Late.Unpins {
		n++
	}
	return n
}
