package slackimport

import (
	"cmp"
	"slices"
	"strings"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// This file handles edit records, which have the subtype message_changed. If a message from before the export's date
// range is edited, the export contains only this record. An edit record updates the text of a message that is already
// in the cluster. It never creates a message, because Slack also exports the edits of deleted messages.

// indexEdit adds an entry for the edited message, marked as missing, that points to the edit record.
func (c *conversation) indexEdit(m decoded, day int32) {
	changed := m.Changed()
	if skipReason(changed) != "" || changed.Subtype == "tombstone" {
		return
	}
	e := entry{ts: changed.TS.Time(), day: day, offset: m.at.Offset, size: m.at.Size, author: nobody,
		flags: isMissing | hasEditRecord}
	e.setEdited(cmp.Or(changed.Edited.Time, m.TS.Time()))
	c.edits = append(c.edits, e)
}

// sortEdits keeps only the latest edit of each message. It also drops an edit if the export has a record in the
// message's millisecond, because the export then has the final text, or the message was deleted in Slack.
func (c *conversation) sortEdits() {
	slices.SortFunc(c.edits, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.ts, b.ts), cmp.Compare(b.edited, a.edited), cmp.Compare(b.day, a.day),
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
	if t.id != 0 && len(t.from.edits) > 0 {
		t.entries = append(t.entries, t.from.edits...)
		slices.SortFunc(t.entries, func(a, b entry) int { return cmp.Compare(a.ts, b.ts) })
	}
}

// applyEdit amends the parts of a message from its edit record.
func (c *comparison) applyEdit(e *entry, have []*stored, record *slackarchive.Message) error {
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
	dateIsAmbiguous := e.is(sharesDate) || len(c.unsure[was.Date]) > 0 || !c.mayBeBy(&edited, head)
	if !head.hasNote() && dateIsAmbiguous { // the edit may be for another message in the same millisecond
		c.t.tally.outdated++
		return nil
	}
	want := c.convert(c.t, &edited, record)
	sameParts := slices.EqualFunc(have, want.parts, func(m *stored, p part) bool {
		return sameText(textIn(m.Body), p.text)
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
func (m *stored) withUnstoredFiles(text string) string {
	lines := strings.FieldsFunc(m.Body[len(textIn(m.Body)):], func(r rune) bool { return r == '\n' })
	for _, line := range lines[:max(len(lines)-len(m.Files), 0)] {
		text += "\n" + line
	}
	return strings.TrimPrefix(text, "\n")
}
