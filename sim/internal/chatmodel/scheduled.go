package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the commands for scheduled messages, reminders and status expiries (together, items), as specified
// in docs/internals/rules/later.md. scheduled_delivery.go covers what happens when an item is due, and scheduled_queries.go
// what its author sees.

// ScheduledItem is a scheduled message, a reminder or a status expiry. The model keeps it after it has ended.
type ScheduledItem struct {
	ID     chat.ScheduledID
	Kind   chat.ScheduledKind
	Author *Account

	// The recipient is one of the next three fields. Personal reminders and status expiries have none.
	Room    *Conversation // a room or group DM
	Partner *Account
	// futureGroupMembers is set if the recipient is a group DM that did not exist when the message was scheduled. It
	// lists the users with whom to create it.
	futureGroupMembers []*Account

	logRange
	to                  string // the recipient's name at scheduling time
	replyTo             uint64
	placement           chat.Placement
	subjectConversation *Conversation
	subjectSeq          uint64
	created             int64
	fields              versioned[ScheduledFields]
	// pendingNotice is what the author has yet to be told about this scheduled message or reminder, such as that it was
	// sent late.
	pendingNotice scheduledItemStatus
	sentTexts     []string // texts that were sent as messages

	groups []*UserGroup // user groups that the author mentioned
}

// ScheduledFields holds the fields of a scheduled message or reminder that can change over time.
type ScheduledFields struct {
	State   chat.ScheduledState
	Due     int64
	Repeat  chat.Repeat
	Body    string
	Files   chat.FileIDs
	Version uint64 // index of the author's last change

	cause       chat.Code
	label       string
	lastDue     int64
	sentIn      chat.ConversationID
	sentSeq     uint64
	forwardJump clockJump
}

// schedulerState is the cluster-wide state of scheduled messages, reminders and status expiries.
type schedulerState struct {
	items      []*ScheduledItem  // sorted by ID
	notices    []*expectedNotice // pending notices, oldest first
	hadNotices bool

	confirmedAt    uint64 // index of the last restore confirmation
	confirmedDate  int64  // date of the last restore confirmation
	confirmedEpoch uint64 // epoch of the last restore confirmation
}

const (
	maxReminderLength  = 4000
	maxScheduleAheadMs = 366 * dayMs
	// bytesPerItem is the text budget for each scheduled message or reminder that the max-scheduled limit allows.
	bytesPerItem   = 4096
	reminderPrefix = "Reminder: "
)

// ScheduledItems returns the scheduled messages, reminders and status expiries that currently exist, sorted by ID.
func (m *Model) ScheduledItems() []*ScheduledItem {
	return filter(m.scheduler.items, (*ScheduledItem).exists)
}

// AllScheduledItems returns all scheduled messages, reminders and status expiries, including ended ones, sorted by ID.
func (m *Model) AllScheduledItems() []*ScheduledItem { return m.scheduler.items }

// ScheduledItem returns the scheduled message, reminder or status expiry with an ID, even if it has ended, or nil.
func (m *Model) ScheduledItem(id chat.ScheduledID) *ScheduledItem {
	return firstMatch(m.scheduler.items, func(it *ScheduledItem) bool { return it.ID == id })
}

func (m *Model) itemsOf(a *Account, pos uint64) []*ScheduledItem {
	return filter(m.scheduler.items, func(it *ScheduledItem) bool { return it.Author == a && it.has(pos) })
}

// At returns the due time, text and state that the scheduled item has at a log position.
func (it *ScheduledItem) At(pos uint64) ScheduledFields { return it.fields.at(pos) }

// IsOwnReminder reports whether the item is a personal reminder, which only its author receives.
func (it *ScheduledItem) IsOwnReminder() bool { return it.Kind == chat.Reminder && it.to == "" }

func (it *ScheduledItem) exists() bool { return it != nil && it.until == 0 }

// Repeats reports whether the item is recurring.
func (t ScheduledFields) Repeats() bool { return t.Repeat != chat.Repeat{} }

// isAwaitingDismissal reports whether a one-off personal reminder has been sent, and is waiting to be snoozed or marked
// done.
func (t ScheduledFields) isAwaitingDismissal() bool { return t.State == chat.Reminded && t.Due == 0 }

func (m *Model) setScheduledFields(it *ScheduledItem, t ScheduledFields) {
	it.fields.set(m.stamp.Index, t)
	m.recordItemsChanged(it.Author)
}

func (m *Model) recordItemsChanged(a *Account) {
	if !slices.Contains(m.expected.itemsChanged, a) {
		m.expected.itemsChanged = append(m.expected.itemsChanged, a)
	}
}

// endItem ends a scheduled message or reminder, and removes its files unless they are attached to a sent message.
func (m *Model) endItem(it *ScheduledItem) {
	it.until = m.stamp.Index
	m.recordItemsChanged(it.Author)
	m.removeFiles(func(f *File) bool { return f.scheduledItem == it && f.Message == nil })
}

// endItemsOf ends the scheduled messages, reminders and status expiry of a deleted account.
func (m *Model) endItemsOf(a *Account) {
	m.dropNotices(a)
	for _, it := range slices.Backward(m.itemsOf(a, Now)) {
		m.observer.RecordMark(coverage.ItemErased)
		m.notifyManagers(it)
		it.until = m.stamp.Index
		m.recordItemsChanged(a)
	}
}

// statusExpiry returns an account's status expiry, or nil.
func (m *Model) statusExpiry(a *Account) *ScheduledItem {
	return firstMatch(m.itemsOf(a, Now), func(it *ScheduledItem) bool { return it.Kind == chat.StatusExpiry })
}

// cancelStatusExpiry cancels an account's status expiry, which a new status makes obsolete.
func (m *Model) cancelStatusExpiry(a *Account) {
	if it := m.statusExpiry(a); it != nil {
		m.endItem(it)
	}
}

// scheduleCommand runs a command about scheduled items. by is nil for the leader or an operator.
func (m *Model) scheduleCommand(e *Entry, by *Account, cmd chat.Command, got *chat.Outcome) chat.Result {
	m.expected.checker = ofLater
	switch c := cmd.(type) {
	case chat.Schedule:
		return m.scheduleItem(e, by, c)
	case chat.ChangeScheduled:
		return m.changeItem(e, by, c)
	case chat.ManageScheduled:
		return m.manageItem(e, by, c, got)
	case chat.HoldScheduled:
		return m.holdScheduled(by, c)
	case chat.ManageReminder:
		return m.manageReminder(e, by, c)
	case chat.Rewind:
		m.rewindReminder(c)
	case chat.Fire:
		return m.applyDueItem(e, c, got)
	case chat.TellWriter:
		a := m.Account(c.Account)
		if d := firstMatch(m.scheduler.notices,
			func(d *expectedNotice) bool { return d.recipient == a && d.joinedRoom != nil }); d != nil {
			return m.announceJoin(d)
		}
		m.notifyAuthor(a, got)
	}
	return chat.Result{}
}

// hasValidFields reports whether a command sets only the fields that its kind allows.
func hasValidFields(c chat.Schedule) bool {
	hasTarget := c.To != "" || c.ToUID != 0
	isAbout := c.About != chat.Where{}
	isPlain := c.ReplyTo == 0 && c.Placement == chat.InConversation && c.Files == ""
	if isAbout != (c.AboutSeq != 0) || c.Placement > chat.InBoth {
		return false
	}
	switch c.Kind {
	case chat.ScheduledMessage:
		return !isAbout
	case chat.Reminder:
		return isPlain && (!hasTarget || (c.To != "" && !isAbout))
	}
	return c.Kind == chat.StatusExpiry && isPlain && !hasTarget && !isAbout
}

func isValidRepeat(r chat.Repeat) bool {
	isZoneName := r.Zone != "" && len(r.Zone) <= 64 && !strings.ContainsFunc(r.Zone, func(c rune) bool {
		return c < ' ' || c > '~'
	})
	byWeek := r.Days >= 1 && r.Days <= 127 && r.MonthDay == 0 && r.Interval <= 52
	byMonth := r.Days == 0 && r.MonthDay >= 1 && r.MonthDay <= 31 && r.Interval <= 12
	isCycle := (r.Interval == 0 && r.Phase == 0) || (r.Interval >= 2 && r.Phase < r.Interval)
	isMinute := r.Minute >= 0 && r.Minute < minutesOfDay
	hasDays := byWeek || byMonth
	return isZoneName && isMinute && isCycle && hasDays
}

// validateDueTime validates a due time and recurrence. It trusts the leader's evidence only for the time zone that some
// servers don't know.
func (m *Model) validateDueTime(e *Entry, kind chat.ScheduledKind, due int64, r chat.Repeat) chat.Result {
	repeats := r != chat.Repeat{}
	isUnknown := ZoneSpans(r.Zone, 0, 0) == nil || (r.Zone == partlyKnownZone && e.Evidence.UnknownZone)
	label := cmp.Or(valueIf(repeats && (kind != chat.Reminder || !isValidRepeat(r)), "repeat"),
		valueIf(repeats && isUnknown, "zone"),
		valueIf(due <= m.stamp.Date, "past"), valueIf(due > m.stamp.Date+maxScheduleAheadMs, "max-ahead=366d"))
	return valueIf(label != "", chat.Result{Code: chat.BadTime, Label: label, Date: m.stamp.Date})
}

// validateItemText validates the text of a scheduled message or reminder.
func (m *Model) validateItemText(it *ScheduledItem, body string) chat.Result {
	switch {
	case it.Kind == chat.ScheduledMessage || (body == "" && it.subjectConversation == nil):
		return errorResult(m.validateBody(body))
	case !it.IsOwnReminder():
		return errorResult(m.validateBody(reminderPrefix + body))
	case isValidText(body) && len(body) > maxReminderLength && len(body) <= m.settings.maxBody:
		return chat.Result{Code: chat.TooLarge, Label: "reminder=4000"}
	}
	return errorResult(valueIf(body != "", m.validateBody(body)))
}

// checkScheduledLimits checks whether an account may create one more scheduled message or reminder, with a text of the
// given length.
func (m *Model) checkScheduledLimits(a *Account, length int) chat.Result {
	exceeds := func(limit string, have []*ScheduledItem) chat.Result {
		return valueIf(m.settings.limitReached(limit, len(have)), m.settings.limitError(limit, chat.TooManyScheduled))
	}
	return cmp.Or(exceeds("max-scheduled", m.itemsOf(a, Now)), exceeds("cluster-scheduled", m.ScheduledItems()),
		m.checkScheduledBytes(a, length))
}

// checkScheduledBytes checks whether the texts of an account's scheduled messages and reminders may grow by the given
// number of bytes.
func (m *Model) checkScheduledBytes(a *Account, more int) chat.Result {
	most := bytesPerItem * m.settings.limits["max-scheduled"]
	for _, it := range m.itemsOf(a, Now) {
		more += len(it.At(Now).Body)
	}
	return valueIf(more > most, chat.Result{Code: chat.TooManyScheduled, Label: unlessZero("scheduled-bytes=%d", most)})
}

func (m *Model) scheduleItem(e *Entry, by *Account, c chat.Schedule) chat.Result {
	if !hasValidFields(c) {
		return errorResult(chat.BadSchedule)
	}
	if r := m.validateDueTime(e, c.Kind, c.Due, c.Repeat); r.Code != chat.OK {
		return r
	}
	it := &ScheduledItem{ID: chat.ScheduledID(m.stamp.Index), Kind: c.Kind, Author: by,
		logRange: logRange{since: m.stamp.Index},
		created:  m.stamp.Date,
		replyTo:  c.ReplyTo, placement: c.Placement}
	r := m.resolveItemTarget(e, it, c)
	if replaces := c.Kind == chat.StatusExpiry && m.statusExpiry(by) != nil; r.Code == chat.OK && !replaces {
		r = m.checkScheduledLimits(by, len(c.Body))
	}
	if r.Code != chat.OK {
		return r
	}
	if c.Kind == chat.StatusExpiry {
		m.setProfile(by, chat.SetProfile{Parts: chat.ProfileStatus, Status: c.Body})
	}
	m.observer.RecordMark(coverage.ItemScheduled)
	m.markIf(by.IsIntegration(), coverage.ItemScheduledByBot)
	m.scheduler.items = append(m.scheduler.items, it)
	it.groups = m.groupsNamed(c.Body)
	m.attachFilesToItem(it, c.Files)
	m.setScheduledFields(it,
		ScheduledFields{State: chat.Pending, Due: c.Due, Repeat: c.Repeat, Body: c.Body, Files: c.Files,
			Version: m.stamp.Index})
	return chat.Result{Seq: uint64(it.ID), Date: c.Due}
}

// resolveItemTarget resolves the recipient of a new scheduled message, or the message that a new reminder refers to. It
// returns an error if that is invalid.
func (m *Model) resolveItemTarget(e *Entry, it *ScheduledItem, c chat.Schedule) chat.Result {
	switch {
	case c.Kind == chat.StatusExpiry:
		return cmp.Or(errorResult(valueIf(c.Body == "", chat.Empty)), validateTextLine("status", c.Body, 140))
	case c.Kind == chat.ScheduledMessage || c.To != "":
		return m.resolveRecipient(e, it, it.asSend(chat.Send{To: c.To, ToUID: c.ToUID}, c.Body, c.Files))
	case c.AboutSeq != 0:
		v, code := m.Find(it.Author, c.About, Now)
		if code != chat.OK {
			return errorResult(code)
		}
		it.subjectConversation = v
		it.subjectSeq = c.AboutSeq
		if it.subjectConversationName(Now) == "" {
			return errorResult(chat.NoSuchMessage)
		}
	}
	return m.validateItemText(it, c.Body)
}

// asSend adds the item's content to a Send that names its target.
func (it *ScheduledItem) asSend(c chat.Send, body string, files chat.FileIDs) chat.Send {
	c.Body = valueIf(it.Kind == chat.Reminder && body != "", reminderPrefix) + body
	c.ReplyTo = it.replyTo
	c.Placement = it.placement
	c.Files = files
	return c
}

// resolveRecipient resolves the recipient of a scheduled message or reminder. It returns any error that a Send would
// get now, except a full queue.
func (m *Model) resolveRecipient(e *Entry, it *ScheduledItem, c chat.Send) chat.Result {
	by := it.Author
	if _, code := m.filesToAttach(by, c, nil); code != chat.OK {
		return errorResult(code)
	}
	if c.Placement != chat.InConversation {
		root, code := m.findTargetMessage(e, by, chat.Where{Name: c.To}, c.ReplyTo)
		if code != chat.OK {
			return errorResult(code)
		}
		if root.Placement != chat.InConversation {
			return chat.Result{Code: chat.IsReply, Seq: root.ReplyTo}
		}
	}
	switch {
	case isRoomName(c.To):
		it.Room = m.findRoom(chat.Where{Name: c.To}, Now)
	case !isGroupName(c.To):
		it.Partner = m.findVisible(by, c.To, Now)
		it.to = cmp.Or(it.Partner, &Account{}).Name
		return m.validateDirectMessage(by, it.Partner, c)
	default:
		people, v, code := m.resolveGroupDM(by, c.To, Now)
		if code != chat.OK {
			return errorResult(code)
		}
		it.Room = v
		if v == nil {
			it.futureGroupMembers = people
			it.to = groupName(people)
			return m.validateNewGroupDM(by, people, c)
		}
	}
	it.to = cmp.Or(it.Room, &Conversation{}).Name
	return m.validateRoomMessage(by, it.Room, c)
}

// attachFilesToItem attaches these files to a scheduled message, and removes its other files.
func (m *Model) attachFilesToItem(it *ScheduledItem, files chat.FileIDs) {
	m.removeFiles(func(f *File) bool { return f.scheduledItem == it && !slices.Contains(files.List(), f.file.ID) })
	for _, id := range files.List() {
		if f := m.File(id); f.scheduledItem == nil {
			f.scheduledItem = it
			f.attachedAt = m.stamp.Index
			m.expectFileRowChange(f)
		}
	}
}

// ownItem returns the scheduled message or reminder with an ID if it belongs to the account and can still be changed,
// or nil.
func (m *Model) ownItem(by *Account, id chat.ScheduledID) *ScheduledItem {
	it := m.ScheduledItem(id)
	if it == nil || it.Author != by {
		return nil
	}
	isGone := !it.exists() || it.At(Now).State == chat.SentLate
	m.markIf(isGone && it.sentTexts != nil, coverage.ItemGone)
	return valueIf(!isGone, it)
}

func (m *Model) changeItem(e *Entry, by *Account, c chat.ChangeScheduled) (r chat.Result) {
	it := m.ownItem(by, c.ID)
	if it == nil || it.At(Now).isAwaitingDismissal() {
		return errorResult(chat.Gone)
	}
	t := it.At(Now)
	newText := c.Parts&chat.ScheduledText != 0
	isOfOtherKind := (newText && it.Kind == chat.StatusExpiry) || (c.Files != "" && it.Kind != chat.ScheduledMessage)
	if c.Parts == 0 || c.Parts > 3 || isOfOtherKind {
		return errorResult(chat.BadSchedule)
	}
	if c.Parts&chat.ScheduledTime != 0 {
		r = m.validateDueTime(e, it.Kind, c.Due, c.Repeat)
		t = t.pendingAt(c.Due)
		t.Repeat = c.Repeat
		t.forwardJump = clockJump{}
	}
	if newText {
		_, code := m.filesToAttach(by, chat.Send{Body: c.Body, Files: c.Files}, it)
		grown := len(c.Body) - len(t.Body)
		r = cmp.Or(r, errorResult(code), m.validateItemText(it, c.Body),
			valueIf(grown > 0, m.checkScheduledBytes(by, grown)))
		t.Body = c.Body
		t.Files = c.Files
	}
	if r.Code != chat.OK {
		return r
	}
	m.observer.RecordMark(coverage.ItemChanged)
	if newText {
		it.groups = m.groupsNamed(c.Body)
	}
	m.attachFilesToItem(it, t.Files)
	return m.reschedule(it, t)
}

func (t ScheduledFields) pendingAt(due int64) ScheduledFields {
	t.State = chat.Pending
	t.Due = due
	t.cause = chat.OK
	t.label = ""
	return t
}

// reschedule changes a scheduled message or reminder at its author's request. A delivery that the leader proposed for
// the old version then has no effect.
func (m *Model) reschedule(it *ScheduledItem, t ScheduledFields) chat.Result {
	t.Version = m.stamp.Index
	it.pendingNotice = ""
	m.setScheduledFields(it, t)
	return chat.Result{Seq: uint64(it.ID), Date: t.Due}
}

func (m *Model) manageItem(e *Entry, by *Account, c chat.ManageScheduled, got *chat.Outcome) chat.Result {
	it := m.ownItem(by, c.ID)
	if it == nil {
		return errorResult(chat.Gone)
	}
	switch t := it.At(Now); {
	case t.isAwaitingDismissal() && (c.Op == chat.CancelScheduled || c.Op == chat.SendScheduledNow):
		return errorResult(chat.Gone)
	case c.Op == chat.CancelScheduled:
		m.observer.RecordMark(coverage.ItemCancelled)
		m.endItem(it)
	case c.Op == chat.SendScheduledNow && it.Kind != chat.StatusExpiry:
		return m.sendNow(e, it, got)
	case c.Op == chat.PutOffReminder && it.IsOwnReminder():
		if r := m.validateDueTime(e, it.Kind, c.Due, chat.Repeat{}); r.Code != chat.OK {
			return r
		}
		m.observer.RecordMark(coverage.ReminderSnoozed)
		t.forwardJump = clockJump{}
		return m.reschedule(it, t.pendingAt(c.Due))
	case c.Op != chat.ReminderDone || (!it.IsOwnReminder() && !t.Repeats()):
		return errorResult(chat.BadSchedule)
	case t.Repeats() && t.State == chat.Held && t.label == "review":
		it.pendingNotice = ""
		m.setScheduledFields(it, t)
	case t.Due == 0 || !t.Repeats():
		m.observer.RecordMark(coverage.ReminderDone)
		m.endItem(it)
	default:
		it.pendingNotice = ""
		m.setScheduledFields(it, t.pendingAt(t.Due))
	}
	return chat.Result{Seq: uint64(it.ID)}
}
