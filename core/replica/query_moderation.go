package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// This file serves the moderation queries of administrators and operators: the open reports and the audit log.

// ListReports asks for a page of the open reports, oldest first. It omits the reports about the caller's own messages.
type ListReports struct {
	After uint64 // ReportList.Next of the previous page
}

// ReportsForOperator is like ListReports, but lists all reports. Only the shell sends this query.
type ReportsForOperator ListReports

// ReportList is the response to ListReports.
type ReportList struct {
	Reports []Report
	Next    uint64 // the cursor for the next page, or 0 on the last page
	Open    int    // the number of reports on all pages
}

// Report is one user's report about a message, with the message in its current state. Hit.In is the result of
// chat.State.ConversationName.
type Report struct {
	Hit
	ID     uint64
	By     string
	Date   int64
	Reason string

	// ReportedText is the text that was reported, if the message has since been edited, deleted, removed or erased.
	ReportedText string
}

func (ListReports) price(m *Machine) (messages, bytes int) {
	most := m.chat.Sizes().ListedReports
	return most, most * (2*m.maxMessageBytes() + chat.MaxReason)
}

func (q ListReports) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		q.start(m, a)
	}
}

func (ReportsForOperator) fromShell() {}

func (q ReportsForOperator) price(m *Machine) (messages, bytes int) { return ListReports(q).price(m) }
func (q ReportsForOperator) answer(m *Machine, a asking)            { ListReports(q).start(m, a) }

func (q ListReports) start(m *Machine, a asking) {
	f := a.fetch
	f.call = new(*a.call)
	f.step = readsReports
	f.places = q.messageIndexes(m, a.uid)
	m.fetchMessages(f, f.places, a.out)
}

// messageIndexes returns the sorted log indexes of the messages that are reported on the page and still have rows.
func (q ListReports) messageIndexes(m *Machine, viewer chat.UID) (entries []uint64) {
	list, _ := m.chat.Reports().Reports(viewer, q.After, m.chat.Sizes().ListedReports)
	for _, r := range list {
		if r.Erased == nil {
			entries = append(entries, r.Message)
		}
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// reportsQuery returns the query and the account of a call for reports, and whether the caller may still read them. The
// account is 0 for an operator.
func (m *Machine) reportsQuery(c *Call) (q ListReports, viewer chat.UID, isAllowed bool) {
	if q, byOperator := c.Query.(ReportsForOperator); byOperator {
		return ListReports(q), 0, true
	}
	dev := chat.DeviceID(c.Device)
	viewer, code := m.chat.Access(dev)
	return c.Query.(ListReports), viewer, code == chat.OK && m.chat.Whoami(dev).Admin
}

// reportsFetched responds with the current reports. It restarts the query if they now refer to different messages, or
// if the caller is no longer an administrator.
func (m *Machine) reportsFetched(f fetch, rows []row.Row, out *Output) {
	q, uid, isAllowed := m.reportsQuery(f.call)
	if !isAllowed || !slices.Equal(q.messageIndexes(m, uid), f.places) {
		f.overtaken(m, 0)
		return
	}
	if len(rows) != len(f.places) {
		m.stop("read reported messages: %d where %d belong; verify the store", len(rows), len(f.places))
		return
	}
	open, more := m.chat.Reports().Reports(uid, q.After, m.chat.Sizes().ListedReports)
	list := &ReportList{Open: m.chat.Reports().CountOpen(uid)}
	for _, r := range open {
		msg, err := m.reportedMessage(&f, rows, uid, r)
		if err != nil {
			m.stop("read reported messages: %v", err)
			return
		}
		if r.Text == msg.Body {
			r.Text = ""
		}
		hit := Hit{msg, m.chat.ConversationName(msg.Conversation), m.chat.ShownName(msg.Author)}
		list.Reports = append(list.Reports, Report{hit, r.ID, r.By, r.Date, r.Reason, r.Text})
		if more {
			list.Next = r.ID
		}
	}
	m.reply(f.call, Reply{Class: session.Applied, Pos: m.pos(m.applied), Reports: list}, out)
}

// reportedMessage returns the message of a report with only what its author wrote, and so without other users' reactions
// and replies.
func (m *Machine) reportedMessage(f *fetch, rows []row.Row, viewer chat.UID, r chat.Report) (chat.Message, error) {
	if r.Erased != nil {
		return *r.Erased, nil
	}
	msg, err := chat.MessageOf(rows[slices.Index(f.places, r.Message)])
	return f.mentions.annotate(viewer, m.chat.Edits().WithRevisions(msg, f.edits)), err
}

func (l *ReportList) size() (n int) {
	for i := range l.Reports {
		n += messageSize(&l.Reports[i].Message) + len(l.Reports[i].Reason) + len(l.Reports[i].ReportedText)
	}
	return n
}

// ListActions asks for a page of the audit log of administrators' and operators' actions, newest first.
type ListActions struct {
	Before uint64 // ActionList.Next of the previous page, or 0 for the first page
	Limit  int
}

// ActionList is the response to ListActions.
type ActionList struct {
	Actions []chat.Action
	Next    uint64 // the cursor for the next page, or 0 on the last page
}

func (q ListActions) limit() int { return clampPage(q.Limit, 100, 500) }

func (q ListActions) price(m *Machine) (messages, bytes int) {
	return m.cfg.Limits.LoadingPerUser, q.limit() * listItemBytes
}

func (q ListActions) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		f := a.fetch
		before := uint64(m.applied) + 1
		f.call = new(*a.call)
		f.step = readsActions
		f.reply = &Reply{Class: session.Applied, Pos: m.pos(m.applied)}
		if q.Before != 0 {
			before = min(before, q.Before)
		}
		m.fetch(f, []row.Range{chat.AuditLogRange(before, q.limit()+1)}, a.out)
	}
}

func (m *Machine) actionsFetched(f fetch, rows []row.Row, out *Output) {
	r := *f.reply
	limit := f.call.Query.(ListActions).limit()
	r.Actions = &ActionList{}
	for _, stored := range rows[:min(len(rows), limit)] {
		action := chat.ActionOf(stored)
		action.Text = chat.CurrentWording(action.Text)
		r.Actions.Actions = append(r.Actions.Actions, action)
	}
	if len(rows) > limit {
		r.Actions.Next = r.Actions.Actions[limit-1].Index
	}
	m.done(&f)
	m.shares.chargeRead(m, f.place, costOfListItems(&r))
	m.reply(f.call, r, out)
}
