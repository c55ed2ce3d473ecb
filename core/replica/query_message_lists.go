package replica

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// This file serves lists of messages, such as an account's mentions or a room's pins. A query first reads the list's
// index rows and then the messages that they refer to. Permissions are checked on the messages, because an index row
// can outlive the account's access.

// ListMessages asks for a page of one of the account's message lists. The response is Reply.Found. It contains only
// messages that the account may currently read, so a page can be short or empty and still have a Next.
type ListMessages struct {
	Kind ListKind
	// In is the conversation to list, if Kind is Pins or Files.
	In     chat.Where
	Before uint64 // Found.Next of the previous page, or 0 for the first page
	Limit  int

	// Unread limits FollowedThreads to those with unread replies.
	Unread bool
}

// ListKind identifies a list of messages.
type ListKind uint8

// The kinds of message list.
const (
	Mentions        ListKind = iota + 1 // messages that mention the account, newest first
	FollowedThreads                     // the roots of followed threads, most recent reply first
	Pins                                // the pinned messages in one conversation, newest first
	Files                               // the messages with attachments in one conversation, newest first
)

// IsValid reports whether k is a valid ListKind.
func (k ListKind) IsValid() bool { return Mentions <= k && k <= Files }

func (q ListMessages) limit() int { return clampPage(q.Limit, 20, 100) }

func (q ListMessages) price(m *Machine) (messages, bytes int) {
	return min(q.limit(), m.cfg.Limits.LoadingPerUser), q.limit() * m.maxMessageBytes()
}

// ranges returns the index ranges to read for the page. Only Mentions can need more than one range.
func (q ListMessages) ranges(m *Machine, c *Call) (lists []row.Range, code chat.Code) {
	uid, code := m.access(c)
	switch {
	case code != chat.OK:
		return nil, code
	case q.Kind == FollowedThreads && q.Unread:
		lists = []row.Range{m.chat.ThreadIndex().Candidates(uid)}
	case q.Kind == FollowedThreads:
		lists = []row.Range{chat.FollowedList(uid)}
	case q.Kind == Pins || q.Kind == Files:
		in, code := m.chat.Find(uid, q.In)
		// NoSuchMessage means that the conversation has no messages yet, which is not an error here.
		if code != chat.OK && code != chat.NoSuchMessage {
			return nil, code
		}
		lists = []row.Range{chat.PinList(in)}
		if q.Kind == Files {
			lists[0] = chat.FileList(in)
		}
	default:
		lists = m.chat.MentionLists(uid)
	}
	for i := range lists {
		lists[i].Limit = 1 + min(q.limit(), max(m.chat.Sizes().ListedIndexRows/len(lists), 1))
		if q.Before != 0 {
			lists[i].To = int64(min(q.Before-1, uint64(lists[i].To)))
		}
	}
	return lists, chat.OK
}

func (q ListMessages) answer(m *Machine, a asking) {
	lists, code := q.ranges(m, a.call)
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	f := a.fetch
	f.call = new(*a.call)
	f.step = readsList
	m.fetch(f, lists, a.out)
}

// listFetched handles the index rows of a page, and starts fetching their messages.
func (m *Machine) listFetched(f fetch, v view, out *Output) {
	q := f.call.Query.(ListMessages)
	// The rows reflect the current state, so start again if the conversation's name or the caller's permissions have
	// changed.
	if lists, _ := q.ranges(m, f.call); !slices.Equal(lists, f.ranges) {
		f.overtaken(m, 0)
		return
	}
	uid, _ := m.access(f.call)
	found := &Found{Indexed: m.applied}
	f.places, found.Next = mergeListPage(uid, v, q.limit())
	f.reply = &Reply{Class: session.Applied, Pos: m.pos(m.applied), Found: found}
	m.fetchMessages(f, slices.Sorted(slices.Values(f.places)), out)
}

// mergeListPage merges the index ranges in a view. It returns the log indexes of the first limit messages, and the
// cursor for the next page.
func mergeListPage(uid chat.UID, v view, limit int) (messages []uint64, next uint64) {
	type item struct{ place, message uint64 }
	var items []item
	for i, list := range v.ranges {
		rows := v.currentOf(i)
		// If a range returned as many rows as its limit, later rows may be missing, so the page must end at its last
		// row. This applies both to the stored rows and to the rows merged with unsaved changes, even if those changes
		// have removed rows.
		for _, read := range [][]row.Row{v.stored(i), rows} {
			if len(read) == list.Limit {
				place, _ := chat.DecodeMentionListRow(uid, read[len(read)-1])
				next = max(next, place)
			}
		}
		for _, r := range rows {
			if place, message := chat.DecodeMentionListRow(uid, r); message != 0 {
				items = append(items, item{place, message})
			}
		}
	}
	slices.SortFunc(items, func(a, b item) int { return cmp.Compare(b.place, a.place) })
	for i, it := range slices.Compact(items) {
		if it.place < next {
			break
		}
		if i == limit {
			return messages, items[i-1].place
		}
		messages = append(messages, it.message)
	}
	return messages, next
}

// listedFetched responds with the fetched messages, in the order of the list.
func (m *Machine) listedFetched(f fetch, rows []row.Row, out *Output) {
	q := f.call.Query.(ListMessages)
	r := *f.reply
	found := *f.reply.Found
	uid, code := m.access(f.call)
	if code != chat.OK {
		// Restart the query, which is then rejected like any other unauthorised read.
		f.overtaken(m, 0)
		return
	}
	if len(rows) != len(f.places) && !m.mayReferToErased(q, uid) {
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
		if in, code := m.chat.Find(uid, chat.Where{ID: msg.Conversation}); code == chat.OK &&
			m.isVisibleInList(q, uid, &in, &msg) {
			found.Hits = append(found.Hits, Hit{msg, in.FullName(), m.chat.ShownName(msg.Author)})
		}
	}
	slices.SortFunc(found.Hits, func(a, b Hit) int {
		return cmp.Compare(slices.Index(f.places, a.Message.Index), slices.Index(f.places, b.Message.Index))
	})
	r.Found = &found
	m.reply(f.call, r, out)
}

// mayReferToErased reports whether a message that the list refers to may have been erased and deleted from the
// database. Per-account lists don't record the conversation, so any erasure counts for them.
func (m *Machine) mayReferToErased(q ListMessages, uid chat.UID) bool {
	if in, code := m.chat.Find(uid, q.In); code == chat.OK && (q.Kind == Pins || q.Kind == Files) {
		return in.Erased > 0
	}
	return m.chat.Erasure().ErasedConversationCount() > 0
}

// isVisibleInList reports whether a message that the index refers to should appear in the response.
func (m *Machine) isVisibleInList(q ListMessages, uid chat.UID, in *chat.Summary, msg *chat.Message) bool {
	switch {
	case msg.Seq < in.First:
		return false
	case q.Kind == FollowedThreads:
		isUnread := msg.Activity != nil && msg.Activity.Unread > 0
		return in.Member && !m.chat.Blocks(uid, in.Partner) && (isUnread || !q.Unread)
	}
	return !msg.Unsent()
}
