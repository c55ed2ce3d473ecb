package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models message removal, reports and the audit log, as specified in docs/internals/rules/erasure.md.

// moderationReport is one user's report of a message. Its span ends when the report is closed.
type moderationReport struct {
	logRange
	message *Message
	by      *Account
	date    int64
	reason  versioned[string]
	text    string // the message's text when it was reported
}

// isAbout reports whether the account wrote the reported message. a may be nil.
func (r *moderationReport) isAbout(a *Account) bool { return a != nil && r.message.Author == a.UID }

// reportedText is a text that the leader attached to a ReportMessage, whether or not that created a report.
type reportedText struct {
	text  string
	entry uint64
}

// textRetainedUntil returns the index from which no report needs a text, which is Now while one of them is open.
func (m *Model) textRetainedUntil(text string) (until uint64) {
	for _, t := range m.reportedTexts {
		until = max(until, valueIf(t.text == text, t.entry))
	}
	for _, r := range m.reports {
		until = max(until, valueIf(r.text == text, cmp.Or(r.until, Now)))
	}
	return until
}

// mayResolveReports reports whether an account may close the reports on a message. by is nil for an operator.
func (m *Model) mayResolveReports(by *Account, msg *Message) bool {
	isSubject := by != nil && by.UID == msg.Author
	return by == nil || (by.Admin() && !isSubject)
}

func (m *Model) openReports(pos uint64) []*moderationReport {
	return filter(m.reports, func(r *moderationReport) bool { return r.has(pos) })
}

// ReportedMessages returns the messages that have open reports.
func (m *Model) ReportedMessages() (list []*Message) {
	for _, r := range m.openReports(Now) {
		list = append(list, r.message)
	}
	return list
}

// reportedMessage returns a message if it has an open report at a log position, and otherwise nil.
func (m *Model) reportedMessage(id chat.ConversationID, seq, pos uint64) *Message {
	return cmp.Or(firstMatch(m.openReports(pos),
		func(r *moderationReport) bool { return r.message.Conversation == id && r.message.Seq == seq }),
		&moderationReport{}).message
}

// reportedIn returns a reported message if by may resolve its reports. Such a caller may name by ID a conversation that
// they can't read. by is nil for an operator.
func (m *Model) reportedIn(by *Account, in chat.Where, seq uint64) *Message {
	if v, code := m.Find(by, in, Now); code == chat.OK {
		in.ID = v.ID
	}
	msg := m.reportedMessage(in.ID, seq, Now)
	return valueIf(msg != nil && m.mayResolveReports(by, msg), msg)
}

// closeReports closes the matching open reports, and reports whether there were any.
func (m *Model) closeReports(closes func(*moderationReport) bool) bool {
	list := filter(m.openReports(Now), closes)
	for _, r := range list {
		r.until = m.stamp.Index
	}
	return len(list) > 0
}

// readableMessage looks up a message that an account may read.
func (m *Model) readableMessage(by *Account, in chat.Where, seq uint64) (*Message, chat.Code) {
	v, code := m.Find(by, in, Now)
	if code != chat.OK {
		return nil, code
	}
	if seq < v.FirstReadableSeq(by, Now) || seq > v.Last() {
		return nil, chat.NoSuchMessage
	}
	return v.Messages[seq-1], chat.OK
}

// requireMessageText returns an error code unless the leader attached the message to the log entry and the message
// still has a text.
func requireMessageText(e *Entry, msg *Message) chat.Code {
	if read := e.Evidence.Message; read == nil || read.Index != msg.Index {
		return chat.Retry
	}
	return valueIf(msg.At(Now).Body == "", chat.Unsent)
}

// removableMessage looks up a message that an account may remove without a report.
func (m *Model) removableMessage(by *Account, c chat.RemoveMessage) (*Message, chat.Code) {
	msg, code := m.readableMessage(by, c.In, c.Seq)
	if code != chat.OK {
		return nil, code
	}
	v := m.Conversation(msg.Conversation)
	member := v.Member(by, Now)
	moderates := by.Admin() || (member != nil && member.Owner())
	return msg, valueIf(v.IsDirect() || v.IsGroup() || !moderates, chat.NotAllowed)
}

func (m *Model) removeMessage(e *Entry, by *Account, c chat.RemoveMessage) chat.Result {
	msg, code := m.removableMessage(by, c)
	if reported := m.reportedIn(by, c.In, c.Seq); reported != nil && code != chat.OK && !m.IsErased(reported, Now) {
		m.observer.RecordMark(coverage.RemovedForReport)
		msg = reported
		code = chat.OK
	}
	if code == chat.OK {
		code = requireMessageText(e, msg)
	}
	if code != chat.OK {
		return errorResult(code)
	}
	m.observer.RecordMark(coverage.MessageRemoved)
	if m.mayResolveReports(by, msg) {
		m.closeReports(func(r *moderationReport) bool { return r.message == msg })
	}
	m.expected.auditPrefix = valueIf(by.Admin(), "removed "+m.auditName(msg))
	// The two members are notified as if the author had deleted the message.
	if m.Conversation(msg.Conversation).IsDirect() {
		m.expected.actor = m.Account(msg.Author)
	}
	return m.replaceText(e, msg, Edit{removedBy: by})
}

func (m *Model) reportMessage(e *Entry, by *Account, c chat.ReportMessage) chat.Result {
	const longestReason = 500
	text := e.Evidence.Text
	m.reportedTexts = append(m.reportedTexts, reportedText{text, m.stamp.Index})
	msg, code := m.readableMessage(by, c.In, c.Seq)
	if code == chat.OK {
		code = cmp.Or(requireMessageText(e, msg), valueIf(msg.Author == by.UID, chat.Yourself),
			valueIf(len(c.Reason) > longestReason, chat.TooLarge),
			validateTextLine("", c.Reason, longestReason).Code)
	}
	switch own := filter(m.openReports(Now), func(r *moderationReport) bool { return r.by == by }); {
	case code != chat.OK:
		return errorResult(code)
	case firstMatch(own, func(r *moderationReport) bool { return r.message == msg && (text == "" || r.text == text) }) != nil:
	case len(own) >= m.sizes.OwnReports:
		return chat.Result{Code: chat.TooManyReports, Label: fmt.Sprint("own-reports=", m.sizes.OwnReports)}
	case count(m.reports, func(r *moderationReport) bool { return r.has(Now) }) >= m.sizes.Reports:
		return chat.Result{Code: chat.TooManyReports, Label: fmt.Sprint("reports=", m.sizes.Reports)}
	default:
		m.observer.RecordMark(coverage.MessageReported)
		m.checkReportedText(msg, text)
		if m.reportedMessage(msg.Conversation, msg.Seq, Now) == nil && m.hasModerator(msg) {
			m.postWarning(
				"A message was reported. The page has it under Administration, Reports; so has the command parley reports.",
			)
		}
		r := &moderationReport{logRange: logRange{since: m.stamp.Index}, message: msg, by: by, date: m.stamp.Date,
			text: text}
		r.reason.set(m.stamp.Index, c.Reason)
		m.reports = append(m.reports, r)
	}
	label := valueIf(m.Level() >= levelLastingReports && !m.hasModerator(msg), "operators-only")
	return chat.Result{Conversation: msg.Conversation, Seq: msg.Seq, Label: label}
}

// hasModerator reports whether any administrator would see a report on a message.
func (m *Model) hasModerator(msg *Message) bool {
	return slices.ContainsFunc(m.accounts, func(a *Account) bool { return a.receivesWarnings() && m.mayResolveReports(a, msg) })
}

// checkReportedText checks that a new report keeps a text that its message has had. An edit may have overtaken the
// leader's read.
func (m *Model) checkReportedText(msg *Message, text string) {
	isGenuine := slices.ContainsFunc(msg.versions(), func(e Edit) bool { return e.Body == text })
	if text == "" || !isGenuine {
		m.mismatch(ofErasure, "a report does not keep the text of its message",
			textDifference(fmt.Sprintf("%q", text), fmt.Sprintf("%q", msg.At(Now).Body)), "entry",
			m.entryText(m.stamp.Index))
	}
}

func (m *Model) dismissReport(by *Account, c chat.DismissReport) chat.Result {
	msg := m.reportedIn(by, c.In, c.Seq)
	if msg == nil {
		return errorResult(chat.NoSuchReport)
	}
	m.observer.RecordMark(coverage.ReportDismissed)
	m.closeReports(func(r *moderationReport) bool { return r.message == msg })
	m.expected.auditPrefix = "dismissed the reports on " + m.auditName(msg)
	return chat.Result{Conversation: msg.Conversation, Seq: msg.Seq}
}

// auditName describes a message for the audit log.
func (m *Model) auditName(msg *Message) string {
	return fmt.Sprintf("message %d of %s in %s",
		msg.Seq, m.authorName(msg.Author, Now), m.Conversation(msg.Conversation).neutralName(Now))
}

// neutralName returns the name of a room or group DM, or the names of both members of a direct conversation.
func (v *Conversation) neutralName(pos uint64) string {
	if !v.IsDirect() {
		return v.name.at(pos)
	}
	return v.Members[0].Account.Name + "," + v.Members[len(v.Members)-1].Account.Name
}

// isAudited reports whether a successful command must appear in the audit log, and whether it may.
func (m *Model) isAudited(cmd chat.Command) (must, may bool) {
	switch c := cmd.(type) {
	case chat.ByOperator:
		return m.isAudited(c.Command)
	case chat.Post:
		return m.isAudited(EmbeddedCommand(c))
	case chat.RemoveMessage, chat.DismissReport, chat.DeleteRoom, chat.EraseUser, chat.SetRetention, chat.SetRoomOption,
		chat.Offboard, chat.TakeHook,
		chat.CreateHook, chat.RevokeHook, chat.CreateBot, chat.SetBotToken, chat.RecordImport,
		chat.RecordExport, chat.ImportAccount,
		chat.SignIn, chat.CreateRescue, chat.ResetFactors, chat.SetProvider, chat.MoveProvider,
		chat.LinkProvider, chat.Unlink,
		chat.AddEmoji, chat.RemoveEmoji,
		chat.AdjustImport, chat.RematchImport, chat.SetBotOption, chat.SetHookOption, chat.HoldScheduled,
		chat.ChangeUserGroup, chat.SetMailRelay, chat.RemoveEmail, chat.MailInvite, chat.ResendInvite,
		chat.ResumeProgram, chat.ReleaseName, chat.SetSlashCommand:
		return m.expected.auditPrefix != "", m.expected.auditPrefix != ""
	case chat.SetRole, chat.Suspend, chat.Resume, chat.ResetPassword, chat.SetPassword, chat.CreateInvite,
		chat.RevokeInvite, chat.CreateReset,
		chat.UseReset, chat.Set, chat.SetBucket, chat.ConfirmRestore, chat.LoseFiles, chat.SetDomain,
		chat.RenewCertificates, chat.AgeImports, chat.ResumeMail:
		return true, true
	case chat.DeleteUser, chat.ManageRoom, chat.CleanRooms, chat.EndDevices, chat.ChangeRoom, chat.ConfigureRoom:
		// These are audited only if the caller's role made a difference.
		return false, m.expected.caller == nil || m.expected.caller.admin.at(m.stamp.Index-1)
	}
	return false, false
}

// compareAuditLine checks that an entry adds the expected line to the audit log, and that the line quotes no message
// text.
func (m *Model) compareAuditLine(e *Entry, got *chat.Outcome) {
	_, operated := e.Command.(chat.ByOperator)
	byToken := !e.Numbered && !operated && m.expected.caller != nil
	must, may := m.isAudited(e.Command)
	hasActor := e.Numbered || operated || byToken
	if m.expected.result.Code != chat.OK || !hasActor {
		must = false
		may = false
	}
	rows := writtenRows(got, "admin_action")
	wrong := func(is string) {
		m.mismatch(ofErasure, "an entry's audit log record differs from the chat model",
			textDifference(is, m.expected.auditPrefix),
			"entry", m.entryText(m.stamp.Index))
	}
	if len(rows) < valueIf(must, 1) || len(rows) > valueIf(may, 1) {
		wrong(fmt.Sprint(len(rows), " lines"))
	}
	for _, r := range rows {
		a := chat.ActionOf(r)
		by := ""
		read := cmp.Or(e.Evidence.Message, &chat.Message{})
		if d := m.devices[e.Device]; e.Numbered && d != nil {
			by = d.Account.Name
		} else if byToken {
			by = m.expected.caller.Name
		}
		quotes := m.MessageOf(read.Index) != nil && a.Text != m.expected.auditPrefix
		listed := a
		listed.Text = chat.CurrentWording(a.Text)
		m.auditLog = append(m.auditLog, listed)
		hasRightText := a.Text != "" && strings.HasPrefix(a.Text, m.expected.auditPrefix) && !quotes
		if a.Index != m.stamp.Index || a.By != by || !hasRightText {
			wrong(formatFields(&a))
		}
	}
}
