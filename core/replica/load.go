package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/row"
)

// load is a hub's Load under way.
type load struct {
	load   feed.Load
	tail   []chat.Event // the last of its events, which the store did not have when it was asked
	events []chat.Event // the second step: these are at hand, their messages are being fetched
}

// loadEvents gets the events of a load: the last are in the state, the others in the store.
func (m *Machine) loadEvents(f fetch, l feed.Load, out *Output) {
	if m.feeds.find(l.Sub) == nil {
		return
	}
	uid := chat.UID(l.Account)
	f.load = &load{load: l, tail: m.chat.Tail(uid, l.From, l.To)}
	if stored := l.To - uint64(len(f.load.tail)); stored >= l.From {
		m.fetch(f, []row.Range{chat.FeedRange(uid, l.From, stored)}, out)
		return
	}
	m.loadMessages(f, f.load.tail, out)
}

func (m *Machine) loadFetched(f fetch, rows []row.Row, out *Output) {
	l := f.load
	if m.feeds.find(l.load.Sub) == nil {
		m.done(&f)
		return
	}
	if l.events == nil {
		m.eventsFetched(f, rows, out)
		return
	}
	messages := make([]chat.Message, len(rows))
	for i, r := range rows {
		msg, err := chat.MessageOf(r)
		if err != nil {
			m.stop("read feed: %v", err)
			return
		}
		messages[i] = msg
	}
	m.pushLoaded(l, messages, &f, out)
}

func (m *Machine) eventsFetched(f fetch, rows []row.Row, out *Output) {
	l := f.load
	stored := l.load.To - uint64(len(l.tail))
	r := chat.FeedRange(chat.UID(l.load.Account), l.load.From, stored)
	want := int(r.To - r.From + 1)
	if len(rows) != want && m.dropped(l.load) {
		m.done(&f)
		m.feeds.close(m, l.load.Sub, Resume, "", out)
		return
	}
	if len(rows) != want {
		m.stop("feed of account %d: %d of %d rows from block %d on; verify the store", l.load.Account, len(rows), want, r.From)
		return
	}
	events := make([]chat.Event, 0, l.load.To-l.load.From+1)
	for i, block := range rows {
		list, err := chat.EventsOf(block)
		if err != nil || block.Values[1].Int != r.From+int64(i) {
			m.stop("feed of account %d: block %d where %d belongs: %v", l.load.Account, block.Values[1].Int, r.From+int64(i), err)
			return
		}
		for _, e := range list {
			if l.load.From <= e.N && e.N <= stored {
				events = append(events, e)
			}
		}
	}
	m.loadMessages(f, append(events, l.tail...), out)
}

// loadMessages is the second step of a load: its events are at hand, and what they point at is asked for.
func (m *Machine) loadMessages(f fetch, events []chat.Event, out *Output) {
	var entries []uint64
	for _, e := range events {
		if index := m.unlessErased(e).MessageIndex(); index != 0 {
			entries = append(entries, index)
		}
	}
	slices.Sort(entries) // edits point back
	entries = slices.Compact(entries)
	f.load = &load{load: f.load.load, events: events}
	m.fetchMessages(f, entries, out)
}

// unlessErased gives an event, or the one that stands for it if its message is erased with the beginning of its conversation.
func (m *Machine) unlessErased(e chat.Event) *chat.Event {
	if e.MessageIndex() != 0 && e.From <= m.chat.Erasure().ErasedThrough(e.Conversation) {
		e.Kind, e.Said = chat.ErasedEvent, 0
	}
	return &e
}

// dropped tells whether rows of a load are gone by right: the same device has acknowledged them on
// another connection.
func (m *Machine) dropped(l feed.Load) bool {
	a, code := m.chat.Attach(m.feeds.find(l.Sub).device)
	return code != chat.OK || a.Floor >= l.From
}

// pushLoaded hands the hub events that were loaded. Messages come in the order of the log.
func (m *Machine) pushLoaded(l *load, messages []chat.Message, f *fetch, out *Output) {
	pushes := make([]Push, 0, len(l.events))
	for _, e := range l.events {
		var msg *chat.Message
		e = *m.unlessErased(e)
		if index := e.MessageIndex(); index != 0 {
			i, found := slices.BinarySearchFunc(messages, index, func(msg chat.Message, index uint64) int { return compareUint(msg.Index, index) })
			if !found {
				m.stop("feed of account %d: event %d points at a message that is not there: entry %d", e.Account, e.N, index)
				return
			}
			msg = m.shown(&e, messages[i], f)
		}
		pushes = append(pushes, m.whole(e, msg))
	}
	m.stepHub(feed.Loaded{Sub: l.load.Sub, From: l.load.From, To: l.load.To}, pushes, out)
}
