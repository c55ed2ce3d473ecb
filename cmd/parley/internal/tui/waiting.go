package tui

import (
	"cmp"
	"fmt"
	"slices"

	"parley/cmd/parley/internal/attention"
	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// What waits for the person, and the way there. Package attention decides; this file gathers its facts,
// and keeps the result.

// waiting is the part of conversationList that recount makes, so that a key costs little with thousands of
// conversations.
type waiting struct {
	changed  bool            // the rest is out of date
	ordered  []*conversation // as in the sidebar, with those that it leaves out
	withNews []*conversation // in which, or in whose threads, something waits: the most urgent first
	mentions int
	threads  int // with news

	checks, settled []attention.MentionCheck // now, and when the mentions were last asked for
	gaps            []attention.Gap          // the most urgent ones
	factRequests    throttle
}

// gapsAtOnce bounds the load that a start with many unread conversations puts on the servers.
const gapsAtOnce = 8

func (m *model) recount() {
	l := &m.list
	if !l.changed {
		return
	}
	l.waiting = waiting{settled: l.settled, factRequests: l.factRequests}
	sections := make([][]*conversation, len(l.facts.Choices.Sections()))
	for _, c := range l.all {
		c.sign = l.facts.SignOf(&c.Summary, l.rules.Level(c.ID), m.marks.Replies())
		c.accepted = c.accepted && c.Added
		c.sign.Added = c.sign.Added && !c.accepted
		l.mentions += c.sign.Mentions
		l.threads += c.sign.Threads
		c.section = l.facts.Choices.SectionOf(&c.Summary)
		sections[c.section] = append(sections[c.section], c)
		if c.sign.Waits() || len(c.sign.Leads) > 0 {
			l.withNews = append(l.withNews, c)
		}
		if check, needed := l.facts.MentionCheckFor(&c.Summary); needed {
			l.checks = append(l.checks, check)
		}
	}
	for i, s := range l.facts.Choices.Sections() {
		if s.ID == chat.DirectSection {
			slices.SortStableFunc(sections[i], newestFirst)
		}
	}
	l.ordered = slices.Concat(sections...)
	slices.SortStableFunc(l.withNews, func(a, b *conversation) int {
		return cmp.Or(m.urgency(b)-m.urgency(a), newestFirst(a, b))
	})
	for _, c := range l.withNews {
		if len(l.gaps) < gapsAtOnce {
			l.gaps = append(l.gaps, l.facts.GapsIn(&c.Summary, l.rules.Level(c.ID))...)
		}
	}
	l.gaps = l.gaps[:min(len(l.gaps), gapsAtOnce)] // one conversation may have many threads
}

func newestFirst(a, b *conversation) int { return cmp.Compare(b.LastIndex, a.LastIndex) }

// The urgencies of a conversation.
const (
	nothingNew = iota
	forAnybody // it waits, and does not notify
	forMe      // such as a mention or a direct message
)

func (m *model) urgency(c *conversation) int {
	switch {
	case !c.sign.Waits():
		return nothingNew
	case c.sign.Personal:
		return forMe
	}
	return forAnybody
}

// facts is what backend.facts has found.
type facts struct {
	mentions attention.Mentions
	pages    [][]event.Event // one for each gap
}

// refreshFacts asks for what the summaries do not tell. The first screen does not wait for that.
func (m *model) refreshFacts() {
	l := &m.list
	checks := l.checks
	gaps := l.gaps
	if len(checks) == 0 {
		l.settled = nil
	}
	if slices.Equal(checks, l.settled) {
		checks = nil
	}
	if len(checks)+len(gaps) == 0 || !l.factRequests.begin() {
		return
	}
	l.settled = l.checks
	ask(m, func() (facts, error) { return m.backend.facts(checks, gaps) }, func(f facts, err error) {
		l.factRequests.running = false
		l.changed = true
		if err != nil {
			l.settled = nil
			l.factRequests.begun = requestsPerTick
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

// forgetFacts is for a conversation whose events may have been missed, or with id 0 for all.
func (l *conversationList) forgetFacts(id chat.ConversationID) {
	l.facts.Forget(id)
	l.settled = nil
	l.changed = true
}

// stop is a place that the key for the next unread one can go to.
type stop struct {
	in   *conversation
	lead attention.Lead // zero: the conversation itself
	rank int
}

// The ranks of stops, beside the urgencies.
const (
	threadRank  = nothingNew
	mentionRank = forMe + 1
)

// nextStop prefers mentions in threads, then what else notifies, then other rooms, and last their threads. A
// conversation that was left half read comes behind all, so that it does not hold the key.
func (m *model) nextStop() (best stop, found bool) {
	offer := func(s stop) {
		if !found || s.rank > best.rank {
			best = s
			found = true
		}
	}
	for _, c := range m.list.withNews {
		if c.sign.Here && c != m.main.in {
			offer(stop{in: c, rank: m.rankOf(c)})
		}
		for _, lead := range c.sign.Leads {
			if !m.isAt(c, lead) {
				offer(stop{c, lead, rankOfLead(c, lead)})
			}
		}
	}
	return best, found
}

func (m *model) rankOf(c *conversation) int {
	if i := slices.IndexFunc(m.recent, func(p *pane) bool { return p.in == c && p.halfRead }); i >= 0 {
		return i - mostRecent
	}
	return m.urgency(c)
}

func rankOfLead(c *conversation, lead attention.Lead) int {
	switch {
	case lead.Mentioned && c.sign.Muted:
		return forAnybody
	case lead.Mentioned:
		return mentionRank
	case !chat.IsRoom(c.Name) && !c.sign.Muted:
		return forMe
	}
	return threadRank
}

// isAt reports whether the thread on the screen was opened where a lead goes.
func (m *model) isAt(c *conversation, lead attention.Lead) bool {
	t := m.thread
	return t != nil && t.place == place{c, lead.Root} && (lead.Seq == 0 || t.newAfter == lead.Seq-1)
}

func (m *model) openNextUnread() {
	m.recount()
	s, found := m.nextStop()
	if !found {
		m.brief("No other unread messages.")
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

// leadBelow tells of new replies of the open conversation, because its root may be far up. It may be empty.
func (m *model) leadBelow(p *pane) string {
	i := slices.IndexFunc(p.in.sign.Leads, func(lead attention.Lead) bool { return !m.isAt(p.in, lead) })
	if p.root != 0 || i < 0 || m.dialog() != nil {
		return ""
	}
	key := " "
	if s, _ := m.nextStop(); s.in == p.in {
		key = faint(" " + m.keys.spelled("next-unread") + " ")
	}
	switch {
	case p.in.sign.Leads[i].Mentioned:
		return urgent("mention in a thread") + key
	case !chat.IsRoom(p.in.Name) && !p.in.sign.Muted:
		return accent("new replies") + key
	}
	return ""
}

// newsOf is what a list says beside the root of a thread with news, or beside a mention that has not been
// seen. It may be empty.
func (m *model) newsOf(e *event.Event) string {
	c := m.list.byID(e.Conversation)
	switch a := e.Activity; {
	case a != nil && a.Unread > 0:
		return urgent(fmt.Sprintf("%d new", a.Unread))
	case e.IsMention() && c != nil && m.list.facts.IsNewMention(&c.Summary, e, m.marks.Replies()):
		return urgent("new")
	}
	return ""
}
