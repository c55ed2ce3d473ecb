package attention

import (
	"cmp"
	"maps"
	"slices"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// Facts are what a sign depends on, beside the summary of its conversation. The zero value knows nothing, and then the
// servers' counts stand. Those include messages that have lost their text.
type Facts struct {
	Choices Choices

	threads  map[chat.ConversationID][]thread  // followed, and at least the unread ones, by root
	mentions map[chat.ConversationID][]message // that only threads show, by number
	followed map[Place]bool                    // for the threads of Mentions.Roots
	streams  map[Place]*stream
}

type thread struct {
	root uint64
	*chat.Activity
}

// message is one of somebody else.
type message struct {
	seq, root       uint64
	hasText, inBoth bool
}

func messageOf(e *event.Event) message {
	return message{e.Seq, e.Root(), !e.Unsent(), e.Placement == chat.InBoth}
}

// stream has the unread messages of a place, as far as they are known.
type stream struct {
	known   map[uint64]message
	fetched bool // those behind after were read from the history, and the feed tells the rest
	after   uint64
}

// mark is a read mark with the servers' count.
type mark struct{ read, unread uint64 }

func (t thread) mark() mark { return mark{t.Read, t.Unread} }

func conversationMark(c *chat.Summary) mark {
	return mark{max(c.Read, max(c.First, 1)-1), c.Unread - min(c.Unread, c.UnreadReplies)}
}

// exactUpTo is how many unread messages of a conversation are looked at one by one.
const exactUpTo = 50

// isExact reports whether messages are unread, and few enough to look at each. In a thread, servers count only so many.
func (m mark) isExact(root uint64) bool {
	return m.unread > 0 && m.unread <= exactUpTo && (root == 0 || m.unread < chat.KeptNumbers)
}

// SetThreads takes the roots of followed threads. Those without unread replies may be omitted.
func (f *Facts) SetThreads(roots []event.Event) {
	f.threads = map[chat.ConversationID][]thread{}
	for _, e := range roots {
		if e.Activity != nil {
			f.threads[e.Conversation] = append(f.threads[e.Conversation], thread{e.Seq, e.Activity})
		}
	}
	for _, list := range f.threads {
		slices.SortFunc(list, func(a, b thread) int { return cmp.Compare(a.root, b.root) })
	}
}

// Thread gives the activity of a thread, or nil if SetThreads did not include it.
func (f *Facts) Thread(at Place) *chat.Activity {
	list := f.threads[at.Conversation]
	if i, found := slices.BinarySearchFunc(list, at.Root, func(t thread, root uint64) int {
		return cmp.Compare(t.root, root)
	}); found {
		return list[i].Activity
	}
	return nil
}

// follows reports whether the account follows a thread that contains an unread mention.
func (f *Facts) follows(at Place) bool { return f.followed[at] || f.Thread(at) != nil }

// SetFollowing takes a pushed change to a thread.
func (f *Facts) SetFollowing(at Place, following bool) {
	if _, matters := f.followed[at]; matters {
		f.followed[at] = following
	}
}

// Mentions is the newest part of the account's list of mentions.
type Mentions struct {
	List  []event.Event
	Roots []event.Event // see MentionCheck.NeedsRootOf
}

// SetMentions replaces the known mentions.
func (f *Facts) SetMentions(m Mentions) {
	f.followed = map[Place]bool{}
	for _, e := range m.Roots {
		f.followed[Place{e.Conversation, e.Seq}] = e.Activity != nil && e.Activity.Following
	}
	f.mentions = map[chat.ConversationID][]message{}
	for _, e := range slices.Backward(m.List) {
		if e.Placement == chat.InThread && !e.Unsent() {
			f.mentions[e.Conversation] = append(f.mentions[e.Conversation], messageOf(&e))
		}
	}
}

// MentionCheck names a conversation in whose threads a mention may wait. Only the list of mentions can tell. That must
// be read again when a MentionCheck changes.
type MentionCheck struct {
	Conversation   chat.ConversationID
	Read, Mentions uint64 // as in its summary, if one of the mentions that the servers count may be a reply
	LastReply      uint64 // in a followed thread with news
}

// MayCountReplies reports whether a mention that the servers count may be a reply.
func MayCountReplies(c *chat.Summary) bool { return c.Mentions > 0 && c.UnreadReplies > 0 }

// MentionCheckFor says whether the list of mentions is needed for a conversation.
func (f *Facts) MentionCheckFor(c *chat.Summary) (_ MentionCheck, needed bool) {
	check := MentionCheck{Conversation: c.ID}
	if MayCountReplies(c) {
		check.Read = c.Read
		check.Mentions = c.Mentions
	}
	for _, t := range f.threads[c.ID] {
		if t.Unread > 0 {
			check.LastReply = max(check.LastReply, t.LastReply)
		}
	}
	return check, c.Member && check.Mentions+check.LastReply > 0
}

// NeedsRootOf reports whether the servers count a mention that may have been read in its thread. Only the root tells a
// thread that is fully read from a thread that the account does not follow.
func (check MentionCheck) NeedsRootOf(e *event.Event) bool {
	return e.Conversation == check.Conversation && e.Placement == chat.InThread && check.Mentions > 0 && e.Seq > check.Read
}

// IsSettledBy reports whether the beginning of the list of mentions has all that the servers count.
func (check MentionCheck) IsSettledBy(list []event.Event) bool {
	n := uint64(0)
	for _, e := range list {
		if e.Conversation != check.Conversation {
			continue
		}
		if e.Seq <= check.Read {
			return true
		}
		n++
	}
	return n >= check.Mentions && check.Mentions < chat.KeptNumbers
}

// Gap is a part of a history that a sign depends on: the messages of a place behind a number.
type Gap struct {
	Place
	After uint64
}

// GapsIn lists what Fill must be given for the counts of a conversation to be exact.
func (f *Facts) GapsIn(c *chat.Summary, level chat.NotifyLevel) (gaps []Gap) {
	add := func(root uint64, m mark) {
		at := Place{c.ID, root}
		s := f.streams[at]
		isKnown := s != nil && s.fetched && s.after <= m.read
		if c.Member && m.isExact(root) && !isKnown {
			gaps = append(gaps, Gap{at, m.read})
		}
	}
	if countsAll(level) {
		add(0, conversationMark(c))
	}
	for _, t := range f.threads[c.ID] {
		add(t.root, t.mark())
	}
	return gaps
}

func (f *Facts) stream(at Place) *stream {
	if f.streams == nil {
		f.streams = map[Place]*stream{}
	}
	if f.streams[at] == nil {
		f.streams[at] = &stream{known: map[uint64]message{}}
	}
	return f.streams[at]
}

func (s *stream) note(e *event.Event) {
	m := messageOf(e)
	if old, found := s.known[e.Seq]; found && !old.hasText { // e is an older copy
		m.hasText = false
	}
	s.known[e.Seq] = m
}

// Fill takes the messages of a gap.
func (f *Facts) Fill(g Gap, page []event.Event) {
	s := f.stream(g.Place)
	s.fetched = true
	s.after = g.After
	maps.DeleteFunc(s.known, func(seq uint64, _ message) bool { return seq <= g.After })
	for _, e := range page {
		if !e.Own() && (g.Root != 0 || countsOtherwise(&e)) { // in a thread, servers may count too few
			s.note(&e)
		}
	}
}

// countsOtherwise reports whether a message may count less often than the servers count it.
func countsOtherwise(e *event.Event) bool { return e.Unsent() || e.Placement == chat.InBoth }

// Follow takes an event of the feed.
func (f *Facts) Follow(e *event.Event) {
	if !e.HasText() || e.Own() || !countsOtherwise(e) {
		return
	}
	if e.Placement != chat.InThread {
		f.stream(Place{Conversation: e.Conversation}).note(e)
	}
	if e.Root() != 0 {
		f.stream(Place{e.Conversation, e.Root()}).note(e)
	}
}

// Forget is for a conversation whose events may have been missed, or with id 0 for all.
func (f *Facts) Forget(id chat.ConversationID) {
	for at, s := range f.streams {
		if id == 0 || at.Conversation == id {
			s.fetched = false
		}
	}
}
