package importer

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

// This file handles edit records, which have the subtype message_changed. If a message from before the export's date
// range is edited, the export contains only this record. An edit record updates the text of a message that is already
// in the cluster. It never creates a message, because Slack also exports the edits of deleted messages.

// indexEdit adds an entry for the edited message, marked as missing, that points to the edit record.
func (x *Export) indexEdit(c *exportedConversation, m decodedMessage, day int32) {
	changed := m.Changed()
	if x.skipReason(c, changed) != "" || changed.Subtype == "tombstone" {
		return
	}
	e := entry{ts: changed.TS.Time(), dayIndex: day, offset: m.at.Offset, size: m.at.Size, author: noAuthor,
		flags: isMissing | hasEditRecord}
	e.setEdited(cmp.Or(changed.Edited.Time, m.TS.Time()))
	c.edits = append(c.edits, e)
}

// sortEdits keeps only the latest edit of each message. It also drops an edit if the export has a record in the
// message's millisecond, because the export then has the final text, or the message was deleted in Slack.
func (c *exportedConversation) sortEdits() {
	slices.SortFunc(c.edits, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.ts, b.ts), cmp.Compare(b.editedAt, a.editedAt), cmp.Compare(b.dayIndex, a.dayIndex),
			cmp.Compare(b.offset, a.offset))
	})
	c.edits = slices.DeleteFunc(slices.CompactFunc(c.edits,
		func(a, b entry) bool { return a.ts == b.ts }), func(e entry) bool {
		_, covered := slices.BinarySearchFunc(c.entries, e.ts/1e6, func(other entry, date int64) int {
			return cmp.Compare(other.ts/1e6, date)
		})
		return covered
	})
}

// addEdits adds the edit entries to a target that an earlier run created.
func (t *target) addEdits() {
	if t.id != 0 && len(t.exported.edits) > 0 {
		t.entries = append(t.entries, t.exported.edits...)
		slices.SortFunc(t.entries, func(a, b entry) int { return cmp.Compare(a.ts, b.ts) })
	}
}

// applyEdit amends the parts of a message from its edit record.
func (c *comparison) applyEdit(e *entry, have []*storedMessage, record *archive.Message) error {
	head := have[0]
	edited := *e
	was := &head.Basis.Message
	edited.flags = e.flags&^isMissing | isEdited
	if author, known := c.people.byID[string(record.User)]; known {
		edited.author = author
	}
	if head.Basis.Unsent || !head.isFirstPart() || !c.isNewerEdit(e, head) {
		return nil
	}
	dateIsAmbiguous := e.is(sharesMillisecond) || len(c.unresolved[was.Date]) > 0 || !c.authorMayMatch(&edited, head)
	if !head.hasNote() && dateIsAmbiguous { // the edit may be for another message in the same millisecond
		c.target.stats.outdated++
		return nil
	}
	want := c.convert(c.target, &edited, record)
	sameParts := slices.EqualFunc(have, want.parts, func(m *storedMessage, p messagePart) bool {
		return sameText(stripFileLines(m.Body), p.text)
	})
	if sameParts && !head.Edited && !bool(record.Edited.Is) { // Slack only added a link preview
		return nil
	}
	want.Author = was.Author
	if was.Placement != chat.InConversation {
		// The thread's root is unknown, so any further parts quote this reply. See attachToRoot.
		want.Root = head.Ordinal
	}
	return c.newAmendment(&edited, have, want).apply()
}

// withUnstoredFiles appends to text the "[file: NAME]" lines of m's attachments that were imported by name only. In the
// body, these lines precede those of stored attachments.
func (m *storedMessage) withUnstoredFiles(text string) string {
	lines := strings.FieldsFunc(m.Body[len(stripFileLines(m.Body)):], func(r rune) bool { return r == '\n' })
	for _, line := range lines[:max(len(lines)-len(m.Files), 0)] {
		text += "\n" + line
	}
	return strings.TrimPrefix(text, "\n")
}
