package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
)

// A recurring reminder belongs to its room once it has posted there (see docs/internals/rules/later.md). The room's managers can then
// list it, cancel it, skip an occurrence or take it over. They never see its Body, which the author may have changed
// since.

// maxSkipMs limits how far ahead repeated skips can move a reminder. It is long enough to skip one occurrence of a
// yearly reminder.
const maxSkipMs = 3 * maxAheadMs

// ManageReminder acts on a recurring reminder, and notifies its author unless that is the caller. It is rejected with
// Gone unless the reminder is in the caller's Schedules.RoomReminders. Authors can also skip any of their own reminders.
//
// Result.Seq is the reminder's ID, which changes with a takeover. Result.Date is its next due time.
type ManageReminder struct {
	ID ScheduledID
	Op ReminderOp
	// Room is the name of the reminder's room. It is ignored when authors skip their own reminder.
	Room string
	// Due is the next due time after a skip or takeover. The caller calculates it with Repeat.Next.
	Due int64
	// Body is the reminder's text after a takeover. The caller supplies it, so that nothing that the caller has not
	// seen is posted in the caller's name.
	Body string
}

// ReminderOp is the operation of a ManageReminder.
type ReminderOp uint8

// The operations.
const (
	SkipReminder     ReminderOp = iota + 1 // postpones it to Due, which must be after its current due time
	CancelReminder                         // deletes it
	TakeOverReminder                       // replaces it with the caller's own, with the same recurrence
)

func (c ManageReminder) info() Info {
	return Info{Kind: 230, Name: "managereminder", Level: Level11, From: FromAccounts, Rate: Writing,
		Bytes: len(c.Body), WhenDiskIsShort: c.Op == CancelReminder}
}

func (c ManageReminder) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	v.Byte(&c.Op)
	v.Text(&c.Room)
	v.Signed(&c.Due)
	v.Text(&c.Body)
	return c
}

func (c ManageReminder) apply(s *State, x execution) {
	l := &s.schedules
	by := x.caller()
	it := c.target(l, by)
	if it == nil {
		x.out.Result.Code = Gone
		return
	}
	var news string
	switch c.Op {
	case SkipReminder:
		c.skip(l, x, *it)
		news = fmt.Sprintf("was skipped by %s. It comes again at its next time.", by.name)
	case CancelReminder:
		l.eraseItem(x.at, it, x.out)
		x.out.Result.Seq = uint64(it.ID)
		news = fmt.Sprintf("was cancelled by %s, who manages the room.", by.name)
	case TakeOverReminder:
		c.takeOver(l, x, it)
		news = fmt.Sprintf("was taken over by %s, who manages the room.", by.name)
	default:
		x.out.Result.Code = BadSchedule
	}
	if writer := s.byUID(it.account); x.out.Result.Code == OK && writer != by {
		l.queueNotice(s.responsibleUsers(writer), l.noticeHeading(it, it.Due)+news)
	}
}

// target returns the reminder that c names, or nil if the caller may not act on it.
func (c ManageReminder) target(l *Schedules, by *account) *scheduledItem {
	if own := l.find(by.uid, c.ID); own != nil && c.Op == SkipReminder {
		return own
	}
	it := lookup(l.s.schedules.roomReminders, c.ID, compareScheduledID)
	if it == nil || !l.isManagedBy(it, by) || l.s.rooms.find(Where{Name: c.Room}) != l.targetRoom(it) {
		return nil
	}
	return it
}

// skip postpones a recurring reminder. It keeps the reminder's version, so that a cluster restored from a backup still
// treats it as inherited and withholds it. The new due time invalidates any Fire in flight.
func (c ManageReminder) skip(l *Schedules, x execution, it scheduledItem) {
	switch {
	case !it.repeats() || it.Due == 0:
		x.out.Result.Code = BadSchedule
	case c.Due <= max(it.Due, x.at.Date): // the reminder was posted or skipped since the caller read it
		x.out.Result = Result{Code: BadTime, Label: "past", Date: x.at.Date}
	case c.Due-maxSkipMs > x.at.Date:
		x.out.Result = Result{Code: BadTime, Label: fmt.Sprintf("max-ahead=%dd", maxSkipMs/dayMs), Date: x.at.Date}
	default:
		it.Due = c.Due
		l.put(it, x.out)
		x.out.Result = Result{Seq: uint64(it.ID), Date: it.Due}
	}
}

// takeOver replaces a reminder with one of the caller's own. The new reminder inherits the old one's SentIn and
// SentSeq, so that it belongs to the room from the start.
func (c ManageReminder) takeOver(l *Schedules, x execution, old *scheduledItem) {
	Schedule{Kind: Reminder, Due: c.Due, Repeat: old.Repeat, To: l.targetRoom(old).name, Body: c.Body}.apply(l.s, x)
	if x.out.Result.Code != OK {
		return
	}
	it := *l.find(x.caller().uid, ScheduledID(x.at.Index))
	it.SentIn = old.SentIn
	it.SentSeq = old.SentSeq
	l.put(it, x.out)
	l.eraseItem(x.at, old, x.out)
}

func (it *scheduledItem) repeatsInRoom() bool { return it.repeats() && IsRoom(it.To) }
func (it *scheduledItem) belongsToRoom() bool { return it.repeatsInRoom() && it.SentSeq != 0 }

// isManagedBy reports whether an account may manage a recurring room reminder. Besides the room's managers,
// administrators manage a suspended author's reminders in the rooms that they can read, so that they can keep those
// reminders running after offboarding.
func (l *Schedules) isManagedBy(it *scheduledItem, a *account) bool {
	r := l.targetRoom(it)
	if r == nil || r.archived {
		return false
	}
	return l.s.rooms.isManager(a, r) || (a.admin && l.s.byUID(it.account).suspended && r.readableBy(a))
}

// notifyRoomManagers notifies a room's managers that one of its reminders has stopped, because its author may never
// read the notice.
func (l *Schedules) notifyRoomManagers(at Stamp, it *scheduledItem, why string) {
	r := l.targetRoom(it)
	if at.Level < levelFailureNotices || !it.belongsToRoom() || r == nil || r.archived {
		return
	}
	writer := l.s.byUID(it.account)
	text := fmt.Sprintf("Scheduled reminder %d to %s, set by %s, has stopped: %s", it.ID, r.name, writer.name, why)
	l.queueNotice(l.s.managersOf(r, writer), text)
}
