package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// fetches are the reads of queries and feeds that are under way.
type fetches struct {
	nextID uint64  // the last one that any reader has got
	out    []fetch // by id
}

// fetch is one of them, and what goes on when it is answered: a History, or a feed catching up. Either
// has two steps: where messages are, or the events that point at them; then the messages.
type fetch struct {
	storeRead

	call  *Call // a History, with
	reply *Reply
	// The first step asks where the messages from…to are; the places of those behind are at hand.
	from, to uint64
	places   []uint64
	step     indexStep // in place of that, for messages whose numbers have gaps
	seqs     []uint64
	limit    uint64 // of such a page, as the setting was at its position

	// The second step gets messages, a piece at a time: other people's turns come between.
	messages bool
	left     []uint64  // entries that made them, not asked for yet
	got      []row.Row // messages that are here …
	size     int       // … and the bytes of their bodies
	fresh    []row.Row // those of this piece that the store did not have when it was asked

	// A third step gets their edits, activities, mentions and blocks, if there can be any.
	editing        bool
	edits          edits
	withEdits      bool                  // they were asked for
	activities     []chat.StoredActivity // by message
	withActivities bool                  // they were asked for
	mentions       mentions
	blocks         chat.FetchedBlocks

	load      *load      // a feed's Load
	filter    Filter     // a Search's …
	namesakes []chat.UID // … with these, as in Match
	excluded  exclusions // by that Search
	survey    *survey    // a PreviewErasure's
	pins      *pinCount  // the same; nil: it does not ask for them

	place    int // whose turn it was
	loading  int // messages that this piece counts for
	reserved int // bytes that are kept free for the answer …
	counted  bool
}

func (m *Machine) fetch(f fetch, ranges []row.Range, out *Output) {
	f.storeRead = m.startRead(ranges, out)
	m.reserve(&f)
	m.turns.loads(f.place, f.loading)
	m.fetches.out = append(m.fetches.out, f)
}

// remove takes one that is under way out of the list.
func (f *fetches) remove(id uint64) fetch {
	i := slices.IndexFunc(f.out, func(f fetch) bool { return f.id == id })
	removed := f.out[i]
	f.out = slices.Delete(f.out, i, i+1)
	return removed
}

// reserve keeps room for what a fetch will come to.
func (m *Machine) reserve(f *fetch) {
	if !f.counted {
		f.counted = true
		m.turns.owes(f.place, f.reserved)
	}
}

// done frees what was kept for a fetch. What came of it counts by itself.
func (m *Machine) done(f *fetch) {
	if f.counted {
		f.counted = false
		m.turns.owes(f.place, -f.reserved)
	}
}

// fetchMessages is the second step: it gets the messages that these entries made, in their order.
func (m *Machine) fetchMessages(f fetch, entries []uint64, out *Output) {
	f.messages, f.left, f.loading = true, entries, min(len(entries), m.cfg.Limits.LoadingPerUser)
	m.fetchMore(f, out)
}

// atOnce is how many messages are read next: so many that others need not wait for long.
func (f *fetch) atOnce(l *Limits) int {
	if len(f.got) == 0 {
		return l.LoadingPerUser
	}
	return min(max(l.PieceBytes*len(f.got)/(f.size+1), l.PieceMessages), l.Loading/2)
}

// fetchMore gets the next piece. What is not stored yet is taken from memory, often all.
func (m *Machine) fetchMore(f fetch, out *Output) {
	n := min(len(f.left), f.atOnce(&m.cfg.Limits))
	entries := f.left[:n]
	f.left, f.fresh = f.left[n:], nil
	var ranges []row.Range
	for _, index := range entries {
		r := chat.MessageAt(index)
		if raft.Index(index) <= m.store.durable {
			ranges = append(ranges, r)
		} else if said, ok := m.overlay.find(r, raft.Index(index)); ok {
			f.fresh = append(f.fresh, said)
		}
	}
	if len(ranges) == 0 {
		m.pieceFound(f, nil, out)
		return
	}
	m.fetch(f, ranges, out)
}

// pieceFound goes on with the next piece when its turn comes, or with all of them.
func (m *Machine) pieceFound(f fetch, rows []row.Row, out *Output) {
	f.got = append(append(slices.Clip(f.got), rows...), f.fresh...)
	size := 0
	for _, list := range [][]row.Row{rows, f.fresh} {
		for i := range list {
			size += chat.BodySize(list[i])
		}
	}
	m.shares.chargeRead(m, f.place, time.Duration(len(rows)+len(f.fresh))*costOfMessage+time.Duration(size)*costOfReading)
	if len(f.left) == 0 {
		if !m.fetchEdits(f, out) {
			m.found(f, f.got, out)
		}
		return
	}
	f.size += size
	m.reserve(&f)
	m.turns.queueRest(&f)
}

func (f *fetch) pending() *storeRead { return &f.storeRead }

// needs names the messages of a History. Feeds, lists and searches span conversations, and leave out what is erased when they answer.
// A range may end early: a list then has a short page (see listFetched), and a History loses only rows from before its first message.
func (f *fetch) needs() need {
	n := need{mayEndEarly: true}
	if f.call != nil && f.reply != nil && f.reply.Thread != nil && f.reply.Thread.Last > 0 {
		n.conversation, n.from = f.reply.Thread.Conversation, max(f.reply.Thread.First, 1)
	}
	return n
}

// overtaken gives the query a new turn.
func (f *fetch) overtaken(m *Machine, _ raft.Index) {
	m.done(f)
	m.turns.await(f.call)
}

func (f *fetch) take(m *Machine, v view, out *Output) {
	switch {
	case f.call == nil && f.load == nil: // who asked has gone
		m.done(f)
	case f.editing:
		m.editsFetched(*f, v.current(), out)
	case f.messages: // their edits are read next
		m.pieceFound(*f, v.allStored(), out)
	case f.step == readsAges:
		previewFetched(m, *f, v, out)
	case f.step == readsPins:
		pinsFetched(m, *f, v, out)
	case f.step == readsList:
		m.listFetched(*f, v, out)
	case f.step == readsActions:
		m.actionsFetched(*f, v.current(), out)
	case f.step == readsLayout:
		m.relays.layoutFetched(m, *f, v.current(), out)
	case f.step == readsPlaces:
		m.placesFound(*f, v.current(), out)
	case f.step != noIndexStep:
		m.indexFetched(*f, v.current(), out)
	default:
		m.found(*f, v.current(), out)
	}
}

// found goes on with the rows that were asked for.
func (m *Machine) found(f fetch, rows []row.Row, out *Output) {
	if f.messages {
		m.done(&f)
		f.edits = m.chat.Erasure().WithErasedAuthors(rows, f.edits)
	}
	switch {
	case f.needs().isLost(m.chat): // the last piece may have waited for its turn, and then come from memory
		f.overtaken(m, 0)
	case f.step == readsReports:
		m.reportsFetched(f, rows, out)
	case f.call != nil && !f.messages:
		m.placesFetched(f, rows, out)
	case f.step == readsList:
		m.listedFetched(f, rows, out)
	case f.call != nil && f.reply.Found != nil:
		m.hitsFetched(f, rows, out)
	case f.call != nil:
		m.threadFetched(f, rows, out)
	case f.load != nil:
		m.loadFetched(f, rows, out)
	}
}

func (m *Machine) placesFetched(f fetch, rows []row.Row, out *Output) {
	id := f.reply.Thread.Conversation
	places, err := chat.PlacesOf(rows, id, f.from, f.to)
	if err != nil {
		m.stop("read history of conversation %d: %v; verify the store", id, err)
		return
	}
	f.places = append(places, f.places...)
	m.fetchMessages(f, f.places, out)
}

func (m *Machine) threadFetched(f fetch, rows []row.Row, out *Output) {
	id := f.reply.Thread.Conversation
	if len(rows) != len(f.places) {
		m.stop("read history: %d messages of conversation %d where %d belong; verify the store", len(rows), id, len(f.places))
		return
	}
	r, t := *f.reply, *f.reply.Thread
	r.Thread, t.Messages = &t, make([]chat.Message, len(rows))
	// The conversation may have got its first edit or activity meanwhile.
	incomplete := !f.withEdits && m.chat.Edits().HasEdits(id) || !f.withActivities && m.chat.HasActivity(id)
	if f.edits.after(r.Pos) && (incomplete || !m.updatePage(&f, &r)) { // the text of that position is gone: read again
		f.overtaken(m, 0)
		return
	}
	uid, access := m.access(f.call)
	if in, code := m.chat.Find(uid, chat.Where{ID: id}); len(f.activities) > 0 && (access != chat.OK || code != chat.OK || in.First > max(t.First, 1)) {
		f.overtaken(m, 0) // activities are as they are now, so the right to read must still hold
		return
	}
	if access != chat.OK && (len(f.mentions) > 0 || uid == 0) { // mentions depend on a reader who has lost access
		f.overtaken(m, 0)
		return
	}
	q := f.call.Query.(History)
	for i := range rows {
		msg, err := chat.MessageOf(rows[i])
		if err == nil && msg.Placement == chat.InThread && q.WithoutReplies && q.Root == 0 {
			err = fmt.Errorf("reply %d of conversation %d is in no run of replies", msg.Seq, id)
		}
		if err == nil && (msg.Conversation != id || msg.Index != f.places[i]) {
			err = fmt.Errorf("message %d of conversation %d where %d of %d belongs", msg.Index, msg.Conversation, f.places[i], id)
		}
		if err != nil {
			m.stop("read history: %v", err)
			return
		}
		t.Messages[i] = m.present(&f, uid, msg)
		if t.Room != "" {
			t.Authors = append(t.Authors, m.chat.ShownName(msg.Author))
		}
	}
	m.reply(f.call, r, out)
}

// restart answers queries that were under way when a snapshot replaced the rows; feeds are closed
// by the install itself.
func (f *fetches) restart(m *Machine) {
	old := f.out
	f.out = nil
	for i := range old {
		o := &old[i]
		m.turns.loads(o.place, -o.loading)
		m.done(o)
		if o.call != nil {
			m.turns.queueCall(o.place, o.call)
		}
	}
	m.turns.restart()
}
