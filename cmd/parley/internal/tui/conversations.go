package tui

import (
	"cmp"
	"slices"
	"strings"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
)

// conversation keeps its identity through a rename, and from before its first message, when it has no id yet.
type conversation struct {
	chat.Summary
	label    string   // its name for people, safe
	namesake int64    // see cluster.Person
	agreed   bool     // the person has agreed to write to that namesake
	savedAs  chat.UID // its recipient in the last run; 0 once the servers have sent the list
}

// unread leaves out replies, which people find in their threads.
func (c *conversation) unread() uint64 { return c.Unread - min(c.Unread, c.UnreadReplies) }

// recipient is chat.Send.ToUID.
func (c *conversation) recipient() chat.UID {
	if format.HasMembers(c.Name) {
		return cmp.Or(chat.UID(c.ID), c.savedAs)
	}
	return cmp.Or(c.Partner, c.savedAs)
}

// conversationList is the account's conversations, as the servers last described them.
type conversationList struct {
	all       []*conversation // rooms, then the others; each by name
	threads   []event.Event   // the roots of those with news
	rules     cluster.NotifyRules
	directory []listed
	loaded    bool

	stale    stale
	requests throttle

	roomsTop, directTop int           // the first of each that the sidebar shows
	revealed            *conversation // the one that was last scrolled into sight
}

// stale says what must be asked for again.
type stale struct {
	ids          []chat.ConversationID
	all, threads bool
}

// mostSingly is how many conversations are asked for one by one. For more, the whole list is cheaper.
const mostSingly = 8

func (s *stale) add(id chat.ConversationID) {
	if !s.all && !slices.Contains(s.ids, id) {
		s.ids = append(s.ids, id)
		s.all = len(s.ids) > mostSingly
	}
}

func (m *model) refreshList() {
	l := &m.list
	due := m.list.stale
	if (!due.all && !due.threads && len(due.ids) == 0) || !l.requests.begin() {
		return
	}
	l.stale = stale{}
	ask(m, func() (overview, error) { return m.backend.overview(due) }, func(o overview, err error) {
		l.requests.running = false
		if err == nil {
			m.takeOverview(due, o)
			return
		}
		l.stale = stale{all: true, threads: true}
		l.requests.begun = requestsPerTick
		if !l.loaded {
			m.main.failure = err
		}
	})
}

func (m *model) takeOverview(due stale, o overview) {
	l := &m.list
	if due.threads {
		l.threads = o.threads
	}
	if due.all {
		l.rules = o.rules
		for _, c := range l.all {
			c.Member = c.ID == 0 && !chat.IsRoom(c.Name) // the servers list no conversation without a message
		}
	}
	m.merge(o.conversations...)
	if l.loaded {
		return
	}
	l.loaded = true
	m.main.failure = nil
	m.dropUnlisted()
	if m.main.in.Name == "" {
		m.openFirst()
	} else {
		m.open(m.main.in) // only now is it known what is unread
	}
}

// startsOffline reports whether the first list is not to be expected soon.
func (m *model) startsOffline() bool { return !m.list.loaded && m.state.Trouble != "" }

// merge puts summaries into the list, and returns the conversation of the last.
func (m *model) merge(summaries ...chat.Summary) (c *conversation) {
	l := &m.list
	for _, s := range summaries {
		i := slices.IndexFunc(l.all, func(c *conversation) bool {
			if c.ID != 0 {
				return c.ID == s.ID
			}
			return c.Archived == s.Archived && strings.EqualFold(c.Name, s.Name)
		})
		if i < 0 {
			i = len(l.all)
			l.all = append(l.all, &conversation{})
		}
		c = l.all[i]
		s.Last = max(s.Last, c.Last) // the feed may be ahead of the answer
		getsID := c.ID != s.ID
		c.Summary = s
		c.label = m.label(s.Name)
		if getsID { // events go by the id, so its panes have missed them
			m.inPanes(c.ID, (*pane).reload)
		}
	}
	l.sort()
	return c
}

func (l *conversationList) sort() {
	slices.SortStableFunc(l.all, func(a, b *conversation) int { return strings.Compare(a.label, b.label) })
}

func (m *model) label(name string) string {
	return oneLine(strings.ReplaceAll(format.WithoutMe(name, m.paint.Me), ",", ", "))
}

// shown lists the conversations of the sidebar.
func (m *model) shown() []*conversation {
	return slices.DeleteFunc(slices.Clone(m.list.all), func(c *conversation) bool {
		needsNoAttention := !c.Member || (c.Archived && c.unread() == 0)
		return c != m.main.in && needsNoAttention && !m.hasDraft(c)
	})
}

func (m *model) muted(c *conversation) bool { return m.list.rules.Level(c.ID) == chat.NotifyNothing }

// The urgencies of a conversation.
const (
	nothingNew = iota
	forAnybody // unread messages in a room
	forMe      // a mention or a direct message
)

func (m *model) urgency(c *conversation) int {
	switch {
	case !c.Member:
		return nothingNew
	case c.Mentions > 0:
		return forMe
	case c.unread() == 0 || m.muted(c):
		return nothingNew
	case chat.IsRoom(c.Name):
		return forAnybody
	}
	return forMe
}

func (m *model) openFirst() {
	switch shown := m.shown(); {
	case m.first != "":
		m.openNamed(m.first, m.open)
	case len(shown) > 0:
		general := slices.IndexFunc(shown, func(c *conversation) bool { return c.Name == chat.General })
		m.open(shown[max(general, 0)])
	}
}

// mostRecent is how many conversations keep their messages.
const mostRecent = 12

// open shows a conversation at its first unread message, or at its end.
func (m *model) open(c *conversation) {
	p := &pane{place: place{in: c}}
	if i := slices.IndexFunc(m.recent, func(p *pane) bool { return p.in == c }); i >= 0 {
		p = m.recent[i]
		m.recent = slices.Delete(m.recent, i, i+1)
	}
	m.recent = slices.Insert(m.recent[:min(len(m.recent), mostRecent-1)], 0, p)
	if early := m.draftAt(m.main.place); m.main.in.Name == "" && c.Name != "" { // typed before the list came
		m.draftAt(p.place).Insert(early.Text())
		early.Set("")
	}
	m.main = p
	m.active = p
	m.thread = nil
	read := max(c.Read, m.marks.conversations[c.ID])
	p.enter(read, c.unread() > 0 && read < c.Last)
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

// openNamed calls open with the conversation of that name. If a server must be asked, a dialog takes the keys
// meanwhile, so that nothing is typed into the conversation that is being left.
func (m *model) openNamed(name string, open func(*conversation)) {
	name = format.WholeGroup(name, m.paint.Me)
	if c := m.findNamed(name); c != nil {
		open(c)
		return
	}
	if m.startsOffline() && cluster.CheckRecipient(name) == nil { // the servers judge the name with the message
		open(m.merge(chat.Summary{Name: name, Member: true}))
		return
	}
	waiting := &dialog{title: "Opening " + m.label(name) + "…"}
	m.push(waiting)
	ask(m, func() (chat.Summary, error) { return m.backend.summary(name) }, func(s chat.Summary, err error) {
		switch {
		case !slices.Contains(m.dialogs, waiting):
		case err != nil:
			m.close(waiting)
			m.offerDestinations("Go to: "+oneLine(problem.From(err).Text), format.WithoutMe(name, m.paint.Me))
		default:
			m.close(waiting)
			open(m.merge(s))
			m.draft().Insert(waiting.field.Text())
		}
	})
}

// openThread shows a thread of the open conversation. a is the root's activity, and may be nil.
func (m *model) openThread(root uint64, a *chat.Activity) {
	a = cmp.Or(a, &chat.Activity{})
	m.thread = &pane{place: place{m.main.in, root}}
	m.thread.enter(max(a.Read, root), a.Unread > 0)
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

// openMessage shows a message of a list in its place. With thread it opens the thread that the message begins.
func (m *model) openMessage(e event.Event, thread bool) {
	show := func(c *conversation) {
		m.open(c)
		m.main.jumpTo(cmp.Or(e.Root(), e.Seq))
		if e.Root() != 0 {
			m.openThread(e.Root(), nil)
			m.thread.jumpTo(e.Seq)
		} else if thread {
			m.openThread(e.Seq, e.Activity)
		}
	}
	if i := slices.IndexFunc(m.list.all, func(c *conversation) bool { return c.ID == e.Conversation }); i >= 0 {
		show(m.list.all[i])
		return
	}
	m.openNamed(e.Peer(), show)
}

// openNeighbour opens the conversation above or below in the sidebar.
func (m *model) openNeighbour(step int) {
	if shown := m.shown(); len(shown) > 0 {
		m.open(shown[(slices.Index(shown, m.main.in)+step+2*len(shown))%len(shown)])
	}
}

// openNextUnread goes to what is meant for this account, then to other rooms, and last to threads. Those that were
// visited lately come behind the others, so a conversation that is left half read does not hold the key.
func (m *model) openNextUnread() {
	unread := slices.DeleteFunc(m.shown(), func(c *conversation) bool {
		return c == m.main.in || c.unread() == 0 || m.urgency(c) == nothingNew
	})
	rank := func(c *conversation) int {
		i := slices.IndexFunc(m.recent, func(p *pane) bool { return p.in == c && p.halfRead })
		if i >= 0 {
			return i - mostRecent
		}
		return m.urgency(c)
	}
	slices.SortStableFunc(unread, func(a, b *conversation) int { return rank(b) - rank(a) })
	thread := slices.IndexFunc(m.list.threads, func(e event.Event) bool {
		return m.thread == nil || e.Conversation != m.thread.in.ID || e.Seq != m.thread.root
	})
	switch {
	case len(unread) > 0 && (rank(unread[0]) > 0 || thread < 0):
		m.open(unread[0])
	case thread >= 0:
		m.openMessage(m.list.threads[thread], true)
	default:
		m.brief("Nothing else is unread.")
	}
}
