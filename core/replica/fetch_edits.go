package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/row"
)

// This file reads the mutable parts of messages. A message's edits, activity (reactions, pin and thread), mentions
// and blocks are stored in other tables. After the message rows, a fetch reads all of these in one further
// request to the store.

// fetchEdits starts reading the edits, reactions and mentions of the messages that a fetch has already loaded (f.got).
// It returns false and does nothing if none of the messages can have such rows.
func (m *Machine) fetchEdits(f fetch, out *Output) bool {
	var ranges []row.Range
	for _, r := range f.got {
		msg, err := chat.MessageOf(r)
		// A decoding error is reported later, when the row is decoded again.
		if err != nil || !m.chat.Edits().HasEdits(msg.Conversation) {
			continue
		}
		next := chat.EditRange(msg.Conversation, msg.Seq, msg.Seq)
		if i := slices.IndexFunc(ranges, func(r row.Range) bool {
			return r.Eq == next.Eq && r.To+1 == next.From
		}); i >= 0 {
			ranges[i].To = next.To
		} else {
			ranges = append(ranges, next)
		}
	}
	f.withEdits = len(ranges) > 0
	for i := range len(ranges) {
		ranges = append(ranges, chat.EditKeyRange(ranges[i]), chat.RemovalRange(ranges[i]))
	}
	// Only responses to queries include reactions, pins and thread summaries. Events in a feed don't.
	if f.call != nil {
		activities := m.activityRanges(f.got)
		ranges = append(ranges, activities...)
		f.withActivities = len(activities) > 0
	}
	ranges = append(ranges, f.mentionRanges(m.chat, f.reader(m))...)
	ranges = append(ranges, f.blocksRanges(m.chat)...)
	if f.editing = len(ranges) > 0; f.editing {
		m.fetch(f, ranges, out)
	}
	return f.editing
}

func (m *Machine) editsFetched(f fetch, rows []row.Row, out *Output) {
	var err error
	if f.activities, rows, err = chat.ActivitiesOf(rows); err != nil {
		m.stop("read activities: %v; verify the store", err)
		return
	}
	if f.mentions, rows, err = chat.MentionsOf(rows); err != nil {
		m.stop("read mentions: %v; verify the store", err)
		return
	}
	if f.blocks, rows, err = chat.BlocksOf(rows); err != nil {
		m.stop("read blocks: %v; verify the store", err)
		return
	}
	if size := f.blocks.TotalBytes(); size > 0 {
		m.shares.chargeRead(m, f.place, time.Duration(size)*costOfReading)
	}
	if f.edits, err = chat.RevisionsOf(rows); err != nil {
		m.stop("read edits: %v; verify the store", err)
		return
	}
	if f.missesMentions(m.chat, f.reader(m)) || f.missesBlocks(m.chat) {
		m.fetchEdits(f, out)
		return
	}
	m.found(f, f.got, out)
}

// edits holds the latest revisions of some messages, sorted by the log index of the message.
type edits []chat.Revision

// after reports whether any message was edited after the log position pos. A response for that position must
// not include the edit.
func (e edits) after(pos Pos) bool {
	return slices.ContainsFunc(e, func(r chat.Revision) bool { return r.Index > uint64(pos.Index) })
}

// updatePage advances a History response to the current log position, provided that the query would select the same
// messages now, and reports whether it did. Rereading the page after each edit instead would never finish while a user
// keeps editing.
func (m *Machine) updatePage(f *fetch, r *Reply) bool {
	q := f.call.Query.(History)
	t := r.Thread
	uid, access := m.access(f.call)
	in, code := m.chat.Find(uid, chat.Where{ID: t.Conversation})
	switch {
	case access != chat.OK, code != chat.OK, in.First != max(t.First, 1):
		return false
	case in.Archived && q.Conversation == 0, t.Room == "" && m.names(t.Members) != t.Names:
		// The name that the query used no longer refers to this conversation.
		return false
	case t.Room != "" && (in.Name != t.Room || (q.Conversation == 0 && !m.nameResolvesTo(uid, q.With, in.ID))):
		// The room was renamed.
		return false
	case q.skipsMessages():
		if f.limit != m.pageLimit(q) || (in.Last != t.Last && (q.Before == 0 || q.Before > t.Last+1)) {
			return false
		}
		r.Pos = m.pos(m.applied)
		t.Last = in.Last
		return true
	}
	q.After = max(q.After, in.First-1)
	limit := m.pageLimit(q)
	from, to := q.span(in.Last, limit)
	if _, before := q.span(t.Last, limit); to != before || to+1-max(from, in.First) != uint64(len(t.Messages)) {
		return false
	}
	r.Pos = m.pos(m.applied)
	t.Last = in.Last
	return true
}

func (m *Machine) nameResolvesTo(uid chat.UID, name string, id chat.ConversationID) bool {
	in, _ := m.chat.Find(uid, chat.Where{Name: name})
	return in.ID == id
}

// shown returns the message of an event as the event's account should see it. If the text was edited after
// the event and the account may not see that edit, the body is chat.ReplacedBody. Intermediate revisions are not
// stored.
func (m *Machine) shown(e *chat.Event, first chat.Message, f *fetch) *chat.Message {
	msg := m.chat.Edits().WithRevisions(first, f.edits)
	switch {
	case msg.Edited <= e.Index || msg.Unsent() || m.chat.Edits().MaySeeLaterEdits(e.Account, &msg):
		msg = f.mentions.annotate(e.Account, msg)
		msg.Blocks = f.blocks.ForMessage(&msg)
	default:
		msg = msg.WithPlaceholderBody()
	}
	return &msg
}

// revisionOf returns the revision of the message with the given log index, or nil.
func (e edits) revisionOf(message uint64) *chat.Revision {
	compare := func(r chat.Revision, index uint64) int { return cmp.Compare(r.Message, index) }
	if i, found := slices.BinarySearchFunc(e, message, compare); found {
		return &e[i]
	}
	return nil
}

// activityRanges returns the database row ranges that contain the reactions, pins and thread summaries of the given
// messages. Nearby messages share a range, because each range costs the store one SQL statement.
func (m *Machine) activityRanges(messages []row.Row) (ranges []row.Range) {
	const nearby = 16
	type span struct {
		id       chat.ConversationID
		from, to uint64
	}
	var spans []span
	for _, r := range messages {
		msg, err := chat.MessageOf(r)
		// A decoding error is reported later, when the row is decoded again.
		if err != nil || !m.chat.HasActivity(msg.Conversation) {
			continue
		}
		if last := len(spans) - 1; last >= 0 && spans[last].id == msg.Conversation && msg.Seq-spans[last].to <= nearby {
			spans[last].to = msg.Seq
		} else {
			spans = append(spans, span{msg.Conversation, msg.Seq, msg.Seq})
		}
	}
	for _, s := range spans {
		ranges = append(ranges, chat.ActivityRanges(s.id, s.from, s.to)...)
	}
	return ranges
}

// present returns a fetched message as the account should see it now, with its latest edit, mentions and activity. A
// deleted message keeps its thread but loses its reactions and pin.
func (m *Machine) present(f *fetch, uid chat.UID, msg chat.Message) chat.Message {
	msg = f.mentions.annotate(uid, m.chat.Edits().WithRevisions(msg, f.edits))
	msg.Blocks = f.blocks.ForMessage(&msg)
	msg.Blocks = msg.BlocksFor(uid)
	if i, found := slices.BinarySearchFunc(f.activities, msg.Index, func(a chat.StoredActivity, index uint64) int {
		return cmp.Compare(a.Message, index)
	}); found {
		msg.Activity = m.chat.Activity(uid, &f.activities[i])
		if q, _ := f.call.Query.(History); q.AllReactors {
			msg.Activity.Reactions = m.chat.AllReactions(uid, &f.activities[i])
		}
		if msg.Unsent() {
			msg.Activity.Reactions = nil
			msg.Activity.PinnedBy = ""
		}
	}
	return msg
}

// messageSize estimates the size of a message in a response, in bytes.
func messageSize(msg *chat.Message) int {
	n := perMessage + len(msg.Body) + len(msg.MentionedAs) + len(msg.Blocks)
	for _, name := range msg.Files.Names() {
		n += perMessage + len(name)
	}
	if a := msg.Activity; a != nil {
		n += perMessage
		for _, r := range a.Reactions {
			n += perName * (1 + len(r.Names))
		}
	}
	return n
}
