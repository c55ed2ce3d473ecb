package replica

import (
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// A search has two steps. The shell's index names entries (Match, Matched); then their messages are fetched as for a
// History. The index is not trusted: texts, authors, dates and rights come from the replicated state.

// Search asks for the messages that hold all of some words, among those that the device's account may read. Words may
// be empty if In or a filter is set. A server never looks for filters in Words: client.ParseSearch does that.
type Search struct {
	Words  string // "two words" is a phrase, dep* a prefix
	In     string // see chat.ParseWhere; empty: everywhere
	Before uint64 // Found.Next of the page before; 0: the newest
	Limit  int

	// The filters. The zero value of each lets all messages pass.
	From  string // the author's name: see chat.State.AuthorsMeant
	Since int64  // Message.Date is at least this …
	Until int64  // … and below this

	// Forgiving reads Words as people mean them: a word of three letters or more also finds its longer forms and its
	// inflections, unless it is in quotes, and -word leaves messages out.
	Forgiving bool
	With      Traits // a message has all of these …
	Without   Traits // … and none of these

	// NotFrom and NotIn leave out authors and conversations. Each has up to 16 names as From and In take
	// them, one on each line.
	NotFrom, NotIn string

	// Aliases names what else may stand for a part of Words. Each line has that word, a space, and the part: with "nq
	// Nora", Nora also finds @nq, which clients show as Nora Quist. It has at most 1,024 bytes, and the first 32 lines
	// count. Servers up to version 0.5 ignore it.
	Aliases string

	// ExcludeForms makes -word in a Forgiving search exclude the word and its inflections, instead of every word that
	// starts with it. Servers up to version 0.6 ignore it.
	ExcludeForms bool

	// Partial makes a search that runs out of time return its hits so far, with Found.Stopped, instead of NoSearch.
	// Servers up to version 0.6 ignore it.
	Partial bool
}

// Traits is a set of properties by which a Search can filter messages.
type Traits uint32

// The traits.
const (
	HasLink  Traits = 1 << iota // its text has a link outside of code
	HasFile                     // it has a file
	IsThread                    // it is a reply in a thread, or has such replies
)

func (Search) level() uint8                             { return chat.FirstLevel }
func (q Search) price(m *Machine) (messages, bytes int) { return 0, q.limit() * m.longestMessage() }
func (q Search) answer(m *Machine, a asking)            { m.search(a.fetch, a.call, q, a.uid, a.out) }

// Found is a page of what a Search finds.
type Found struct {
	Hits    []Hit      // newest first
	Next    uint64     // for Search.Before; 0: there is no more
	Indexed raft.Index // the index knows the log up to here. If that is below the reply's position, hits may be missing

	// Stopped means that a Partial search ran out of time before it filled the page. Continue it with Next.
	Stopped bool
	// Building means that the server is building its index, newest messages first, so older hits may be missing.
	// Indexed is then 0.
	Building bool
}

// Hit is a message that was found.
type Hit struct {
	Message chat.Message
	In      string // the room or the partner, as shown
	Author  string
}

// The refusals of a Search. Reply.Why says more.
const (
	// BadSearch means that the search terms or filters are invalid. `Reply.Why` contains the reason.
	// Rejected: correct the query. See `parley search --help` for the syntax.
	BadSearch chat.Code = "E_BAD_SEARCH"
	// NoSearch means that this server runs with `--no-search` or its index is unusable. `Reply.Why`
	// contains the reason.
	// Rejected: try another server, or ask an operator.
	NoSearch chat.Code = "E_NO_SEARCH"
)

// Match asks the shell's index for the entries that made matching messages.
type Match struct {
	ID      uint64
	Words   string
	Account chat.UID    // look in its direct conversations and in all public rooms, unless it is 0 …
	Spans   []chat.Span // … and in these
	Before  uint64      // only entries below
	Limit   int
	Through raft.Index // the store will soon be here; the index should wait for that
	Filter  Filter

	Namesakes []chat.UID            // their messages pass as those of Filter.Author do
	Hidden    []chat.ConversationID // do not look in these public rooms

	Forgiving bool   // see Search
	Aliases   string // see Search

	NotFrom []chat.UID            // leave out the messages of these …
	NotIn   []chat.ConversationID // … and those in these

	ExcludeForms bool // see Search
	Partial      bool // see Search
}

// Filter has the filters of a Search, with the author's name looked up.
type Filter struct {
	Author        chat.UID
	Since, Until  int64
	With, Without Traits
}

// allowsTraits checks a message that has its files and its activity. Only the index knows links, as it does words.
func (f Filter) allowsTraits(m *chat.Message) bool {
	has := f.With & HasLink
	if m.Files != nil {
		has |= HasFile
	}
	if m.Placement != chat.InConversation || (m.Activity != nil && m.Activity.Replies > 0) {
		has |= IsThread
	}
	return has&f.With == f.With && has&f.Without == 0
}

func (f Filter) passes(m *chat.Message, namesakes []chat.UID) bool {
	byAuthor := f.Author == 0 || m.Author == f.Author || slices.Contains(namesakes, m.Author)
	inPeriod := (f.Since == 0 || m.Date >= f.Since) && (f.Until == 0 || m.Date < f.Until)
	return byAuthor && inPeriod
}

// exclusions has what Search.NotFrom and Search.NotIn name.
type exclusions struct {
	authors       []chat.UID
	conversations []chat.ConversationID
}

// maxExcluded is how many names each of the two may have.
const maxExcluded = 16

// lookUp fills x. It refuses a name that means nothing to the reader, because a typo would silently leave nothing out.
func (x *exclusions) lookUp(s *chat.State, reader chat.UID, q Search) (code chat.Code, why string) {
	if max(strings.Count(q.NotFrom, "\n"), strings.Count(q.NotIn, "\n")) >= maxExcluded {
		return BadSearch, "a search leaves out at most 16 people and 16 conversations"
	}
	for name := range strings.Lines(q.NotFrom) {
		authors := s.AuthorsMeant(reader, strings.TrimSuffix(name, "\n"))
		if len(authors) == 0 {
			return BadSearch, "-from: names nobody who has or had an account"
		}
		x.authors = append(x.authors, authors...)
	}
	for name := range strings.Lines(q.NotIn) {
		switch in, code := s.Find(reader, chat.ParseWhere(strings.TrimSuffix(name, "\n"))); code {
		case chat.OK:
			x.conversations = append(x.conversations, in.ID)
		case chat.NoSuchMessage: // the two have said nothing yet
		default:
			return BadSearch, "-in: names no conversation that you can read"
		}
	}
	return chat.OK, ""
}

func (x *exclusions) covers(m *chat.Message) bool {
	return slices.Contains(x.authors, m.Author) || slices.Contains(x.conversations, m.Conversation)
}

// Matched answers a Match.
type Matched struct {
	ID      uint64
	Entries []uint64 // newest first
	Indexed raft.Index
	Took    time.Duration // it counts against the account's share
	Code    chat.Code     // BadSearch, NoSearch, or none
	Why     string

	StoppedAt uint64 // a Partial match has not searched the entries below this one; 0: it did not stop early
	Building  bool   // some entries below Indexed are not indexed yet
}

func (Matched) isInput() {}

// maxMatches is how many may be out, each of another person. They take none of the store's turns, so a slow index
// delays no other read.
const maxMatches = 16

func (q Search) limit() int { return clampPage(q.Limit, 20, 100) }

// search begins to answer a Search.
func (m *Machine) search(f fetch, c *Call, q Search, uid chat.UID, out *Output) {
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied), Found: &Found{Indexed: m.applied}}
	f.filter = Filter{Since: q.Since, Until: q.Until, With: q.With, Without: q.Without}
	if q.From != "" {
		authors := m.chat.AuthorsMeant(uid, q.From)
		if len(authors) == 0 {
			m.reply(c, Reply{Class: session.Rejected, Code: string(BadSearch),
				Why: "from: names nobody who has or had an account", Pos: r.Pos}, out)
			return
		}
		f.filter.Author = authors[0]
		f.namesakes = authors[1:]
	}
	if code, why := f.excluded.lookUp(m.chat, uid, q); code != chat.OK {
		m.reply(c, Reply{Class: session.Rejected, Code: string(code), Why: why, Pos: r.Pos}, out)
		return
	}
	match := Match{Words: q.Words, Before: uint64(m.applied) + 1, Limit: q.limit() + 1, Through: m.applied,
		Filter: f.filter, Namesakes: f.namesakes}
	match.Forgiving = q.Forgiving
	match.Aliases = q.Aliases
	match.ExcludeForms = q.ExcludeForms
	match.Partial = q.Partial
	match.NotFrom = f.excluded.authors
	match.NotIn = f.excluded.conversations
	if q.Before != 0 {
		match.Before = min(match.Before, q.Before)
	}
	switch in, code := m.chat.Find(uid, chat.ParseWhere(q.In)); {
	case q.In == "" && m.chat.IsGuest(uid):
		match.Spans = m.chat.Spans(uid)
	case q.In == "":
		match.Account = uid
		match.Spans = m.chat.PrivateRooms(uid)
		match.Hidden = m.chat.HiddenFrom(uid)
	case code == chat.OK:
		match.Spans = []chat.Span{{Conversation: in.ID, First: in.First}}
	case code != chat.NoSuchMessage: // else the two have said nothing yet
		m.rejectQuery(c, code, out)
		return
	}
	if !m.mayMatch(f.place) {
		m.refuseFor(c, Busy, busyAfter, out)
		return
	}
	m.storeNow()
	m.fetches.nextID++
	match.ID = m.fetches.nextID
	f.id = match.ID
	f.at = noView
	f.call = new(*c)
	f.reply = &r
	m.reserve(&f)
	m.fetches.out = append(m.fetches.out, f)
	out.Matches = append(out.Matches, match)
}

// noView is the index of a fetch that waits for a Matched. It keeps nothing in the overlay.
const noView = ^raft.Index(0)

func (m *Machine) mayMatch(place int) bool {
	n := 0
	for i := range m.fetches.out {
		if f := &m.fetches.out[i]; f.at == noView {
			if n++; n == maxMatches || f.place == place {
				return false
			}
		}
	}
	return true
}

// storeNow has all that is applied written without the usual delay: the index reads only the store.
func (m *Machine) storeNow() {
	m.seal(m.now)
	for i := range m.store.sealed {
		m.store.sealed[i].turn = m.now
	}
}

func (m *Machine) matched(in Matched, out *Output) {
	if _, waits := m.readerOf(in.ID).(*fetch); !waits { // the rows were replaced meanwhile
		return
	}
	f := m.fetches.remove(in.ID)
	m.charge(&m.turns.people[f.place], reading, in.Took)
	switch {
	case f.call == nil: // who asked has gone
		m.done(&f)
	case in.Code != chat.OK:
		m.done(&f)
		m.reply(f.call, Reply{Class: session.Rejected, Code: string(in.Code), Why: in.Why, Pos: f.reply.Pos}, out)
	default:
		r := *f.reply
		entries := in.Entries
		f.reply = &r
		r.Found = &Found{Indexed: in.Indexed, Building: in.Building}
		if n := f.call.Query.(Search).limit(); len(entries) > n {
			r.Found.Next = entries[n-1]
			entries = entries[:n]
		} else if in.StoppedAt != 0 {
			r.Found.Next = in.StoppedAt
			r.Found.Stopped = true
		}
		m.fetchMessages(f, slices.Sorted(slices.Values(entries)), out)
	}
}

// hitsFetched answers with those messages that the account may read now, and whose present text the index has seen.
func (m *Machine) hitsFetched(f fetch, rows []row.Row, out *Output) {
	r := *f.reply
	found := *f.reply.Found
	uid, code := m.chat.Access(chat.DeviceID(f.call.Device))
	if code != chat.OK {
		f.overtaken(m, 0) // and is refused as any read
		return
	}
	for _, stored := range slices.Backward(rows) {
		msg, err := chat.MessageOf(stored)
		if !f.filter.passes(&msg, f.namesakes) || f.excluded.covers(&msg) {
			continue
		}
		msg = m.present(&f, uid, msg)
		if !f.filter.allowsTraits(&msg) {
			continue
		}
		in, code := m.chat.Find(uid, chat.Where{ID: msg.Conversation})
		switch {
		case err != nil, msg.Unsent(), msg.Edited > uint64(found.Indexed):
		case code != chat.OK, msg.Seq < in.First:
		case f.call.Query.(Search).In == "" && m.chat.Blocks(uid, in.Partner):
		default:
			found.Hits = append(found.Hits, Hit{msg, in.FullName(), m.chat.ShownName(msg.Author)})
		}
	}
	r.Found = &found
	found.Indexed = min(found.Indexed, r.Pos.Index)
	if found.Building { // this is how older clients learn that hits may be missing
		found.Indexed = 0
	}
	m.reply(f.call, r, out)
}

func (f *Found) size() (n int) {
	for i := range f.Hits {
		n += size(&f.Hits[i].Message)
	}
	return n
}
