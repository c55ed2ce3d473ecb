package attention

import (
	"cmp"
	"maps"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

// UnreadState holds the data that is needed, in addition to a conversation's summary, to compute its unread indicator (Badge).
// With the zero value, the servers' counts are used as they are, although they include deleted messages.
type UnreadState struct {
	Preferences Preferences

	// threads holds each conversation's followed threads, sorted by the sequence number of their root message. It
	// includes at least the threads with unread replies.
	threads map[chat.ConversationID][]followedThread
	// mentions holds the mentions that appear only in threads, sorted by sequence number.
	mentions map[chat.ConversationID][]unreadMessage
	// followed records whether the account follows each thread whose root message was passed to SetMentions.
	followed map[Place]bool
	unread   map[Place]*unreadMessages
}

type followedThread struct {
	root uint64
	*chat.Activity
}

// unreadMessage holds the fields of another user's message that affect unread counts.
type unreadMessage struct {
	seq, root       uint64
	hasText, inBoth bool
}

func messageOf(e *event.Event) unreadMessage {
	return unreadMessage{e.Seq, e.Root(), !e.Unsent(), e.Placement == chat.InBoth}
}

// unreadMessages holds the known unread messages of a conversation or thread.
type unreadMessages struct {
	known map[uint64]unreadMessage
	// fetched is true if the messages with sequence numbers above after were read from history. The feed supplies newer
	// ones.
	fetched bool
	after   uint64
}

// readMark is a read position together with the servers' count of unread messages after it.
type readMark struct{ read, unread uint64 }

func (t followedThread) readMark() readMark { return readMark{t.Read, t.Unread} }

func conversationMark(c *chat.Summary) readMark {
	return readMark{max(c.Read, max(c.First, 1)-1), c.Unread - min(c.Unread, c.UnreadReplies)}
}

// maxExactUnread is the largest number of unread messages that are inspected individually to correct the servers'
// count.
const maxExactUnread = 50

// canCountExactly reports whether there are unread messages and few enough to inspect individually. In a thread (root
// != 0), the servers stop counting at chat.MaxRememberedSeqs.
func (m readMark) canCountExactly(root uint64) bool {
	return m.unread > 0 && m.unread <= maxExactUnread && (root == 0 || m.unread < chat.MaxRememberedSeqs)
}

// SetThreads replaces the known followed threads, given their roots. Threads without unread replies may be omitted.
func (f *UnreadState) SetThreads(roots []event.Event) {
	f.threads = map[chat.ConversationID][]followedThread{}
	for _, e := range roots {
		if e.Activity != nil {
			f.threads[e.Conversation] = append(f.threads[e.Conversation], followedThread{e.Seq, e.Activity})
		}
	}
	for _, list := range f.threads {
		slices.SortFunc(list, func(a, b followedThread) int { return cmp.Compare(a.root, b.root) })
	}
}

// Thread returns the activity of a thread, or nil if SetThreads did not include it.
func (f *UnreadState) Thread(at Place) *chat.Activity {
	list := f.threads[at.Conversation]
	if i, found := slices.BinarySearchFunc(list, at.Root, func(t followedThread, root uint64) int {
		return cmp.Compare(t.root, root)
	}); found {
		return list[i].Activity
	}
	return nil
}

// follows reports whether the account follows a thread that contains an unread mention.
func (f *UnreadState) follows(at Place) bool { return f.followed[at] || f.Thread(at) != nil }

// SetFollowing applies a pushed change in whether the account follows a thread.
func (f *UnreadState) SetFollowing(at Place, following bool) {
	if _, matters := f.followed[at]; matters {
		f.followed[at] = following
	}
}

// Mentions is the newest part of the account's list of mentions.
type Mentions struct {
	List []event.Event
	// Roots holds the root messages of the threads in which a listed mention may already have been read.
	// MentionCheck.NeedsRootOf selects them.
	Roots []event.Event
}

// SetMentions replaces the known mentions.
func (f *UnreadState) SetMentions(m Mentions) {
	f.followed = map[Place]bool{}
	for _, e := range m.Roots {
		f.followed[Place{e.Conversation, e.Seq}] = e.Activity != nil && e.Activity.Following
	}
	f.mentions = map[chat.ConversationID][]unreadMessage{}
	for _, e := range slices.Backward(m.List) {
		if e.Placement == chat.InThread && !e.Unsent() {
			f.mentions[e.Conversation] = append(f.mentions[e.Conversation], messageOf(&e))
		}
	}
}

// MentionCheck identifies a conversation whose threads may contain an unread mention. Only the account's mention list
// can confirm this, so the list must be fetched again whenever a MentionCheck changes.
type MentionCheck struct {
	Conversation chat.ConversationID
	// Read and Mentions are copied from the conversation's summary if a mention that the servers count may be a reply.
	// Otherwise they are zero.
	Read, Mentions uint64
	// LastReply is the latest reply in any followed thread that has unread replies.
	LastReply uint64
}

// MayCountReplies reports whether the servers' count of unread mentions in a conversation may include replies in
// threads.
func MayCountReplies(c *chat.Summary) bool { return c.Mentions > 0 && c.UnreadReplies > 0 }

// MentionCheckFor returns the MentionCheck for a conversation, and whether the mention list is needed for it.
func (f *UnreadState) MentionCheckFor(c *chat.Summary) (_ MentionCheck, needed bool) {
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

// NeedsRootOf reports whether e is a mention that the servers count but that may have been read in its thread. The
// thread's root is then needed to distinguish a fully read thread from one that the account does not follow.
func (check MentionCheck) NeedsRootOf(e *event.Event) bool {
	return e.Conversation == check.Conversation && e.Placement == chat.InThread && check.Mentions > 0 && e.Seq > check.Read
}

// IsSettledBy reports whether list, the newest part of the account's mention list, already includes every unread
// mention that the servers count in the conversation.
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
	return n >= check.Mentions && check.Mentions < chat.MaxRememberedSeqs
}

// Gap is a range of history that must be fetched to compute a Badge: the messages of a conversation or thread with
// sequence numbers above After.
type Gap struct {
	Place
	After uint64
}

// GapsIn returns the gaps that must be passed to Fill before a conversation's unread counts are exact.
func (f *UnreadState) GapsIn(c *chat.Summary, level chat.NotifyLevel) (gaps []Gap) {
	add := func(root uint64, m readMark) {
		at := Place{c.ID, root}
		s := f.unread[at]
		isKnown := s != nil && s.fetched && s.after <= m.read
		if c.Member && m.canCountExactly(root) && !isKnown {
			gaps = append(gaps, Gap{at, m.read})
		}
	}
	if countsEveryMessage(level) {
		add(0, conversationMark(c))
	}
	for _, t := range f.threads[c.ID] {
		add(t.root, t.readMark())
	}
	return gaps
}

func (f *UnreadState) findOrAddUnread(at Place) *unreadMessages {
	if f.unread == nil {
		f.unread = map[Place]*unreadMessages{}
	}
	if f.unread[at] == nil {
		f.unread[at] = &unreadMessages{known: map[uint64]unreadMessage{}}
	}
	return f.unread[at]
}

func (s *unreadMessages) add(e *event.Event) {
	m := messageOf(e)
	// The message is already known to be deleted, so this event carries an outdated copy of it.
	if old, found := s.known[e.Seq]; found && !old.hasText {
		m.hasText = false
	}
	s.known[e.Seq] = m
}

// Fill records the messages that were fetched for a gap.
func (f *UnreadState) Fill(g Gap, page []event.Event) {
	s := f.findOrAddUnread(g.Place)
	s.fetched = true
	s.after = g.After
	maps.DeleteFunc(s.known, func(seq uint64, _ unreadMessage) bool { return seq <= g.After })
	for _, e := range page {
		// In a thread, keep every message from other users, because the servers' unread count may be too low there.
		if !e.Own() && (g.Root != 0 || mayBeOvercounted(&e)) {
			s.add(&e)
		}
	}
}

// mayBeOvercounted reports whether the servers may overcount a message, because it is deleted or appears in both a
// thread and its conversation.
func mayBeOvercounted(e *event.Event) bool { return e.Unsent() || e.Placement == chat.InBoth }

// ApplyEvent updates the known unread messages with an event from the feed.
func (f *UnreadState) ApplyEvent(e *event.Event) {
	if !e.HasText() || e.Own() || !mayBeOvercounted(e) {
		return
	}
	if e.Placement != chat.InThread {
		f.findOrAddUnread(Place{Conversation: e.Conversation}).add(e)
	}
	if e.Root() != 0 {
		f.findOrAddUnread(Place{e.Conversation, e.Root()}).add(e)
	}
}

// Invalidate marks a conversation's unread messages as needing to be fetched again, because events may have been missed. An
// id of 0 means all conversations.
func (f *UnreadState) Invalidate(id chat.ConversationID) {
	for at, s := range f.unread {
		if id == 0 || at.Conversation == id {
			s.fetched = false
		}
	}
}
