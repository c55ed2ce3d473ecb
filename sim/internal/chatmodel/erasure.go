package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/row"
	"parley/sim/internal/coverage"
)

// This file models retention, room deletion, account erasure and the leader's sweeps, as specified in
// docs/internals/rules/erasure.md. The model keeps every text, so that the "erasure" checker can search the disks for texts
// that must be gone.

// ErasedThrough returns the sequence number up to which the conversation's messages are erased at a log position.
func (v *Conversation) ErasedThrough(pos uint64) uint64 { return v.erased.at(pos) }

// SweptThrough returns the sequence number up to which the rows of erased messages have been deleted.
func (v *Conversation) SweptThrough() uint64 { return v.sweptThrough }

// Deleted reports whether the conversation is a deleted room at a log position.
func (v *Conversation) Deleted(pos uint64) bool { return v.deletedAt != 0 && v.deletedAt <= pos }

// Erased reports whether the account's messages are erased at a log position. a may be nil.
func (a *Account) Erased(pos uint64) bool { return a != nil && a.erasedAt != 0 && a.erasedAt <= pos }

// IsErased reports whether a message is erased at a log position, either with the start of its conversation or with its
// author.
func (m *Model) IsErased(msg *Message, pos uint64) bool {
	return msg.Seq <= m.Conversation(msg.Conversation).ErasedThrough(pos) || m.ownerOf(msg).Erased(pos)
}

// Retention returns a conversation's effective retention period at a log position, or 0 if it has none.
func (m *Model) Retention(v *Conversation, pos uint64) time.Duration {
	if v.Importing(pos) {
		return 0
	}
	return time.Duration(max(cmp.Or(v.retention.at(pos), m.retention.at(pos)), 0)) * time.Second
}

// retentionTarget returns the room that a SetRetention applies to at a log position, or nil for the whole cluster.
func (m *Model) retentionTarget(c chat.SetRetention, pos uint64) (*Conversation, chat.Code) {
	const longest = 36_500 * 24 * 3600
	if c.Cluster == (c.Room != 0) || c.Seconds > longest || c.Seconds < valueIf[int64](!c.Cluster, -1) {
		return nil, chat.BadRetention
	}
	if c.Cluster {
		return nil, chat.OK
	}
	v := m.findRoom(chat.Where{ID: c.Room}, pos)
	return v, valueIf(!v.isRoom(pos), chat.NoSuchRoom)
}

func (m *Model) setRetention(by *Account, c chat.SetRetention) chat.Result {
	v, code := m.retentionTarget(c, Now)
	if code != chat.OK {
		return errorResult(code)
	}
	own := &m.retention
	of := "the cluster"
	if v != nil {
		own = &v.retention
		of = v.Name
	}
	shortens := func(r *moderationReport) bool {
		in := m.Conversation(r.message.Conversation)
		before := cmp.Or(in.retention.now(), m.retention.now())
		after := cmp.Or(valueIf(in == v, c.Seconds), valueIf(in != v, in.retention.now()), valueIf(v == nil, c.Seconds),
			valueIf(v != nil, m.retention.now()))
		return r.isAbout(by) && after > 0 && (before <= 0 || after < before)
	}
	if m.Level() < levelLastingReports && firstMatch(m.openReports(Now), shortens) != nil {
		return chat.Result{Code: chat.NotAllowed, Label: chat.ReportedLabel}
	}
	if own.now() != c.Seconds {
		own.set(m.stamp.Index, c.Seconds)
		m.expected.changesErasure = true
		m.expected.auditPrefix = "set the retention of " + of + " to "
	}
	return chat.Result{Conversation: c.Room}
}

// expireMessages erases the messages whose retention period has passed. It decides by the model's own message
// timestamps instead of trusting the leader's.
func (m *Model) expireMessages(c chat.ExpireMessages) {
	for _, item := range c.Items {
		v := m.Conversation(item.Conversation)
		if v == nil || item.Through <= v.ErasedThrough(Now) || item.Through > v.Last() {
			continue
		}
		stored := v.Messages[item.Through-1]
		keep := m.Retention(v, Now)
		if item.Time != stored.Time {
			m.fail(ofErasure, "the leader attached the wrong time for a message to an entry",
				"entry", m.entryText(m.stamp.Index), "message", m.messageText(&stored.Message))
		}
		if keep == 0 || m.stamp.Time-stored.Time < int64(keep) {
			m.observer.RecordMark(coverage.ExpiryOvertaken)
			continue
		}
		m.observer.RecordMark(coverage.MessagesExpired)
		m.markIf(firstMatch(v.Messages[item.Through:], func(msg *Message) bool {
			return msg.threadRoot() != 0 && msg.threadRoot() <= item.Through
		}) != nil, coverage.ReplyOutlivesRoot)
		m.eraseThrough(v, item.Through)
	}
}

// eraseThrough erases a conversation's messages up to a sequence number, and counts them as read and delivered. A read
// marker that has counted the member's own older messages moves past all of those too.
func (m *Model) eraseThrough(v *Conversation, through uint64) {
	v.erased.set(m.stamp.Index, through)
	for _, member := range v.Members {
		member.delivered = max(member.delivered, through)
		m.advanceReadMark(member, through)
	}
	m.invalidateUpdate(v, nil)
	m.dropErasedAlertsAndReports(nil)
}

// dropErasedAlertsAndReports ends the pending notifications and moderation reports about messages that are now erased.
// It also closes the reports that the given account has filed, except that those about the caller only lose their
// reasons. From feature level 14, a report outlives a message that is erased with the start of its conversation.
func (m *Model) dropErasedAlertsAndReports(by *Account) {
	m.expected.changesErasure = true
	survives := func(r *moderationReport) bool { return r.isAbout(m.expected.caller) }
	for _, r := range filter(m.openReports(Now), func(r *moderationReport) bool { return r.by == by && survives(r) }) {
		r.reason.set(m.stamp.Index, "")
	}
	for _, a := range m.accounts {
		m.endAlerts(a, coverage.AlertErased, func(alert *Alert) bool { return m.IsErased(alert.Message, Now) })
	}
	isErased := func(r *moderationReport) bool {
		hasExpired := m.Level() < levelLastingReports && m.IsErased(r.message, Now)
		return (r.by == by && !survives(r)) || hasExpired || m.ownerOf(r.message).Erased(Now)
	}
	m.markIf(m.closeReports(isErased), coverage.ReportErased)
}

// validateRoomDeletion returns the error for deleting a room. v may be nil or already deleted.
func validateRoomDeletion(v *Conversation, pos uint64) chat.Code {
	if !v.isRoom(pos) {
		return chat.NoSuchRoom
	}
	return valueIf(v.key.at(pos) == general && v.Active(pos), chat.NotAllowed)
}

func (m *Model) deleteRoom(by *Account, c chat.DeleteRoom) chat.Result {
	v := m.Conversation(c.Room)
	own := firstMatch(m.openReports(Now),
		func(r *moderationReport) bool { return r.message.Conversation == c.Room && r.isAbout(by) })
	switch code := validateRoomDeletion(v, Now); {
	case code != chat.OK:
		return errorResult(code)
	case lowerASCII(c.Name) != v.key.now():
		return errorResult(chat.NotConfirmed)
	case own != nil && m.Level() < levelLastingReports:
		return chat.Result{Code: chat.NotAllowed, Label: chat.ReportedLabel}
	case v.Deleted(Now):
		return chat.Result{Conversation: v.ID}
	}
	m.observer.RecordMark(coverage.RoomDeleted)
	m.markIf(v.Importing(Now), coverage.ImportAbandoned)
	r := chat.Result{Conversation: v.ID, Discarded: v.Last() - v.ErasedThrough(Now)}
	m.expected.auditPrefix = fmt.Sprintf("deleted the room %s with %d message", v.Name, r.Discarded)
	m.removeRoom(v, by)
	return r
}

// removeRoom deletes a room, and closes its reports except those about by, which may be nil.
func (m *Model) removeRoom(v *Conversation, by *Account) {
	m.archive(v)
	for _, member := range v.Members {
		m.removeMember(member, true)
	}
	m.discardItems(func(_ *PrivateItem, item chat.PrivateItem) bool {
		return item.Conversation == v.ID && item.Kind != chat.PrivateForm
	})
	v.deletedAt = m.stamp.Index
	m.endHooks(func(p *Integration) bool { return p.Room == v })
	m.eraseThrough(v, v.Last())
	closes := func(r *moderationReport) bool { return r.message.Conversation == v.ID && !r.isAbout(by) }
	m.markIf(m.closeReports(closes), coverage.ReportErased)
}

func (m *Model) eraseUser(by *Account, c chat.EraseUser) (r chat.Result) {
	a := m.Account(c.UID)
	switch {
	case a == nil || a.lowerName != lowerASCII(c.Name):
		return errorResult(chat.NoSuchUser)
	case a == by:
		return errorResult(chat.Yourself)
	case a.Exists():
		m.endSharedInvites(a)
		r = m.deleteAccount(a)
	}
	r.UID = a.UID
	if !a.Erased(Now) {
		m.expected.auditPrefix = "erased the account " + a.Name
		m.eraseAccount(a)
	}
	return r
}

// eraseAccount erases the texts and reactions of a deleted account. The affected messages keep the log position at
// which their reactions, pin or thread last changed.
func (m *Model) eraseAccount(a *Account) {
	m.observer.RecordMark(cmp.Or(valueIf(a.until == m.stamp.Index, coverage.AccountErased), coverage.DeletedAccountErased))
	a.erasedAt = m.stamp.Index
	m.requestSweep()
	m.setToken(a.integration, chat.InviteHash{})
	for _, v := range m.conversations {
		for _, msg := range filter(v.Messages, func(msg *Message) bool { return m.ownerOf(msg) == a }) {
			msg.Edits = append(msg.Edits, Edit{Index: m.stamp.Index, authorErased: true})
		}
	}
	for _, msg := range m.messagesWithActivity {
		t := *msg.activityAt(Now)
		own := m.ownerOf(msg) == a
		left := slices.DeleteFunc(slices.Clone(t.reactions), func(r reaction) bool { return own || r.by == a })
		if len(left) < len(t.reactions) || (own && t.pinnedBy != nil) {
			m.markIf(!own, coverage.ReactionErased)
			t.reactions = left
			t.pinnedBy = valueIf(!own, t.pinnedBy)
			t.emoji = slices.DeleteFunc(slices.Clone(t.emoji), func(emoji string) bool {
				return len(t.reactors(emoji)) == 0
			})
			msg.activity.set(m.stamp.Index, &t)
			if len(msg.storedActivity) > 0 {
				msg.activityBeforeErasure = msg.storedActivity[len(msg.storedActivity)-1]
			}
		}
	}
	m.dropErasedAlertsAndReports(a)
}

// applyRowSweep applies a step of the sweep that deletes rows. It affects no response, except through file quotas.
func (m *Model) applyRowSweep(c chat.DeleteErased) {
	v := m.Conversation(c.Conversation)
	if v == nil || c.From != v.sweptThrough+1 || c.To < c.From || c.To > v.ErasedThrough(Now) {
		return
	}
	m.observer.RecordMark(coverage.RowsSwept)
	v.sweptThrough = c.To
	for _, msg := range v.Messages[c.From-1 : c.To] {
		m.sweepText(msg)
	}
}

func (m *Model) sweepText(msg *Message) {
	msg.sweptAt = cmp.Or(msg.sweptAt, m.stamp.Index)
	m.markIf(m.removeFiles(func(f *File) bool { return f.Message == msg }) > 0, coverage.FileErased)
}

// IsSweeping reports whether the sweep that blanks erased texts is running.
func (m *Model) IsSweeping() bool { return m.sweepStart != 0 }

// requestSweep starts the sweep that blanks erased texts. All requests that arrive during a sweep share one further
// sweep.
func (m *Model) requestSweep() {
	m.needsAnotherSweep = m.IsSweeping()
	m.sweepStart = cmp.Or(m.sweepStart, m.stamp.Index)
}

// applyTextSweep applies one step of the background sweep that blanks erased texts in the database. A step that belongs
// to another sweep has no effect.
func (m *Model) applyTextSweep(e *Entry, c chat.BlankErased, got *chat.Outcome) {
	current := m.IsSweeping() && c.Walk == m.sweepStart
	if got.Swept != current {
		m.mismatch(ofErasure, "a sweep step must take effect if and only if it belongs to the running sweep",
			textDifference(fmt.Sprint(got.Swept), fmt.Sprint(current)),
			"entry", m.entryText(m.stamp.Index))
	}
	if current && c.Done == (chat.Cursor{}) {
		m.sweepStart = valueIf(m.needsAnotherSweep, m.stamp.Index)
		m.needsAnotherSweep = false
	}
	for _, b := range valueIf(current, c.Messages) {
		switch msg := m.MessageOf(b.Message.Index); {
		case !b.Text || msg.Seq <= m.Conversation(msg.Conversation).ErasedThrough(Now):
		case m.ownerOf(msg).Erased(Now):
			m.observer.RecordMark(coverage.TextBlanked)
			m.sweepText(msg)
		case len(msg.Edits) == 0 && msg.Edited == 0:
			// An imported edit also has its own row.
			m.fail(ofErasure, "the erasure sweep blanked the text of a message that is not erased",
				"entry", m.entryText(m.stamp.Index), "message", m.messageText(&msg.Message))
		default:
			m.observer.RecordMark(coverage.OlderEditBlanked)
		}
	}
	activities, _, _ := chat.ActivitiesOf(writtenRows(got, "activity", "activity_key"))
	for i := range activities {
		m.observer.RecordMark(coverage.ActivitySwept)
		msg := m.MessageOf(activities[i].Message)
		msg.storedActivity = append(msg.storedActivity, activities[i].Bytes)
		m.compareShownActivity(ofErasure, e, msg, &activities[i])
	}
}

// FindUnerasedMessage returns a message whose rows still contain an erased account's text or reaction and are not about
// to be deleted, or nil. It needs the in-memory tables, because an unfinished import keeps copies of reactions there.
func (m *Model) FindUnerasedMessage(hot []row.Row) *Message {
	for _, r := range hot {
		if r.Table.Name != "imported_thread" {
			continue
		}
		if msg := m.MessageOf(uint64(r.Values[2].Int)); msg != nil && msg.activityBeforeErasure != "" &&
			msg.activityBeforeErasure == r.Values[4].Str {
			return msg
		}
	}
	for _, v := range m.conversations {
		for _, msg := range v.Messages[v.ErasedThrough(Now):] {
			author := m.ownerOf(msg)
			hasText := author.Erased(Now) && msg.sweptAt == 0 && msg.At(author.erasedAt-1).Body != ""
			if hasText ||
				(msg.activityBeforeErasure != "" && msg.activityBeforeErasure == msg.storedActivity[len(msg.storedActivity)-1]) {
				return msg
			}
		}
	}
	return nil
}

// writtenRows returns the rows that an entry writes to the given tables.
func writtenRows(got *chat.Outcome, tables ...string) (rows []row.Row) {
	for _, e := range got.Effects {
		if e.Op != row.Delete && slices.Contains(tables, e.Row.Table.Name) {
			rows = append(rows, e.Row)
		}
	}
	return rows
}

// ErasedText is a text that nobody may read any more.
type ErasedText struct {
	Text string
	Gone uint64 // index from which no row may contain the text; Now if unknown
	// Reported is set while an open report keeps the text.
	Reported bool
}

// ErasedTexts returns all erased texts except notices, whose texts are not unique.
func (m *Model) ErasedTexts() (list []ErasedText) {
	for _, v := range m.conversations {
		erasedThrough := v.ErasedThrough(Now)
		for _, msg := range v.Messages {
			if msg.Notice || msg.Author == 0 || (len(msg.Edits) == 0 && msg.Seq > erasedThrough) {
				continue
			}
			versions := msg.versions()
			for i, e := range versions {
				if e.Body != "" && (i+1 < len(versions) || msg.Seq <= erasedThrough) {
					gone := min(m.overwrittenAt(versions[i+1:]), cmp.Or(msg.sweptAt, Now))
					kept := m.textRetainedUntil(e.Body)
					list = append(list, ErasedText{Text: e.Body, Gone: max(gone, kept), Reported: kept == Now})
				}
			}
		}
	}
	return append(list, m.erasedItemTexts()...)
}

// versions returns the original text followed by all edits.
func (msg *Message) versions() []Edit {
	return append([]Edit{{Index: msg.Index, Body: msg.Body}}, msg.Edits...)
}

// overwrittenAt returns the index of the first edit that removes all earlier texts from the rows, or Now if none does.
func (m *Model) overwrittenAt(edits []Edit) uint64 {
	for _, e := range edits {
		if !e.authorErased {
			return e.Index
		}
	}
	return Now
}
