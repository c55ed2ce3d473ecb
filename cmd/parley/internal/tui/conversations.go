package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/attention"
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

	sign     attention.Sign // set by recount
	section  int            // the same; an index into attention.Choices.Sections
	accepted bool           // the person has seen that they were added
	lost     error          // why the account may not read it any more; nil if it may
}

// unread counts the messages behind the read mark, whether they wait or not. It leaves out those that
// only threads show.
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
	rules     cluster.NotifyRules
	facts     attention.Facts
	directory []listed
	loaded    bool
	waiting

	stale    stale
	requests throttle

	headings   []heading              // as they were last laid out
	tops       map[chat.SectionID]int // the first conversation that each section has scrolled to
	scrolledIn *conversation          // the open one when the wheel last turned the list
}

// stale says what must be asked for again.
type stale struct {
	ids                   []chat.ConversationID
	all, threads, choices bool
}

var allStale = stale{all: true, threads: true, choices: true}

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
	isDue := due.all || due.threads || due.choices || len(due.ids) > 0
	if !isDue || !l.requests.begin() {
		return
	}
	l.stale = stale{}
	ask(m, func() (overview, error) { return m.backend.overview(due) }, func(o overview, err error) {
		l.requests.running = false
		if err == nil {
			m.takeOverview(due, o)
			return
		}
		l.stale = allStale
		l.requests.begun = requestsPerTick
		if !l.loaded {
			m.main.failure = err
		}
	})
}

func (m *model) takeOverview(due stale, o overview) {
	l := &m.list
	if due.threads {
		l.facts.SetThreads(o.threads)
	}
	if due.choices {
		l.rules = o.rules
		l.facts.Choices = o.choices
		l.changed = true
		m.takeScheduled(o.scheduled, o.noScheduled)
	}
	m.takeSummaries(o.conversations, due.all)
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

// takeSummaries also notices the conversations that the account has lost without an event. all says that
// the list is whole.
func (m *model) takeSummaries(list []chat.Summary, all bool) {
	named := map[chat.ConversationID]bool{} // false: the account may not see it
	for _, s := range list {
		named[s.ID] = s.Name != ""
	}
	for _, c := range m.list.all {
		isThere, isListed := named[c.ID]
		wasExpected := isListed || (all && c.Member)
		switch {
		case c.ID == 0 && all:
			c.Member = !chat.IsRoom(c.Name) // the servers list no conversation without a message
		case wasExpected && !isThere && c.lost == nil:
			c.Member = false
			m.inPanes(c.ID, (*pane).reload) // that tells whether it can be read
		}
	}
	m.merge(slices.DeleteFunc(list, func(s chat.Summary) bool { return s.Name == "" })...)
}

// merge puts summaries into the list, and returns the conversation of the last.
func (m *model) merge(summaries ...chat.Summary) (c *conversation) {
	l := &m.list
	byID := make(map[chat.ConversationID]*conversation, len(l.all))
	byName := map[string]*conversation{} // those without an id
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
		m.takeSummary(c, s)
	}
	l.sort()
	return c
}

func (m *model) takeSummary(c *conversation, s chat.Summary) {
	was := c.Summary
	s.Last = max(s.Last, c.Last) // the feed may be ahead of the answer
	c.Summary = s
	if was.Name != s.Name {
		c.label = m.label(s.Name)
	}
	switch {
	case was.ID != s.ID || c.lost != nil: // events go by the id, so its panes have missed them
		m.inPanes(c.ID, (*pane).reload)
	case s.First > was.First:
		m.dropBefore(c, s.First)
	}
	c.lost = nil
	if was.Member && s.Member && was.Read != s.Read {
		m.inPanes(c.ID, func(p *pane) { p.followMark(was.Read, s.Read) })
	}
}

func (l *conversationList) sort() {
	slices.SortStableFunc(l.all, func(a, b *conversation) int { return strings.Compare(a.label, b.label) })
	l.changed = true
}

// byID returns the conversation that has an id, or nil.
func (l *conversationList) byID(id chat.ConversationID) *conversation {
	if i := slices.IndexFunc(l.all, func(c *conversation) bool { return c.ID == id }); i >= 0 {
		return l.all[i]
	}
	return nil
}

func (m *model) label(name string) string {
	return oneLine(strings.ReplaceAll(format.WithoutMe(name, m.paint.Me), ",", ", "))
}

// shown lists the conversations of the sidebar, in its order.
func (m *model) shown() []*conversation {
	m.recount()
	return slices.DeleteFunc(slices.Clone(m.list.ordered), func(c *conversation) bool {
		isHiddenIfRead := !c.Member || c.Archived || c.sign.HiddenIfRead || m.isCollapsed(c)
		isLeftOut := isHiddenIfRead && !c.sign.Waits()
		return isLeftOut && c != m.main.in && !m.hasDraft(c)
	})
}

func (m *model) muted(c *conversation) bool { return c.sign.Muted }

func (m *model) openFirst() {
	shown := m.shown()
	general := m.findNamed(chat.General)
	switch {
	case m.first != "":
		m.openNamed(m.first, m.open)
	case general != nil:
		m.open(general)
	case len(shown) > 0:
		m.open(shown[0])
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
	m.list.scrolledIn = nil
	read := c.Read
	if m.marks.sending.Visits[p.forMarks()] != nil { // the mark is on its way
		read = max(read, p.read)
	}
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

// openThread shows a thread of the open conversation, at the first reply that waits. a is the root's
// activity, and may be nil.
func (m *model) openThread(root uint64, a *chat.Activity) {
	c := m.main.in
	m.thread = &pane{place: place{c, root}}
	a = cmp.Or(a, m.list.facts.Thread(m.thread.forMarks()), &chat.Activity{})
	if i := slices.IndexFunc(c.sign.Leads, func(lead attention.Lead) bool {
		return lead.Root == root && lead.Seq != 0
	}); i >= 0 {
		m.thread.enter(c.sign.Leads[i].Seq-1, true)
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

// openMessage shows a message of a list in its place. With thread it opens the thread that the message begins.
func (m *model) openMessage(e event.Event, thread bool) {
	show := func(c *conversation) {
		if c != m.main.in { // a new visit would read what was marked as unread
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
	m.openNamed(e.Peer(), show)
}

// openNeighbour opens the conversation above or below in the sidebar.
func (m *model) openNeighbour(step int) {
	if shown := m.shown(); len(shown) > 0 {
		m.open(shown[(slices.Index(shown, m.main.in)+step+2*len(shown))%len(shown)])
	}
}
