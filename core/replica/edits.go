package replica

import (
	"cmp"
	"errors"
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// Edits need the store twice. Before a command with chat.Info.NeedsMessage is proposed, the leader reads its message as evidence. And whoever
// reads messages also reads the edits beside them.

// lookup is how far the leader is with reading the message of such a command. Nothing that it reads ever changes.
type lookup struct {
	conversation chat.ConversationID
	seq          uint64
	index        uint64 // of the message; 0: its place is read first
	fetch        uint64 // that is under way; 0: none is

	count counting // for a chat.MarkRead, in place of one message
}

// maxLookups is how many of these fetches may be under way.
const maxLookups = 16

// lookupFor says what is to be read for a command. Zero: nothing, as Apply will not ask or will refuse it.
func (m *Machine) lookupFor(c *Call) lookup {
	info := chat.InfoOf(c.Command)
	if !info.NeedsMessage {
		return lookup{count: m.countingFor(c)}
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	in, code := m.chat.Find(uid, info.In)
	if code != chat.OK || info.Seq < in.First || info.Seq > in.Last {
		return lookup{}
	}
	l := lookup{conversation: in.ID, seq: info.Seq}
	if places := m.chat.Places(in.ID, l.seq, l.seq); len(places) > 0 {
		l.index = places[0]
	}
	return l
}

// withEvidence takes those commands out of a batch that wait for the store, and the later ones of their devices: the log
// refuses a number that comes before its turn.
func (m *Machine) withEvidence(batch []waiting, out *Output) (ready, later []waiting) {
	first := 0
	for first < len(batch) && batch[first].lookup.seq == 0 && batch[first].lookup.count.To == 0 {
		first++
	}
	ready = batch[:first]
	fetches, countings, stopped := 0, 0, map[session.DeviceID]bool{}
	for _, w := range batch[first:] {
		if fetches < maxLookups {
			m.lookUp(&w, out)
		}
		if w.lookup.seq != 0 {
			fetches++
			stopped[w.call.Device] = true
		}
		if w.lookup.count.open() && !stopped[w.call.Device] {
			if countings < maxCountings {
				m.count(&w, out)
			}
			if w.lookup.count.open() {
				countings++
				stopped[w.call.Device] = true
			}
		}
		if stopped[w.call.Device] {
			later = append(later, w)
		} else {
			w.evidence.Own = w.lookup.count.OwnCount
			ready = append(ready, w)
		}
	}
	return ready, later
}

// lookUp goes on until the evidence is there or the store is asked.
func (m *Machine) lookUp(w *waiting, out *Output) {
	for l := &w.lookup; l.seq != 0 && l.fetch == 0 && m.fatal == ""; {
		r := chat.ThreadRange(l.conversation, l.seq, l.seq)
		if l.index != 0 {
			r = chat.MessageAt(l.index)
		}
		if rows := m.overlay.merge(r, m.overlay.floor, nil); len(rows) > 0 {
			m.lookedUp(w, rows)
			continue
		}
		m.askStore(l, []row.Range{r}, out)
	}
}

func (m *Machine) askStore(l *lookup, ranges []row.Range, out *Output) {
	m.fetches.nextID++
	l.fetch = m.fetches.nextID
	out.Fetches = append(out.Fetches, Fetch{ID: l.fetch, At: m.store.durable, Ranges: ranges})
}

// lookupFetched takes the store's answer, unless its command was sent to another leader meanwhile.
func (m *Machine) lookupFetched(in Fetched) {
	for i := range m.door.batch {
		switch w := &m.door.batch[i]; {
		case w.lookup.fetch == 0 || w.lookup.fetch != in.ID:
		case w.lookup.count.open():
			m.counted(w, slices.Concat(in.Rows.Sets...))
		default:
			m.lookedUp(w, slices.Concat(in.Rows.Sets...))
		}
	}
}

func (m *Machine) lookedUp(w *waiting, rows []row.Row) {
	l := w.lookup
	if err := w.takeRows(rows); err != nil {
		m.stop("read message %d of conversation %d: %v; verify the store", l.seq, l.conversation, err)
	}
}

func (w *waiting) takeRows(rows []row.Row) error {
	l := &w.lookup
	if l.fetch = 0; l.index == 0 {
		places, err := chat.PlacesOf(rows, l.conversation, l.seq, l.seq)
		if err == nil {
			l.index = places[0]
		}
		return err
	}
	if len(rows) != 1 {
		return errors.New("its row is missing")
	}
	msg, err := chat.MessageOf(rows[0])
	msg.Body = ""
	w.evidence.Message, *l = &msg, lookup{}
	return err
}

// fetchEdits is the third step of a fetch, for the messages in f.got. It says false if none of them can have an edit.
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
		if i := slices.IndexFunc(ranges, func(r row.Range) bool { return r.Eq == next.Eq && r.To+1 == next.From }); i >= 0 {
			ranges[i].To = next.To
		} else {
			ranges = append(ranges, next)
		}
	}
	for i := range len(ranges) {
		ranges = append(ranges, chat.EditedRange(ranges[i]))
	}
	if f.editing = len(ranges) > 0; f.editing {
		m.fetch(f, ranges, out)
	}
	return f.editing
}

func (m *Machine) editsFetched(f fetch, rows []row.Row, out *Output) {
	var err error
	if f.edits, err = chat.RevisionsOf(rows); err != nil {
		m.stop("read edits: %v; verify the store", err)
		return
	}
	m.found(f, f.got, out)
}

// edits are the newest revisions of some messages, by the position of the message.
type edits []chat.Revision

// applied gives a message as it is now.
func (e edits) applied(msg chat.Message) chat.Message {
	if i, found := slices.BinarySearchFunc(e, msg.Index, func(r chat.Revision, index uint64) int { return cmp.Compare(r.Message, index) }); found {
		msg.Body, msg.Edited = e[i].Body, e[i].Index
	}
	return msg
}

// after says whether one of them was made after a position. An answer for that position must not show it.
func (e edits) after(pos Pos) bool {
	return slices.ContainsFunc(e, func(r chat.Revision) bool { return r.Index > uint64(pos.Index) })
}

// updatePage moves the answer to a History to the present position, if the query would get the same messages now. Reading
// the page again after each edit would never end while somebody keeps editing.
func (m *Machine) updatePage(c *Call, r *Reply) bool {
	q, t := c.Query.(History), r.Thread
	uid, access := m.chat.Access(chat.DeviceID(c.Device))
	in, code := m.chat.Find(uid, chat.Where{ID: t.Conversation})
	switch {
	case access != chat.OK, code != chat.OK, in.First != max(t.First, 1):
		return false
	case in.Archived && q.Conversation == 0, t.Room == "" && m.names(t.Members) != t.Names: // the name has become free
		return false
	}
	q.After = max(q.After, in.First-1)
	limit := m.pageLimit(q)
	from, to := q.span(in.Last, limit)
	if _, before := q.span(t.Last, limit); to != before || to+1-max(from, in.First) != uint64(len(t.Messages)) {
		return false
	}
	r.Pos, t.Last = m.pos(m.applied), in.Last
	return true
}

// shown is the message of an event as its account gets it. Where the account may not get a text that is newer than the event, it
// gets the first one: those between are not stored.
func (m *Machine) shown(e *chat.Event, first chat.Message, edits edits) *chat.Message {
	msg := edits.applied(first)
	if msg.Edited > e.Index && !msg.Unsent() && !m.chat.FollowsEdits(e.Account, &msg) {
		msg = first
	}
	return &msg
}
