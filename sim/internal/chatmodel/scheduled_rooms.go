package chatmodel

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models the repeating reminders that belong to a room, as specified in docs/internals/rules/later.md.

// repeatsInRoom reports whether the item is a repeating reminder in a room that is neither archived nor deleted.
func (it *ScheduledItem) repeatsInRoom(pos uint64) bool {
	v := it.Room
	isInRoom := v != nil && !v.IsGroup() && v.Active(pos) && !v.Deleted(pos)
	return isInRoom && it.has(pos) && it.At(pos).Repeats()
}

// BelongsToRoom reports whether the item is a repeating reminder that has posted in its room by a log position.
func (it *ScheduledItem) BelongsToRoom(pos uint64) bool {
	return it.repeatsInRoom(pos) && it.At(pos).sentSeq != 0
}

func (it *ScheduledItem) isManagedBy(a *Account, pos uint64) bool {
	if !it.BelongsToRoom(pos) {
		return false
	}
	isLeftBehind := it.Author.suspended.at(pos) && a.admin.at(pos) && it.Room.readableBy(a, pos)
	return isLeftBehind || it.Room.ManagedBy(a, pos)
}

// listRoomReminders returns the reminders that an account manages, in one room or in all, without their texts. It
// identifies a reminder's last message only to users who may read it.
func (m *Model) listRoomReminders(a *Account, q replica.ListRoomReminders, pos uint64) response {
	only := m.findRoom(q.Room, pos)
	if q.Room != (chat.Where{}) && (only == nil || (!only.readableBy(a, pos) && !only.ManagedBy(a, pos))) {
		return response{code: chat.NoSuchRoom}
	}
	items, more := pageOf(filter(m.scheduler.items, func(it *ScheduledItem) bool {
		return it.ID > q.After && (only == nil || it.Room == only) && it.isManagedBy(a, pos)
	}), q.Limit, 100, 500)
	list := &replica.ScheduledList{More: more}
	for _, it := range items {
		t := it.At(pos)
		v := it.Room
		s := chat.Scheduled{ID: it.ID, Kind: chat.Reminder, State: chat.Failed, Due: t.Due, Repeat: t.Repeat,
			Created: it.created, To: v.name.at(pos), ToUID: chat.UID(v.ID), LastDue: t.lastDue, Author: it.Author.Name}
		if t.Due != 0 {
			s.State = chat.Pending
		}
		if v.readableBy(a, pos) && t.sentSeq >= v.FirstReadableSeq(a, pos) {
			s.SentIn = t.sentIn
			s.SentSeq = t.sentSeq
		}
		m.observer.RecordMark(coverage.RoomReminderListed)
		list.List = append(list.List, s)
	}
	return response{scheduled: list}
}

func (m *Model) manageReminder(e *Entry, by *Account, c chat.ManageReminder) (r chat.Result) {
	it := m.ScheduledItem(c.ID)
	if !it.exists() {
		return errorResult(chat.Gone)
	}
	skipsOwn := it.Author == by && c.Op == chat.SkipReminder
	if !skipsOwn && (!it.isManagedBy(by, Now) || m.findRoom(chat.Where{Name: c.Room}, Now) != it.Room) {
		return errorResult(chat.Gone)
	}
	var did string
	switch c.Op {
	case chat.SkipReminder:
		r = m.skipOccurrence(it, c.Due)
		did = "was skipped by "
	case chat.CancelReminder:
		m.endItem(it)
		r.Seq = uint64(it.ID)
		did = "was cancelled by "
	case chat.TakeOverReminder:
		r = m.takeOverReminder(e, by, it, c)
		did = "was taken over by "
	default:
		return errorResult(chat.BadSchedule)
	}
	if r.Code == chat.OK && it.Author != by {
		m.expectNotice(usersResponsibleFor(it.Author), it, it.title(), did+by.Name)
	}
	return r
}

func (m *Model) skipOccurrence(it *ScheduledItem, next int64) chat.Result {
	switch t := it.At(Now); {
	case !t.Repeats() || t.Due == 0:
		return errorResult(chat.BadSchedule)
	case next <= t.Due || next <= m.stamp.Date:
		return chat.Result{Code: chat.BadTime, Label: "past", Date: m.stamp.Date}
	case next > m.stamp.Date+3*maxScheduleAheadMs:
		return chat.Result{Code: chat.BadTime, Label: "max-ahead=1098d", Date: m.stamp.Date}
	default:
		m.observer.RecordMark(coverage.ReminderSkipped)
		t.Due = next
		m.setScheduledFields(it, t)
		return chat.Result{Seq: uint64(it.ID), Date: next}
	}
}

func (m *Model) takeOverReminder(e *Entry, by *Account, old *ScheduledItem, c chat.ManageReminder) chat.Result {
	was := old.At(Now)
	r := m.scheduleItem(e, by,
		chat.Schedule{Kind: chat.Reminder, Due: c.Due, Repeat: was.Repeat, To: old.Room.Name, Body: c.Body})
	if r.Code == chat.OK {
		m.observer.RecordMark(coverage.RoomReminderTaken)
		it := m.ScheduledItem(chat.ScheduledID(r.Seq))
		t := it.At(Now)
		t.sentIn = was.sentIn
		t.sentSeq = was.sentSeq
		m.setScheduledFields(it, t)
		m.endItem(old)
	}
	return r
}

// notifyManagers tells a room's managers that a reminder has stopped without its author cancelling it.
func (m *Model) notifyManagers(it *ScheduledItem) {
	if it.BelongsToRoom(Now) {
		m.observer.RecordMark(coverage.RoomReminderStopped)
		others := m.notifiedManagers(it.Room, it.Author)
		m.expectNotice(others, it, it.title(), fmt.Sprintf("%s, set by %s, has stopped", it.Room.Name, it.Author.Name))
	}
}

// roomRemindersOf returns a's repeating room reminders for ListBelongings, as by sees them.
func (m *Model) roomRemindersOf(a, by *Account, pos uint64) (list []chat.LeftReminder) {
	for _, it := range m.itemsOf(a, pos) {
		if it.repeatsInRoom(pos) {
			isKnown := it.Room.readableBy(by, pos) || it.Room.ownedBy(a, pos)
			list = append(list,
				chat.LeftReminder{ID: valueIf(it.BelongsToRoom(pos), it.ID), Room: valueIf(isKnown, it.Room.name.at(pos))})
		}
	}
	return list
}
