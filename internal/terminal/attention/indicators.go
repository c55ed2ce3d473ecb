package attention

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

// Everything unread must have an indicator (Badge), and every indicator must lead to something that the user has not
// seen.

// Badge is the unread indicator of one conversation. Each message is counted once, even a reply that is also a mention
// and also appears in the conversation.
type Badge struct {
	// Unread is the count shown next to the conversation's name. For a room it excludes replies, which the thread list
	// shows.
	Unread   int
	Mentions int  // counted even if the conversation is muted
	Threads  int  // followed threads with unread replies
	Added    bool // the user was added to this room and has not opened it

	Muted bool
	// Personal is true if something unread is of a kind that notifies the user, such as a mention.
	Personal bool
	Starred  bool
	// HiddenIfRead is true if the sidebar hides the conversation unless it is unread, is open or has a draft.
	HiddenIfRead bool

	// Here is true if something is unread in the conversation itself, as opposed to its threads.
	Here bool
	// UnreadThreads points to the threads with unread messages: those with mentions first, and oldest first within each kind.
	UnreadThreads []UnreadThread
}

// UnreadThread points to a thread that has unread messages.
type UnreadThread struct {
	Root uint64
	// Seq is the mention to open in a thread that the account does not follow. If it is 0, the thread's read mark
	// determines where to resume.
	Seq       uint64
	Mentioned bool
}

// IsUnread reports whether the conversation should be highlighted as unread.
func (s Badge) IsUnread() bool { return s.Unread+s.Mentions > 0 || s.Added }

// AddNotice counts an unseen notice about a failed click or command, which is as urgent as a direct message.
func (s *Badge) AddNotice() {
	s.Unread++
	s.Personal = true
	s.Here = true
}

// countsEveryMessage reports whether every message counts as unread at a notification level. At other levels, only
// mentions count.
func countsEveryMessage(level chat.NotifyLevel) bool {
	return level == chat.NotifyDefault || level == chat.NotifyEverything
}

// BadgeOf computes a conversation's unread indicator, given the account's notification level for it.
func (f *UnreadState) BadgeOf(c *chat.Summary, level chat.NotifyLevel, seen Replies) Badge {
	if !c.Member {
		return Badge{}
	}
	isRoom := chat.IsRoom(c.Name)
	s := Badge{Muted: level == chat.NotifyNothing, Starred: f.Preferences.Starred(c.ID)}
	s.HiddenIfRead = f.Preferences.OnlyUnread || f.Preferences.Closed(c)
	s.Added = c.Added && !s.Muted && !c.Archived && !f.Preferences.wasOpened(c)

	outside, inThreads := f.newMentions(c, seen)
	s.Mentions = outside + len(inThreads)
	for _, m := range inThreads {
		if !f.follows(Place{c.ID, m.root}) {
			s.UnreadThreads = append(s.UnreadThreads, UnreadThread{m.root, m.seq, true})
		}
	}
	messages := 0
	countsAll := countsEveryMessage(level) || f.Preferences.isMarkedUnread(c)
	if countsAll {
		messages, _ = f.countUnread(c, 0, conversationMark(c))
	}
	replies := 0 // unread replies not already included in messages
	for _, t := range f.threads[c.ID] {
		n, inBoth := f.countUnread(c, t.root, t.readMark())
		if n == 0 {
			continue
		}
		s.Threads++
		replies += n
		if countsAll {
			replies -= inBoth
		}
		mentioned := slices.ContainsFunc(inThreads, func(m unreadMessage) bool { return m.root == t.root })
		s.UnreadThreads = append(s.UnreadThreads, UnreadThread{Root: t.root, Mentioned: mentioned})
	}
	slices.SortStableFunc(s.UnreadThreads, func(a, b UnreadThread) int { return cmp.Compare(a.rank(), b.rank()) })

	s.Unread = messages
	if !isRoom && !s.Muted {
		s.Unread += replies
	}
	s.Here = messages+outside > 0 || s.Added
	everyMessageNotifies := level.Notifies(chat.Reasons{InRoom: isRoom})
	s.Personal = !s.Muted && (s.Mentions+s.Threads > 0 || (everyMessageNotifies && messages > 0))
	return s
}

func (l UnreadThread) rank() int {
	if l.Mentioned {
		return 0
	}
	return 1
}

// newMentions returns the number of unread mentions in the conversation itself, and the unread mentions in its threads.
// It corrects the servers' count, which ignores the read marks of threads.
func (f *UnreadState) newMentions(c *chat.Summary, seen Replies) (outside int, inThreads []unreadMessage) {
	outside = int(c.Mentions)
	// The mention list is not refreshed for this conversation, so the cached mentions may be stale.
	if _, needed := f.MentionCheckFor(c); !needed {
		return outside, nil
	}
	for _, m := range f.mentions[c.ID] {
		if m.seq > c.Read {
			outside--
		}
		if f.isNewInThread(c, m, seen) {
			inThreads = append(inThreads, m)
		}
	}
	return max(outside, 0), inThreads
}

func (f *UnreadState) isNewInThread(c *chat.Summary, m unreadMessage, seen Replies) bool {
	if a := f.Thread(Place{c.ID, m.root}); a != nil {
		return a.Unread > 0 && m.seq > a.Read
	}
	return m.seq > c.Read && !f.follows(Place{c.ID, m.root}) && !seen[event.MessageID{Conversation: c.ID, Seq: m.seq}]
}

// IsNewMention reports whether e, a message from the mention list, is unread.
func (f *UnreadState) IsNewMention(c *chat.Summary, e *event.Event, seen Replies) bool {
	if e.Placement != chat.InThread {
		return c.Member && e.Seq > c.Read
	}
	return c.Member && f.isNewInThread(c, messageOf(e), seen)
}

// HiddenMention returns the first mention that has not been shown and appears only in a thread that the account does
// not follow. Only the conversation's read mark keeps such a mention unread, so the mark must stop before it.
func (f *UnreadState) HiddenMention(c *chat.Summary, seen Replies) (_ UnreadThread, found bool) {
	_, inThreads := f.newMentions(c, seen)
	for _, m := range inThreads {
		if !f.follows(Place{c.ID, m.root}) {
			return UnreadThread{m.root, m.seq, true}, true
		}
	}
	return UnreadThread{}, false
}

// countUnread returns the number of unread messages after a read mark, and how many of them appear in both a thread and
// its conversation.
func (f *UnreadState) countUnread(c *chat.Summary, root uint64, at readMark) (n, inBoth int) {
	s := f.unread[Place{c.ID, root}]
	if s == nil || !at.canCountExactly(root) {
		return int(at.unread), 0
	}
	known := 0
	for _, m := range s.known {
		if m.seq <= at.read {
			continue
		}
		known++
		if !m.hasText || (m.inBoth && m.seq <= c.Read) {
			continue
		}
		n++
		if m.inBoth {
			inBoth++
		}
	}
	return max(int(at.unread)-known, 0) + n, inBoth
}
