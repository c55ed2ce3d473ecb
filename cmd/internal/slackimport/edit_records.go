package slackimport

import (
	"cmp"
	"slices"
	"strings"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// An edit record has the subtype message_changed. It is all that an export has of an edited message from before its
// range of dates. It changes the text of a message that the cluster has. It never makes one, because Slack keeps the
// edits of deleted messages too.

// indexEdit makes the entry of a missing message, with the place of its edit record.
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

// sortEdits keeps the last edit of each message. If the export covers the message's millisecond, it has the last text,
// or Slack has deleted it.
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

// addEdits gives the edit records to a target that an earlier run has begun.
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
	if !head.hasNote() && dateIsAmbiguous { // it may be another message of that millisecond
		c.t.tally.outdated++
		return nil
	}
	want := c.convert(c.t, &edited, record)
	sameParts := slices.EqualFunc(have, want.parts, func(m *stored, p part) bool {
		return sameText(textIn(m.Body), p.text)
	})
	if sameParts && !head.Edited && !bool(record.Edited.Is) { // Slack has only added a link preview
		return nil
	}
	want.Author = was.Author
	if was.Placement != chat.InConversation {
		want.Root = head.Ordinal // the thread's root is not known, so further parts quote the reply: see attachToRoot
	}
	return c.newAmendment(&edited, have, want).apply()
}

// withUnstoredFiles adds to a text the lines of those files of which the message has only the names. They stand before
// those of stored ones.
func (m *stored) withUnstoredFiles(text string) string {
	lines := strings.FieldsFunc(m.Body[len(textIn(m.Body)):], func(r rune) bool { return r == '\n' })
	for _, line := range lines[:max(len(lines)-len(m.Files), 0)] {
		text += "\n" + line
	}
	return strings.TrimPrefix(text, "\n")
}
