package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// This file serves History queries for one thread, or for a conversation without its thread replies. The sequence
// numbers on such a page have gaps, so the replica first reads an index to find out which messages belong on it. The
// cost depends on the size of the page and not on the number of messages that are skipped.

// indexStep identifies the kind of read that a fetch is waiting for, such as an index lookup before it can read
// messages.
type indexStep uint8

const (
	noIndexStep    indexStep = iota
	readsReplyRuns           // reading the runs of consecutive thread replies, to skip them
	readsReplies             // reading the index of one thread's replies
	readsPlaces              // reading the log indexes of the messages in fetch.seqs
	readsList                // reading the index rows for a ListMessages query
	readsReports             // reading the reported messages for a ListReports query
	readsActions             // reading the audit log for a ListActions query
	readsAges                // reading message ages for a retention preview
	readsPins                // reading pinned messages for a retention preview
	readsLayout              // reading a message's layout for a FindAttachments query
)

func (q History) skipsMessages() bool { return q.Root != 0 || q.WithoutReplies }

// window returns the range of the conversation's sequence numbers that the query asks for. Its limit is one more than
// the page size, to detect a further page.
func (q History) window(t *Thread, limit uint64) chat.PageWindow {
	w := chat.PageWindow{From: max(t.First, 1), To: t.Last, Last: q.Before != 0 || q.Latest, Limit: int(limit) + 1}
	if q.Before != 0 {
		w.To = min(w.To, q.Before-1)
	} else if !q.Latest {
		w.From = max(w.From, min(q.After, t.Last)+1)
	}
	return w
}

// pageWithGaps starts fetching a page of history that shows only one thread or omits thread replies, so that its
// sequence numbers have gaps.
func (m *Machine) pageWithGaps(f fetch, c *Call, q History, t *Thread, out *Output) {
	f.call = new(*c)
	f.reply = &Reply{Conn: c.Conn, ID: c.ID, Class: session.Applied, Pos: m.pos(m.applied), Thread: t}
	f.limit = m.pageLimit(q)
	switch w := q.window(t, f.limit); {
	case q.Root > t.Last:
		m.rejectQuery(c, chat.NoSuchMessage, out)
	case w.From > w.To || !m.chat.HasActivity(t.Conversation):
		m.indexFetched(f, nil, out)
	case q.Root != 0:
		replies := chat.ReplyRange(t.Conversation, q.Root, w.From, w.To)
		replies.Desc = w.Last
		replies.Limit = w.Limit
		f.step = readsReplies
		m.fetch(f, []row.Range{replies}, out)
	default:
		f.step = readsReplyRuns
		m.fetch(f, w.RunRanges(t.Conversation), out)
	}
}

// indexFetched handles the index rows for a page with gaps, which list either replies or runs of replies.
func (m *Machine) indexFetched(f fetch, rows []row.Row, out *Output) {
	q := f.call.Query.(History)
	r := *f.reply
	t := *f.reply.Thread
	w := q.window(&t, f.limit)
	f.reply = &r
	r.Thread = &t
	if q.Root == 0 {
		f.seqs, t.More = ascendingPage(w.WithoutReplies(rows), w)
		m.findLogIndexes(f, out)
		return
	}
	entries, err := chat.RepliesOf(rows)
	if err != nil {
		m.stop("read thread %d of conversation %d: %v; verify the store", q.Root, t.Conversation, err)
		return
	}
	f.places, t.More = ascendingPage(entries, w)
	if q.Root >= t.First {
		f.seqs = []uint64{q.Root}
	}
	m.findLogIndexes(f, out)
}

// ascendingPage trims a list that was read from one end of a window to the page size, and sorts it in ascending order.
func ascendingPage(list []uint64, w chat.PageWindow) (page []uint64, more bool) {
	page = list[:min(len(list), w.Limit-1)]
	slices.Sort(page)
	return page, len(list) == w.Limit
}

// findLogIndexes adds the log indexes of the messages in f.seqs to f.places, and then fetches the messages.
func (m *Machine) findLogIndexes(f fetch, out *Output) {
	id := f.reply.Thread.Conversation
	var stored []uint64
	var blocks []row.Range
	for _, seq := range f.seqs {
		if place := m.chat.Places(id, seq, seq); len(place) > 0 {
			f.places = append(slices.Clip(f.places), place[0])
			continue
		}
		stored = append(stored, seq)
		if next, last := chat.ThreadRange(id, seq, seq), len(blocks)-1; last >= 0 && next.From <= blocks[last].To+1 {
			blocks[last].To = next.To
		} else {
			blocks = append(blocks, next)
		}
	}
	f.seqs = stored
	f.step = readsPlaces
	if len(stored) == 0 {
		m.placesFound(f, nil, out)
		return
	}
	m.fetch(f, blocks, out)
}

func (m *Machine) placesFound(f fetch, blocks []row.Row, out *Output) {
	id := f.reply.Thread.Conversation
	f.places = slices.Clone(f.places)
	for _, seq := range f.seqs {
		block := chat.ThreadRange(id, seq, seq).From
		for len(blocks) > 0 && blocks[0].Column("block").Int < block {
			blocks = blocks[1:]
		}
		place, err := chat.PlacesOf(blocks[:min(len(blocks), 1)], id, seq, seq)
		if err != nil {
			m.stop("read history of conversation %d: %v; verify the store", id, err)
			return
		}
		f.places = append(f.places, place[0])
	}
	slices.Sort(f.places)
	m.fetchMessages(f, f.places, out)
}
