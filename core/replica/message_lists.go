package replica

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// ListMessages asks for a page of one of the account's lists of messages. The answer is Reply.Found. It has only what the account
// may read now, so a page can be short, or empty, and still have a Next.
type ListMessages struct {
	Kind   ListKind
	In     chat.Where // Pins, Files
	Before uint64     // Found.Next of the page before; 0: the first page
	Limit  int
}

// ListKind names a list of messages.
type ListKind uint8

// The lists.
const (
	Mentions        ListKind = iota + 1 // the newest first
	FollowedThreads                     // their roots, the one with the newest reply first
	Pins                                // of one conversation, the newest message first
	Files                               // the messages with files of one conversation, the newest first
)

// Known says whether k is one of these.
func (k ListKind) Known() bool { return Mentions <= k && k <= Files }

func (q ListMessages) limit() int { return clampPage(q.Limit, 20, 100) }

func (ListMessages) level() uint8 { return chat.FirstLevel }

func (q ListMessages) price(m *Machine) (messages, bytes int) {
	return min(q.limit(), loadingEach), q.limit() * m.longestMessage()
}

// rows is the range of the page, for the account of a device.
func (q ListMessages) rows(m *Machine, dev session.DeviceID) (list row.Range, code chat.Code) {
	uid, code := m.chat.Access(chat.DeviceID(dev))
	switch {
	case code != chat.OK:
		return list, code
	case q.Kind == FollowedThreads:
		list = chat.FollowedList(uid)
	case q.Kind == Pins || q.Kind == Files:
		in, code := m.chat.Find(uid, q.In)
		if code != chat.OK && code != chat.NoSuchMessage { // else they have said nothing yet
			return list, code
		}
		if list = chat.PinList(in); q.Kind == Files {
			list = chat.FileList(in)
		}
	default:
		list = chat.MentionList(uid)
	}
	if list.Limit = q.limit() + 1; q.Before != 0 {
		list.To = int64(min(q.Before-1, uint64(list.To)))
	}
	return list, chat.OK
}

func (q ListMessages) answer(m *Machine, a asking) {
	list, code := q.rows(m, a.call.Device)
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	f := a.fetch
	f.call, f.step = new(*a.call), readsList
	m.fetch(f, []row.Range{list}, a.out)
}

// listFetched goes on with a page of a list. stored is what the store gave, rows what the overlay has made of that.
func (m *Machine) listFetched(f fetch, stored, rows []row.Row, out *Output) {
	q := f.call.Query.(ListMessages)
	if list, _ := q.rows(m, f.call.Device); list != f.ranges[0] { // the rows are as they are now, so the name and the rights must be
		f.overtaken(m, 0)
		return
	}
	limit, found := q.limit(), &Found{Indexed: m.applied}
	if len(stored) > limit { // the store was not read beyond this place, even if the overlay has removed rows
		found.Next, _ = chat.Listed(stored[limit])
	}
	for i, r := range rows {
		place, entry := chat.Listed(r)
		if place < found.Next {
			break
		}
		if i == limit {
			found.Next, _ = chat.Listed(rows[i-1])
			break
		}
		f.places = append(f.places, entry)
	}
	f.reply = &Reply{Class: session.Applied, Pos: m.pos(m.applied), Found: found}
	m.fetchMessages(f, slices.Sorted(slices.Values(f.places)), out)
}

// listedFetched answers with the messages of a list, in its order.
func (m *Machine) listedFetched(f fetch, rows []row.Row, out *Output) {
	kind, r, found := f.call.Query.(ListMessages).Kind, *f.reply, *f.reply.Found
	uid, code := m.chat.Access(chat.DeviceID(f.call.Device))
	if code != chat.OK {
		f.overtaken(m, 0) // and is refused as any read
		return
	}
	if len(rows) != len(f.places) && !m.mayLack(f.call.Query.(ListMessages), uid) {
		m.stop("read a list of messages: %d where %d belong; verify the store", len(rows), len(f.places))
		return
	}
	for _, stored := range rows {
		msg, err := chat.MessageOf(stored)
		if err != nil {
			m.stop("read a list of messages: %v", err)
			return
		}
		msg = m.present(&f, uid, msg)
		if in, code := m.chat.Find(uid, chat.Where{ID: msg.Conversation}); code == chat.OK && m.lists(kind, uid, &in, &msg) {
			found.Hits = append(found.Hits, Hit{msg, in.FullName(), m.chat.ShownName(msg.Author)})
		}
	}
	slices.SortFunc(found.Hits, func(a, b Hit) int {
		return cmp.Compare(slices.Index(f.places, a.Message.Index), slices.Index(f.places, b.Message.Index))
	})
	r.Found = &found
	m.reply(f.call, r, out)
}

// mayLack says whether the sweep may have deleted a message of a list. An account's own lists do not say in which conversation it was.
func (m *Machine) mayLack(q ListMessages, uid chat.UID) bool {
	if in, code := m.chat.Find(uid, q.In); code == chat.OK && (q.Kind == Pins || q.Kind == Files) {
		return in.Erased > 0
	}
	return m.chat.ErasedCount() > 0
}

// lists says whether a message that stands in a list is shown there.
func (m *Machine) lists(kind ListKind, uid chat.UID, in *chat.Summary, msg *chat.Message) bool {
	switch {
	case msg.Seq < in.First:
		return false
	case kind == FollowedThreads:
		return in.Member && !m.chat.Blocks(uid, in.Partner)
	}
	return !msg.Unsent()
}
