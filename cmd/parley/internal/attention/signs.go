package attention

import (
	"cmp"
	"slices"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// The rule: whatever waits has a sign, and each sign leads to something that the person has not seen.

// Sign says what waits in one conversation. Each message counts once, though a reply may be a mention too, and stand in
// the conversation.
type Sign struct {
	Unread   int  // the number beside its name. A room leaves its replies to the list of threads
	Mentions int  // also if it is muted
	Threads  int  // followed ones with news
	Added    bool // somebody has added the account to this room, and it has not looked yet

	Muted        bool
	Personal     bool // something that waits is of a kind that notifies
	Starred      bool
	HiddenIfRead bool // the list leaves it out, unless something waits, or it is open or has a draft

	Here  bool   // the conversation itself shows something that waits
	Leads []Lead // into its threads: mentions first, and each kind with the oldest first
}

// Lead is a way into a thread in which something waits.
type Lead struct {
	Root uint64
	// a mention in a thread that the account does not follow; 0: the thread's own mark says where to go on
	Seq       uint64
	Mentioned bool
}

// Waits reports whether the conversation stands out in a list.
func (s Sign) Waits() bool { return s.Unread+s.Mentions > 0 || s.Added }

// countsAll reports whether every message counts as unread at a level. At the others only mentions do.
func countsAll(level chat.NotifyLevel) bool {
	return level == chat.NotifyDefault || level == chat.NotifyEverything
}

// SignOf decides what waits in a conversation, for which the account has chosen a level.
func (f *Facts) SignOf(c *chat.Summary, level chat.NotifyLevel, seen Replies) Sign {
	if !c.Member {
		return Sign{}
	}
	isRoom := chat.IsRoom(c.Name)
	s := Sign{Muted: level == chat.NotifyNothing, Starred: f.Choices.Starred(c.ID)}
	s.HiddenIfRead = f.Choices.OnlyUnread || f.Choices.Closed(c)
	s.Added = c.Added && !s.Muted && !c.Archived && !f.Choices.opened(c)

	outside, inThreads := f.newMentions(c, seen)
	s.Mentions = outside + len(inThreads)
	for _, m := range inThreads {
		if !f.follows(Place{c.ID, m.root}) {
			s.Leads = append(s.Leads, Lead{m.root, m.seq, true})
		}
	}
	messages := 0
	if countsAll(level) {
		messages, _ = f.count(c, 0, conversationMark(c))
	}
	replies := 0 // that messages does not count
	for _, t := range f.threads[c.ID] {
		n, inBoth := f.count(c, t.root, t.mark())
		if n == 0 {
			continue
		}
		s.Threads++
		replies += n
		if countsAll(level) {
			replies -= inBoth
		}
		mentioned := slices.ContainsFunc(inThreads, func(m message) bool { return m.root == t.root })
		s.Leads = append(s.Leads, Lead{Root: t.root, Mentioned: mentioned})
	}
	slices.SortStableFunc(s.Leads, func(a, b Lead) int { return cmp.Compare(a.rank(), b.rank()) })

	s.Unread = messages
	if !isRoom && !s.Muted {
		s.Unread += replies
	}
	s.Here = messages+outside > 0 || s.Added
	everyMessageNotifies := level.Notifies(chat.Reasons{InRoom: isRoom})
	s.Personal = !s.Muted && (s.Mentions+s.Threads > 0 || (everyMessageNotifies && messages > 0))
	return s
}

func (l Lead) rank() int {
	if l.Mentioned {
		return 0
	}
	return 1
}

// newMentions counts the mentions that the conversation shows, and lists those that wait in its threads. The servers'
// count ignores the marks of threads.
func (f *Facts) newMentions(c *chat.Summary, seen Replies) (outside int, inThreads []message) {
	outside = int(c.Mentions)
	if _, needed := f.MentionCheckFor(c); !needed { // nobody has asked for them lately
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

func (f *Facts) isNewInThread(c *chat.Summary, m message, seen Replies) bool {
	if a := f.Thread(Place{c.ID, m.root}); a != nil {
		return a.Unread > 0 && m.seq > a.Read
	}
	return m.seq > c.Read && !f.follows(Place{c.ID, m.root}) && !seen[event.MessageID{Conversation: c.ID, Seq: m.seq}]
}

// IsNewMention reports whether the person has yet to see a message of the list of mentions.
func (f *Facts) IsNewMention(c *chat.Summary, e *event.Event, seen Replies) bool {
	if e.Placement != chat.InThread {
		return c.Member && e.Seq > c.Read
	}
	return c.Member && f.isNewInThread(c, messageOf(e), seen)
}

// HiddenMention finds the first mention that neither the conversation nor a followed thread leads to, and that was not
// shown. Only the conversation's mark keeps it unread, so that must stop before it.
func (f *Facts) HiddenMention(c *chat.Summary, seen Replies) (_ Lead, found bool) {
	_, inThreads := f.newMentions(c, seen)
	for _, m := range inThreads {
		if !f.follows(Place{c.ID, m.root}) {
			return Lead{m.root, m.seq, true}, true
		}
	}
	return Lead{}, false
}

// count says how many messages wait behind a mark, and how many of those both a thread and its conversation show.
func (f *Facts) count(c *chat.Summary, root uint64, at mark) (n, inBoth int) {
	s := f.streams[Place{c.ID, root}]
	if s == nil || !at.isExact(root) {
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
