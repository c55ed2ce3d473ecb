package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// What administrators read to moderate: the open reports, and the record of actions.

// ListReports asks for a page of the open reports, the oldest first.
type ListReports struct {
	After uint64 // ReportList.Next of the page before
}

// ReportList answers ListReports.
type ReportList struct {
	Reports []Report
	Next    uint64 // 0: there are no more
	Open    int    // in all
}

// Report is one person's report, with the message as it is now. In is chat.State.ConversationName.
type Report struct {
	Hit
	ID     uint64
	By     string
	Date   int64
	Reason string
}

const pageReports = 50

func (ListReports) level() uint8 { return chat.Teams }

func (ListReports) price(m *Machine) (messages, bytes int) {
	return pageReports, pageReports * (m.longestMessage() + chat.MaxReason)
}

func (q ListReports) answer(m *Machine, a asking) {
	if !m.admitsAdmin(a) {
		return
	}
	f := a.fetch
	f.call = new(*a.call)
	f.step = readsReports
	f.places = q.messages(m)
	m.fetchMessages(f, f.places, a.out)
}

// messages gives the positions of those on the page, in order.
func (q ListReports) messages(m *Machine) (entries []uint64) {
	list, _ := m.chat.Reports(q.After, pageReports)
	for _, r := range list {
		entries = append(entries, r.Message)
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// reportsFetched answers with the reports as they are now, unless those need other messages.
func (m *Machine) reportsFetched(f fetch, rows []row.Row, out *Output) {
	q := f.call.Query.(ListReports)
	dev := chat.DeviceID(f.call.Device)
	uid, code := m.chat.Access(dev)
	if code != chat.OK || !m.chat.Whoami(dev).Admin || !slices.Equal(q.messages(m), f.places) {
		f.overtaken(m, 0)
		return
	}
	if len(rows) != len(f.places) {
		m.stop("read reported messages: %d where %d belong; verify the store", len(rows), len(f.places))
		return
	}
	open, more := m.chat.Reports(q.After, pageReports)
	list := &ReportList{Open: m.chat.OpenReports()}
	for _, r := range open {
		msg, err := chat.MessageOf(rows[slices.Index(f.places, r.Message)])
		if err != nil {
			m.stop("read reported messages: %v", err)
			return
		}
		msg = m.present(&f, uid, msg)
		msg.Activity = nil // the report shows what its author wrote, and nothing of others
		hit := Hit{msg, m.chat.ConversationName(msg.Conversation), m.chat.ShownName(msg.Author)}
		list.Reports = append(list.Reports, Report{hit, r.ID, r.By, r.Date, r.Reason})
		if more {
			list.Next = r.ID
		}
	}
	m.reply(f.call, Reply{Class: session.Applied, Pos: m.pos(m.applied), Reports: list}, out)
}

func (l *ReportList) size() (n int) {
	for i := range l.Reports {
		n += size(&l.Reports[i].Message) + len(l.Reports[i].Reason)
	}
	return n
}

// ListActions asks for a page of the record of what administrators and operators did, the newest first.
type ListActions struct {
	Before uint64 // ActionList.Next of the page before; 0: the first page
	Limit  int
}

// ActionList answers ListActions.
type ActionList struct {
	Actions []chat.Action
	Next    uint64 // 0: there are no more
}

func (q ListActions) limit() int { return clampPage(q.Limit, 100, 500) }

func (ListActions) level() uint8                           { return chat.Teams }
func (q ListActions) price(*Machine) (messages, bytes int) { return loadingEach, q.limit() * perLine }

func (q ListActions) answer(m *Machine, a asking) {
	if m.admitsAdmin(a) {
		f := a.fetch
		before := uint64(m.applied) + 1
		f.call = new(*a.call)
		f.step = readsActions
		f.reply = &Reply{Class: session.Applied, Pos: m.pos(m.applied)}
		if q.Before != 0 {
			before = min(before, q.Before)
		}
		m.fetch(f, []row.Range{chat.ActionRange(before, q.limit()+1)}, a.out)
	}
}

func (m *Machine) actionsFetched(f fetch, rows []row.Row, out *Output) {
	r := *f.reply
	limit := f.call.Query.(ListActions).limit()
	r.Actions = &ActionList{}
	for _, stored := range rows[:min(len(rows), limit)] {
		r.Actions.Actions = append(r.Actions.Actions, chat.ActionOf(stored))
	}
	if len(rows) > limit {
		r.Actions.Next = r.Actions.Actions[limit-1].Index
	}
	m.done(&f)
	m.charge(&m.turns.people[f.place], reading, costOfLines(&r))
	m.reply(f.call, r, out)
}
