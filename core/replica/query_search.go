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

// This file serves full-text search in two steps. First the shell's search index returns the log indexes of matching
// messages (Match and Matched). The replica then fetches those messages as it does for a History. The index is not
// trusted: texts, authors, dates and permissions all come from the replicated state.

// Search asks for the messages that contain all of the given words and that the device's account may read. Words may be
// empty if In or a filter is set. The server never parses filters out of Words, which is the job of client.ParseSearch.
type Search struct {
	Words string // "two words" is a phrase, and dep* is a prefix
	// In limits the search to one conversation, in the syntax of chat.ParseWhere. Empty means all conversations.
	In string
	// Before is the pagination cursor: Found.Next of the previous page, or 0 for the first page.
	Before uint64
	Limit  int

	// The following fields are filters. A filter's zero value matches all messages.
	From  string // the author's name: see chat.State.MatchingAuthors
	Since int64  // the inclusive lower bound of Message.Date
	Until int64  // the exclusive upper bound of Message.Date

	// Forgiving enables loose matching. An unquoted word of three or more letters also matches its inflections and
	// longer words that start with it, and -word excludes messages.
	Forgiving bool
	With      MessageTraits // a message must have all of these traits
	Without   MessageTraits // a message must have none of these traits

	// NotFrom and NotIn exclude authors and conversations. Each contains up to 16 names, one per line, in the same
	// syntax as From and In.
	NotFrom, NotIn string

	// Aliases lists alternatives for parts of Words. Each line contains the alternative word, a space and the part. For
	// example, with "nq Nora", a search for Nora also finds @nq, which clients display as Nora Quist. Aliases is
	// limited to 1,024 bytes, and only the first 32 lines are used.
	Aliases string

	// ExcludeForms makes -word in a Forgiving search exclude the word and its inflections, instead of every word that
	// starts with it.
	ExcludeForms bool

	// Partial makes a search that runs out of time return its hits so far, with Found.Stopped, instead of NoSearch.
	Partial bool
}

// MessageTraits is a set of properties by which a Search can filter messages.
type MessageTraits uint32

// The traits that a message can have.
const (
	HasLink  MessageTraits = 1 << iota // the text contains a link outside code formatting
	HasFile                            // the message has an attachment
	IsThread                           // the message is a thread reply or has thread replies
)

func (q Search) price(m *Machine) (messages, bytes int) { return 0, q.limit() * m.maxMessageBytes() }
func (q Search) answer(m *Machine, a asking)            { m.search(a.fetch, a.call, q, a.uid, a.out) }

// Found is a page of results for a Search or a ListMessages.
type Found struct {
	Hits []Hit // newest first
	// Next is the cursor to pass as Before to get the next page. It is 0 on the last page.
	Next uint64
	// Indexed is the log position that the search index has reached. If it is below the position of the response, hits
	// may be missing.
	Indexed raft.Index

	// Stopped means that a Partial search ran out of time before it filled the page. Continue it with Next.
	Stopped bool
	// Building means that the server is building its index, newest messages first, so older hits may be missing.
	// Indexed is then 0.
	Building bool
}

// Hit is one message in a page of results.
type Hit struct {
	Message chat.Message
	In      string // the name of the room or of the other user
	Author  string
}

// The errors of a Search. Reply.Why gives details.
const (
	// BadSearch means that the search terms or filters are invalid. `Reply.Why` contains the reason.
	// Rejected: correct the query. See `parley search --help` for the syntax.
	BadSearch chat.Code = "E_BAD_SEARCH"
	// NoSearch means that this server runs with `--no-search` or its index is unusable. `Reply.Why`
	// contains the reason.
	// Rejected: try another server, or ask an operator.
	NoSearch chat.Code = "E_NO_SEARCH"
)

// Match asks the shell's search index for the log indexes of the messages that match a search.
type Match struct {
	ID    uint64
	Words string
	// If Account is not 0, the search covers its direct conversations and all public rooms.
	Account chat.UID
	Spans   []chat.Span // further conversations to search
	Before  uint64      // only return log indexes below this one
	Limit   int
	// Through is a log index that the store will reach soon. The search index should wait to catch up with it.
	Through raft.Index
	Filter  Filter

	// Namesakes lists further accounts that the author's name refers to. Their messages match as well as those of
	// Filter.Author.
	Namesakes []chat.UID
	Hidden    []chat.ConversationID // public rooms to exclude

	// Forgiving makes words also match their inflections and longer words that start with them.
	Forgiving bool
	// Aliases lists alternative words for parts of Words, in the format of Search.Aliases.
	Aliases string

	NotFrom []chat.UID            // authors to exclude
	NotIn   []chat.ConversationID // conversations to exclude

	// ExcludeForms makes -word exclude the word and its inflections, instead of every word that starts with it.
	ExcludeForms bool
	// Partial makes a search that runs out of time return its hits so far instead of failing.
	Partial bool
}

// Filter contains the filters of a Search, with the author's name resolved to an ID.
type Filter struct {
	Author        chat.UID
	Since, Until  int64
	With, Without MessageTraits
}

// allowsTraits reports whether a message matches the trait filters. Its attachments and activity must be loaded.
// HasLink is not checked here, because only the search index detects links.
func (f Filter) allowsTraits(m *chat.Message) bool {
	has := f.With & HasLink
	if m.WithoutPreview().Files != nil {
		has |= HasFile
	}
	if m.Placement != chat.InConversation || (m.Activity != nil && m.Activity.LastReply != 0) {
		has |= IsThread
	}
	return has&f.With == f.With && has&f.Without == 0
}

func (f Filter) matchesAuthorAndDate(m *chat.Message, namesakes []chat.UID) bool {
	byAuthor := f.Author == 0 || m.Author == f.Author || slices.Contains(namesakes, m.Author)
	inPeriod := (f.Since == 0 || m.Date >= f.Since) && (f.Until == 0 || m.Date < f.Until)
	return byAuthor && inPeriod
}

// exclusions holds the resolved IDs for Search.NotFrom and Search.NotIn.
type exclusions struct {
	authors       []chat.UID
	conversations []chat.ConversationID
}

// maxExcluded limits the number of names in each of Search.NotFrom and Search.NotIn.
const maxExcluded = 16

// resolve looks up the authors and conversations that a search excludes. It rejects a name that the user can't resolve,
// because a typo would otherwise silently exclude nothing.
func (x *exclusions) resolve(s *chat.State, reader chat.UID, q Search) (code chat.Code, why string) {
	if max(strings.Count(q.NotFrom, "\n"), strings.Count(q.NotIn, "\n")) >= maxExcluded {
		return BadSearch, "a search can exclude at most 16 people and 16 conversations"
	}
	for name := range strings.Lines(q.NotFrom) {
		authors := s.MatchingAuthors(reader, strings.TrimSuffix(name, "\n"))
		if len(authors) == 0 {
			return BadSearch, "the -from: filter matches no current or former account"
		}
		x.authors = append(x.authors, authors...)
	}
	for name := range strings.Lines(q.NotIn) {
		switch in, code := s.Find(reader, chat.ParseWhere(strings.TrimSuffix(name, "\n"))); code {
		case chat.OK:
			x.conversations = append(x.conversations, in.ID)
		case chat.NoSuchMessage: // the conversation has no messages yet
		default:
			return BadSearch, "the -in: filter matches no conversation that you can read"
		}
	}
	return chat.OK, ""
}

func (x *exclusions) excludesMessage(m *chat.Message) bool {
	return slices.Contains(x.authors, m.Author) || slices.Contains(x.conversations, m.Conversation)
}

// Matched is the response to Match.
type Matched struct {
	ID      uint64
	Entries []uint64 // the log indexes of the matches, newest first
	Indexed raft.Index
	Took    time.Duration // charged to the account's time quota
	Code    chat.Code     // BadSearch, NoSearch, or empty on success
	Why     string

	// If a Partial search stopped early, the entries below StoppedAt have not been searched. Otherwise it is 0.
	StoppedAt uint64
	Building  bool // some entries below Indexed are not indexed yet
}

func (Matched) isInput() {}

func (q Search) limit() int { return clampPage(q.Limit, 20, 100) }

// search validates a Search and sends the corresponding Match to the shell.
func (m *Machine) search(f fetch, c *Call, q Search, uid chat.UID, out *Output) {
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied), Found: &Found{Indexed: m.applied}}
	f.filter = Filter{Since: q.Since, Until: q.Until, With: q.With, Without: q.Without}
	if q.From != "" {
		authors := m.chat.MatchingAuthors(uid, q.From)
		if len(authors) == 0 {
			m.reply(c, Reply{Class: session.Rejected, Code: string(BadSearch),
				Why: "the from: filter matches no current or former account", Pos: r.Pos}, out)
			return
		}
		f.filter.Author = authors[0]
		f.namesakes = authors[1:]
	}
	if code, why := f.excluded.resolve(m.chat, uid, q); code != chat.OK {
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
	case q.In == "" && m.chat.ReadsOnlyOwnRooms(uid):
		match.Spans = m.chat.ReadableSpans(uid)
	case q.In == "":
		match.Account = uid
		match.Spans = m.chat.PrivateRooms(uid)
		match.Hidden = m.chat.Imports().HiddenFrom(uid)
	case code == chat.OK:
		match.Spans = []chat.Span{{Conversation: in.ID, First: in.First}}
	case code != chat.NoSuchMessage:
		// NoSuchMessage means that the conversation has no messages yet, which is not an error here.
		m.rejectQuery(c, code, out)
		return
	}
	if !m.canStartMatch(f.place) {
		m.refuseFor(c, Busy, busyAfter, out)
		return
	}
	m.storeNow()
	m.fetches.nextID++
	match.ID = m.fetches.nextID
	f.id = match.ID
	f.at = awaitingIndex
	f.call = new(*c)
	f.reply = &r
	m.reserve(&f)
	m.fetches.out = append(m.fetches.out, f)
	out.Matches = append(out.Matches, match)
}

// awaitingIndex marks a fetch that is waiting for the search index, when used as its storeRead.at. It is the highest
// possible log index, so the fetch doesn't keep any saved rows in the in-memory overlay.
const awaitingIndex = ^raft.Index(0)

func (m *Machine) canStartMatch(place int) bool {
	n := 0
	for i := range m.fetches.out {
		if f := &m.fetches.out[i]; f.at == awaitingIndex {
			if n++; n == m.cfg.Limits.Matches || f.place == place {
				return false
			}
		}
	}
	return true
}

// storeNow schedules all applied rows to be saved without the usual batching delay. Searches need this because the
// search index reads only the store.
func (m *Machine) storeNow() {
	m.seal(m.now, true)
	for i := range m.store.sealed {
		m.store.sealed[i].turn = m.now
	}
}

func (m *Machine) matched(in Matched, out *Output) {
	// Ignore the search result if its query is no longer waiting, because a snapshot has replaced the rows in the
	// meantime.
	if _, waits := m.readerOf(in.ID).(*fetch); !waits {
		return
	}
	f := m.fetches.remove(in.ID)
	m.shares.chargeRead(m, f.place, in.Took)
	switch {
	case f.call == nil: // the caller has disconnected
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

// hitsFetched responds with the hits that the account may currently read and whose current text has been indexed.
func (m *Machine) hitsFetched(f fetch, rows []row.Row, out *Output) {
	r := *f.reply
	found := *f.reply.Found
	uid, code := m.access(f.call)
	if code != chat.OK {
		// Restart the query, which is then rejected like any other unauthorised read.
		f.overtaken(m, 0)
		return
	}
	for _, stored := range slices.Backward(rows) {
		msg, err := chat.MessageOf(stored)
		if !f.filter.matchesAuthorAndDate(&msg, f.namesakes) || f.excluded.excludesMessage(&msg) {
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
	// Older clients don't know Building, but infer from Indexed that hits may be missing.
	if found.Building {
		found.Indexed = 0
	}
	m.reply(f.call, r, out)
}

func (f *Found) size() (n int) {
	for i := range f.Hits {
		n += messageSize(&f.Hits[i].Message)
	}
	return n
}
