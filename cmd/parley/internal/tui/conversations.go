package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// conversation is the UI's state for one conversation. Its pointer stays the same across a rename, and when the first
// message gives it an ID.
type conversation struct {
	chat.Summary
	label string // sanitised display name
	// nameReusedSince is the deletion time of an earlier account with the same name as this DM's partner, or 0 if there
	// is none.
	nameReusedSince int64
	// reusedNameConfirmed is set once the user has confirmed that they want to message the new account with that name.
	reusedNameConfirmed bool
	// savedRecipient is the ID of the partner or room, as saved by the previous run. It is used until the conversation
	// list has loaded, and is then reset to 0.
	savedRecipient chat.UID

	// indicator describes what is unread in the conversation, for its sidebar badge. It is set by recountUnread.
	indicator attention.Badge
	// section is the index of the sidebar section that lists the conversation. It is set by recountUnread.
	section int
	// addedBadgeCleared is set once the user has opened a room that they were added to.
	addedBadgeCleared bool
	accessErr         error // why the account can no longer read it, or nil
}

// unreadCount counts the messages after the read marker, whether or not they need attention. It excludes replies that
// appear only in threads.
func (c *conversation) unreadCount() uint64 { return c.Unread - min(c.Unread, c.UnreadReplies) }

// recipient returns the ID of the DM partner, room or group DM. It is sent with each message, so that the message can't
// reach a different account or room that has taken the name.
func (c *conversation) recipient() chat.UID {
	if format.HasMembers(c.Name) {
		return cmp.Or(chat.UID(c.ID), c.savedRecipient)
	}
	return cmp.Or(c.Partner, c.savedRecipient)
}

// conversationList holds the account's conversations, as last fetched from the servers.
type conversationList struct {
	all       []*conversation // rooms first, then the others, each sorted by name
	rules     cluster.NotifyRules
	facts     attention.UnreadState
	directory []directoryEntry
	loaded    bool
	unreadState

	stale    staleParts
	requests throttle

	// headings holds the position of each sidebar section's heading in the last layout.
	headings      []heading
	scrollOffsets map[chat.SectionID]int // index of the first visible conversation per section
	// openWhenScrolled is the conversation that was open when the user last scrolled the sidebar. While it stays open,
	// the sidebar does not scroll back to it.
	openWhenScrolled *conversation
}

// staleParts records which parts of the conversation list must be refetched.
type staleParts struct {
	ids                       []chat.ConversationID
	all, threads, preferences bool
}

var allStale = staleParts{all: true, threads: true, preferences: true}

// maxSingleFetches is the maximum number of conversations refetched individually. Beyond that, fetching the whole list
// is cheaper.
const maxSingleFetches = 8

func (s *staleParts) add(id chat.ConversationID) {
	if !s.all && !slices.Contains(s.ids, id) {
		s.ids = append(s.ids, id)
		s.all = len(s.ids) > maxSingleFetches
	}
}

func (m *model) refreshList() {
	l := &m.list
	due := m.list.stale
	isDue := due.all || due.threads || due.preferences || len(due.ids) > 0
	if !isDue || !l.requests.begin() {
		return
	}
	l.stale = staleParts{}
	queryAsync(m, func() (listUpdate, error) { return m.backend.overview(due) }, func(o listUpdate, err error) {
		l.requests.running = false
		if err == nil {
			m.applyOverview(due, o)
			return
		}
		l.stale = allStale
		l.requests.startedThisTick = requestsPerTick
		if !l.loaded {
			m.main.failure = err
		}
	})
}

func (m *model) applyOverview(due staleParts, o listUpdate) {
	l := &m.list
	if due.threads {
		l.facts.SetThreads(o.unreadThreadRoots)
	}
	if due.preferences {
		l.rules = o.rules
		l.facts.Preferences = o.choices
		l.changed = true
		m.applyScheduled(o.scheduled)
	}
	m.applySummaries(o.conversations, due.all)
	if l.loaded {
		return
	}
	l.loaded = true
	m.main.failure = nil
	m.dropUnlisted()
	if m.main.in.Name == "" {
		m.openFirst()
	} else {
		m.open(m.main.in) // reopen now that the unread position is known
	}
}

// startsOffline reports whether an outage is preventing the initial load of the list.
func (m *model) startsOffline() bool { return !m.list.loaded && m.state.Outage != "" }

// applySummaries merges fetched summaries, and detects conversations that the account lost access to without an event.
// all means that list is complete.
func (m *model) applySummaries(list []chat.Summary, all bool) {
	named := map[chat.ConversationID]bool{} // false if the account can't access it
	for _, s := range list {
		named[s.ID] = s.Name != ""
	}
	for _, c := range m.list.all {
		isThere, isListed := named[c.ID]
		wasExpected := isListed || (all && c.Member)
		switch {
		case c.ID == 0 && all:
			c.Member = !chat.IsRoom(c.Name) // servers don't list conversations with no messages
		case wasExpected && !isThere && c.accessErr == nil:
			c.Member = false
			m.forEachPaneOf(c.ID, (*pane).reload) // reloading shows whether it is still readable
		}
	}
	m.mergeSummaries(slices.DeleteFunc(list, func(s chat.Summary) bool { return s.Name == "" })...)
}

// mergeSummaries adds or updates conversations from summaries, and returns the conversation for the last summary.
func (m *model) mergeSummaries(summaries ...chat.Summary) (c *conversation) {
	l := &m.list
	byID := make(map[chat.ConversationID]*conversation, len(l.all))
	byName := map[string]*conversation{} // conversations without an ID
	nameOf := func(s *chat.Summary) string { return fmt.Sprint(s.Archived, " ", strings.ToLower(s.Name)) }
	for _, c := range slices.Backward(l.all) {
		if c.ID != 0 {
			byID[c.ID] = c
		} else {
			byName[nameOf(&c.Summary)] = c
		}
	}
	for _, s := range summaries {
		if c = byID[s.ID]; c == nil {
			c = byName[nameOf(&s)]
			delete(byName, nameOf(&s))
		}
		if c == nil {
			c = &conversation{}
			l.all = append(l.all, c)
		}
		m.applySummary(c, s)
	}
	l.sort()
	return c
}

func (m *model) applySummary(c *conversation, s chat.Summary) {
	was := c.Summary
	s.Last = max(s.Last, c.Last) // the feed may be ahead of the response
	c.Summary = s
	if was.Name != s.Name {
		c.label = m.conversationLabel(s.Name)
	}
	switch {
	case was.ID != s.ID || c.accessErr != nil:
		// Events are routed by ID, so this conversation's panes have missed some.
		m.forEachPaneOf(c.ID, (*pane).reload)
	case s.First > was.First:
		m.dropBefore(c, s.First)
	}
	c.accessErr = nil
	if was.Member && s.Member && was.Read != s.Read {
		m.forEachPaneOf(c.ID, func(p *pane) { p.followMark(was.Read, s.Read) })
	}
}

func (l *conversationList) sort() {
	slices.SortStableFunc(l.all, func(a, b *conversation) int { return strings.Compare(a.label, b.label) })
	l.changed = true
}

// byID returns the conversation with the given ID, or nil.
func (l *conversationList) byID(id chat.ConversationID) *conversation {
	if i := slices.IndexFunc(l.all, func(c *conversation) bool { return c.ID == id }); i >= 0 {
		return l.all[i]
	}
	return nil
}

func (m *model) conversationLabel(name string) string {
	return oneLine(strings.ReplaceAll(format.WithoutMe(name, m.paint.Me), ",", ", "))
}

// sidebarConversations returns the conversations that the sidebar lists, in order.
func (m *model) sidebarConversations() []*conversation {
	m.recountUnread()
	return slices.DeleteFunc(slices.Clone(m.list.ordered), func(c *conversation) bool {
		isHiddenIfRead := !c.Member || c.Archived || c.indicator.HiddenIfRead || m.isCollapsed(c)
		isLeftOut := isHiddenIfRead && !c.indicator.IsUnread()
		return isLeftOut && c != m.main.in && !m.hasDraft(c)
	})
}

func (m *model) isMuted(c *conversation) bool { return c.indicator.Muted }

func (m *model) openFirst() {
	shown := m.sidebarConversations()
	general := m.findNamed(chat.General)
	switch {
	case m.initialName != "":
		m.openNamed(m.initialName, "", m.open)
	case general != nil:
		m.open(general)
	case len(shown) > 0:
		m.open(shown[0])
	}
}

// maxRecentPanes is the number of conversations whose messages stay cached.
const maxRecentPanes = 12

// open shows a conversation at its first unread message, or at its end.
func (m *model) open(c *conversation) {
	p := &pane{place: place{in: c}}
	if i := slices.IndexFunc(m.recentPanes, func(p *pane) bool { return p.in == c }); i >= 0 {
		p = m.recentPanes[i]
		m.recentPanes = slices.Delete(m.recentPanes, i, i+1)
	}
	m.recentPanes = slices.Insert(m.recentPanes[:min(len(m.recentPanes), maxRecentPanes-1)], 0, p)
	// Keep text typed before the list loaded.
	if early := m.draftAt(m.main.place); m.main.in.Name == "" && c.Name != "" {
		m.draftAt(p.place).Insert(early.Text())
		early.Set("")
	}
	m.main = p
	m.active = p
	m.thread = nil
	m.list.openWhenScrolled = nil
	read := c.Read
	if m.marks.inFlight.Visits[p.toAttentionPlace()] != nil { // the read mark update is still in flight
		read = max(read, p.read)
	}
	p.enter(read, c.unreadCount() > 0 && read < c.Last)
}

// findNamed returns the account's conversation of that name, or nil.
func (m *model) findNamed(name string) *conversation {
	name = format.WholeGroup(name, m.paint.Me)
	for _, c := range m.list.all {
		if c.Member && format.SameName(c.FullName(), name) {
			return c
		}
	}
	return nil
}

// openThread opens a thread of the current conversation at its first unread reply. a is the root's activity, and may be
// nil.
func (m *model) openThread(root uint64, a *chat.Activity) {
	c := m.main.in
	m.thread = &pane{place: place{c, root}}
	a = cmp.Or(a, m.list.facts.Thread(m.thread.toAttentionPlace()), &chat.Activity{})
	if i := slices.IndexFunc(c.indicator.UnreadThreads, func(lead attention.UnreadThread) bool {
		return lead.Root == root && lead.Seq != 0
	}); i >= 0 {
		m.thread.enter(c.indicator.UnreadThreads[i].Seq-1, true)
	} else {
		m.thread.enter(max(a.Read, root), a.Unread > 0)
	}
	m.focus(m.thread)
}

func (m *model) closeThread() {
	m.thread = nil
	m.active = m.main
}

func (m *model) focus(p *pane) {
	if p != m.active {
		m.active.selected = 0
		m.active = p
	}
}

// openMessage shows a message from a list in its context. If thread is set, it opens the thread rooted at that message.
func (m *model) openMessage(e event.Event, thread bool) {
	show := func(c *conversation) {
		// Reopening the current conversation would undo "mark as unread".
		if c != m.main.in {
			m.open(c)
		}
		m.closeThread()
		m.main.jumpTo(cmp.Or(e.Root(), e.Seq))
		if e.Root() != 0 {
			m.openThread(e.Root(), nil)
			m.thread.jumpTo(e.Seq)
		} else if thread {
			m.openThread(e.Seq, e.Activity)
		}
	}
	if c := m.list.byID(e.Conversation); c != nil {
		show(c)
		return
	}
	m.openNamed(e.Peer(), "", show)
}

// openNeighbour opens the conversation above or below in the sidebar.
func (m *model) openNeighbour(step int) {
	if shown := m.sidebarConversations(); len(shown) > 0 {
		m.open(shown[(slices.Index(shown, m.main.in)+step+2*len(shown))%len(shown)])
	}
}
