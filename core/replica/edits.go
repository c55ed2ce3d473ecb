package replica

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/row"
)

// Whoever reads messages also reads their edits, their activities and whom they mention, in one step.

// fetchEdits is the third step of a fetch, for the messages in f.got. It says false if none of them can
// have such a row.
func (m *Machine) fetchEdits(f fetch, out *Output) bool {
	if m.chat.Level() < chat.Rooms {
		return false
	}
	var ranges []row.Range
	for _, r := range f.got {
		msg, err := chat.MessageOf(r)
		if err != nil || !m.chat.HasEdits(msg.Conversation) { // the error is met again, and reported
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
	f.withRemovals = m.chat.Level() >= chat.Teams
	for i := range len(ranges) {
		ranges = append(ranges, chat.EditedRange(ranges[i]))
		if f.withRemovals {
			ranges = append(ranges, chat.RemovalRange(ranges[i]))
		}
	}
	if f.call != nil { // a feed has no activities
		activities := m.activityRanges(f.got)
		ranges = append(ranges, activities...)
		f.withActivities = len(activities) > 0
	}
	ranges = append(ranges, f.mentionRanges(m.chat)...)
	if f.editing = len(ranges) > 0; f.editing {
		m.fetch(f, ranges, out)
	}
	return f.editing
}

func (m *Machine) editsFetched(f fetch, rows []row.Row, out *Output) {
	if !f.withRemovals && m.chat.Level() >= chat.Teams { // it has risen meanwhile, so a removal may be among these rows
		if !m.fetchEdits(f, out) {
			m.found(f, f.got, out)
		}
		return
	}
	var err error
	if f.activities, rows, err = chat.ActivitiesOf(rows); err != nil {
		m.stop("read activities: %v; verify the store", err)
		return
	}
	if f.mentions, rows, err = chat.MentionsOf(rows); err != nil {
		m.stop("read mentions: %v; verify the store", err)
		return
	}
	if f.edits, err = chat.RevisionsOf(rows); err != nil {
		m.stop("read edits: %v; verify the store", err)
		return
	}
	if f.missesMentions(m.chat) {
		m.fetchEdits(f, out)
		return
	}
	m.found(f, f.got, out)
}

// edits are the newest revisions of some messages, by the position of the message.
type edits []chat.Revision

// after says whether one of them was made after a position. An answer for that position must not show it.
func (e edits) after(pos Pos) bool {
	return slices.ContainsFunc(e, func(r chat.Revision) bool { return r.Index > uint64(pos.Index) })
}

// updatePage moves the answer to a History to the present position, if the query would get the same messages now.
// Reading the page again after each edit would never end while somebody keeps editing.
func (m *Machine) updatePage(f *fetch, r *Reply) bool {
	q := f.call.Query.(History)
	t := r.Thread
	uid, access := m.access(f.call)
	in, code := m.chat.Find(uid, chat.Where{ID: t.Conversation})
	switch {
	case access != chat.OK, code != chat.OK, in.First != max(t.First, 1):
		return false
	case in.Archived && q.Conversation == 0, t.Room == "" && m.names(t.Members) != t.Names: // the name has become free
		return false
	case t.Room != "" && (in.Name != t.Room || (q.Conversation == 0 && !m.leadsTo(uid, q.With, in.ID))):
		// it was renamed
		return false
	case q.hasGaps():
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

func (m *Machine) leadsTo(uid chat.UID, name string, id chat.ConversationID) bool {
	in, _ := m.chat.Find(uid, chat.Where{Name: name})
	return in.ID == id
}

// shown is the message of an event as its account gets it. Where the account may not get a text that is newer than the
// event, it gets chat.ReplacedBody, or below level Teams the first one: those between are not stored.
func (m *Machine) shown(e *chat.Event, first chat.Message, edits edits, mentions mentions) *chat.Message {
	msg := m.chat.Revised(first, edits)
	switch {
	case msg.Edited <= e.Index || msg.Unsent() || m.chat.FollowsEdits(e.Account, &msg):
		msg = mentions.told(e.Account, msg)
	case m.chat.Level() >= chat.Teams:
		msg = msg.Replaced()
	default:
		msg = first
	}
	return &msg
}

// of returns the revision of the message at a position, or nil.
func (e edits) of(message uint64) *chat.Revision {
	compare := func(r chat.Revision, index uint64) int { return cmp.Compare(r.Message, index) }
	if i, found := slices.BinarySearchFunc(e, message, compare); found {
		return &e[i]
	}
	return nil
}
