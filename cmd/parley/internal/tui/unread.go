package tui

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/event"
)

// This file computes what is unread and implements the "next unread" key. Package attention makes the decisions, while
// this file fetches its inputs and caches the result.

// unreadState caches the unread counts and sidebar order derived from the conversation list, which keeps key presses
// cheap with thousands of conversations.
type unreadState struct {
	changed    bool            // the other fields need recomputing
	ordered    []*conversation // in sidebar order, including hidden conversations
	withUnread []*conversation // with unread messages or threads, most urgent first
	mentions   int
	threads    int // number of threads with unread replies

	// checks lists the conversations whose threads may contain unread mentions. lastChecked is its value when the
	// mention list was last fetched.
	checks, lastChecked []attention.MentionCheck
	// gaps holds the most urgent ranges of history that must be fetched to make the unread counts exact.
	gaps         []attention.Gap
	factRequests throttle
}

// maxGapsPerFetch limits how many ranges of history are fetched at once to count unread messages. It bounds the load on
// the servers when the UI starts with many unread conversations.
const maxGapsPerFetch = 8

func (m *model) recountUnread() {
	l := &m.list
	if !l.changed {
		return
	}
	l.unreadState = unreadState{lastChecked: l.lastChecked, factRequests: l.factRequests}
	sections := make([][]*conversation, len(l.facts.Preferences.Sections()))
	for _, c := range l.all {
		c.indicator = l.facts.BadgeOf(&c.Summary, l.rules.Level(c.ID), m.marks.Replies())
		c.addedBadgeCleared = c.addedBadgeCleared && c.Added
		c.indicator.Added = c.indicator.Added && !c.addedBadgeCleared
		m.countNotices(c)
		l.mentions += c.indicator.Mentions
		l.threads += c.indicator.Threads
		c.section = l.facts.Preferences.SectionOf(&c.Summary)
		sections[c.section] = append(sections[c.section], c)
		if c.indicator.IsUnread() || len(c.indicator.UnreadThreads) > 0 {
			l.withUnread = append(l.withUnread, c)
		}
		if check, needed := l.facts.MentionCheckFor(&c.Summary); needed {
			l.checks = append(l.checks, check)
		}
	}
	for i, s := range l.facts.Preferences.Sections() {
		if s.ID == chat.DirectSection {
			slices.SortStableFunc(sections[i], newestFirst)
		}
	}
	l.ordered = slices.Concat(sections...)
	slices.SortStableFunc(l.withUnread, func(a, b *conversation) int {
		return cmp.Or(m.urgency(b)-m.urgency(a), newestFirst(a, b))
	})
	for _, c := range l.withUnread {
		if len(l.gaps) < maxGapsPerFetch {
			l.gaps = append(l.gaps, l.facts.GapsIn(&c.Summary, l.rules.Level(c.ID))...)
		}
	}
	l.gaps = l.gaps[:min(len(l.gaps), maxGapsPerFetch)] // one conversation may have many threads
}

func newestFirst(a, b *conversation) int { return cmp.Compare(b.LastIndex, a.LastIndex) }

// These are the urgency levels of a conversation.
const (
	urgencyNone     = iota
	urgencyUnread   // unread, but doesn't notify
	urgencyPersonal // such as a mention or a DM
)

func (m *model) urgency(c *conversation) int {
	switch {
	case !c.indicator.IsUnread():
		return urgencyNone
	case c.indicator.Personal:
		return urgencyPersonal
	}
	return urgencyUnread
}

// unreadDetails holds the mentions and history pages that were fetched to make the unread counts exact.
type unreadDetails struct {
	mentions attention.Mentions
	pages    [][]event.Event // one page of history per requested range
}

// refreshFacts fetches the mentions and unread messages that are needed to correct the servers' unread counts. The
// first frame doesn't wait for them.
func (m *model) refreshFacts() {
	l := &m.list
	checks := l.checks
	gaps := l.gaps
	if len(checks) == 0 {
		l.lastChecked = nil
	}
	if slices.Equal(checks, l.lastChecked) {
		checks = nil
	}
	if len(checks)+len(gaps) == 0 || !l.factRequests.begin() {
		return
	}
	l.lastChecked = l.checks
	queryAsync(m, func() (unreadDetails, error) { return m.backend.facts(checks, gaps) }, func(f unreadDetails, err error) {
		l.factRequests.running = false
		l.changed = true
		if err != nil {
			l.lastChecked = nil
			l.factRequests.startedThisTick = requestsPerTick
			return
		}
		if len(checks) > 0 {
			l.facts.SetMentions(f.mentions)
		}
		for i, g := range gaps {
			l.facts.Fill(g, f.pages[i])
		}
	})
}

// forgetFacts discards the cached details of a conversation whose events may have been missed, or of all conversations
// if id is 0.
func (l *conversationList) forgetFacts(id chat.ConversationID) {
	l.facts.Invalidate(id)
	l.lastChecked = nil
	l.changed = true
}

// unreadTarget is a destination for the "next unread" key.
type unreadTarget struct {
	in   *conversation
	lead attention.UnreadThread // the thread to open; zero for the conversation itself
	rank int
}

// These ranks extend the urgency levels for unread threads.
const (
	threadRank  = urgencyNone
	mentionRank = urgencyPersonal + 1
)

// nextUnreadTarget prefers mentions in threads, then anything else that notifies, then other rooms, and finally their
// threads. A conversation that the user left partly read ranks last, so that the key doesn't keep returning to it.
func (m *model) nextUnreadTarget() (best unreadTarget, found bool) {
	offer := func(s unreadTarget) {
		if !found || s.rank > best.rank {
			best = s
			found = true
		}
	}
	for _, c := range m.list.withUnread {
		if c.indicator.Here && c != m.main.in {
			offer(unreadTarget{in: c, rank: m.rankOf(c)})
		}
		for _, lead := range c.indicator.UnreadThreads {
			if !m.isThreadOpenAt(c, lead) {
				offer(unreadTarget{c, lead, rankOfLead(c, lead)})
			}
		}
	}
	return best, found
}

func (m *model) rankOf(c *conversation) int {
	if i := slices.IndexFunc(m.recentPanes, func(p *pane) bool { return p.in == c && p.leftPartlyRead }); i >= 0 {
		return i - maxRecentPanes
	}
	return m.urgency(c)
}

func rankOfLead(c *conversation, lead attention.UnreadThread) int {
	switch {
	case lead.Mentioned && c.indicator.Muted:
		return urgencyUnread
	case lead.Mentioned:
		return mentionRank
	case !chat.IsRoom(c.Name) && !c.indicator.Muted:
		return urgencyPersonal
	}
	return threadRank
}

// isThreadOpenAt reports whether the given unread thread is already open, at the message that the "next unread" key
// would jump to.
func (m *model) isThreadOpenAt(c *conversation, lead attention.UnreadThread) bool {
	t := m.thread
	return t != nil && t.place == place{c, lead.Root} && (lead.Seq == 0 || t.newDividerAfter == lead.Seq-1)
}

func (m *model) openNextUnread() {
	m.recountUnread()
	s, found := m.nextUnreadTarget()
	if !found {
		m.flash("No other unread messages.")
		return
	}
	if s.in != m.main.in {
		m.open(s.in)
	}
	if s.lead.Root != 0 {
		m.openThread(s.lead.Root, nil)
	}
	if s.lead.Seq != 0 {
		m.thread.enter(s.lead.Seq-1, true)
	}
}

// threadIndicator returns a notice of unread replies in the open conversation, whose root may be far off screen, or "".
func (m *model) threadIndicator(p *pane) string {
	i := slices.IndexFunc(p.in.indicator.UnreadThreads, func(lead attention.UnreadThread) bool { return !m.isThreadOpenAt(p.in, lead) })
	if p.root != 0 || i < 0 || m.dialog() != nil {
		return ""
	}
	key := " "
	if s, _ := m.nextUnreadTarget(); s.in == p.in {
		key = faint(" " + m.keys.keyName("next-unread") + " ")
	}
	switch {
	case p.in.indicator.UnreadThreads[i].Mentioned:
		return urgent("mention in a thread") + key
	case !chat.IsRoom(p.in.Name) && !p.in.indicator.Muted:
		return accent("new replies") + key
	}
	return ""
}

// unreadLabel returns the list label for a thread root with unread replies or for an unseen mention, or "".
func (m *model) unreadLabel(e *event.Event) string {
	c := m.list.byID(e.Conversation)
	switch a := e.Activity; {
	case a != nil && a.Unread > 0:
		return urgent(fmt.Sprintf("%d new", a.Unread))
	case e.IsMention() && c != nil && m.list.facts.IsNewMention(&c.Summary, e, m.marks.Replies()):
		return urgent("new")
	}
	return ""
}
