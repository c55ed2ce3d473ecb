package chat

import "parley/core/chat/internal/codec"

// ManageScheduled cancels a scheduled message or reminder, sends it now, snoozes it or marks it as done. The result of
// SendScheduledNow is the same as for Send. Otherwise Result.Seq is its ScheduledID.
type ManageScheduled struct {
	ID ScheduledID
	Op ScheduledOp
	// Due is the time until which PutOffReminder snoozes the reminder.
	Due int64
}

// ScheduledOp is the operation of a ManageScheduled.
type ScheduledOp uint8

// The operations.
const (
	CancelScheduled  ScheduledOp = iota + 1 // deletes the item, its files and all future occurrences
	SendScheduledNow                        // a recurring item keeps its next due time
	PutOffReminder                          // snoozes a personal reminder until Due; any recurrence resumes after that
	ReminderDone                            // deletes the reminder unless it will recur
)

func (c ManageScheduled) info() Info {
	return Info{
		Kind: 228, Name: "managescheduled", Level: Level10, From: FromAccounts, Rate: Writing,
		WhenDiskIsShort: c.Op == CancelScheduled,
	}
}

func (c ManageScheduled) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	v.Byte(&c.Op)
	v.Signed(&c.Due)
	return c
}

func (c ManageScheduled) apply(s *State, x execution) {
	l := &s.schedules
	found := l.find(x.caller().uid, c.ID)
	x.out.Result.Code = c.refusal(found)
	if x.out.Result.Code != OK {
		return
	}
	it := *found
	it.unreportedOutcome = 0
	switch {
	case c.Op == SendScheduledNow:
		l.deliver(x, &it)
		if x.out.Result.Code == OK {
			l.recordSent(it, x.out)
		}
	case c.Op == PutOffReminder:
		x.out.Result = it.setTime(x, c.Due, it.Repeat)
		if x.out.Result.Code == OK {
			l.reschedule(x, it)
		}
	case c.Op == ReminderDone && it.repeats() && it.Due != 0:
		it.setState(Pending)
		l.put(it, x.out)
		x.out.Result.Seq = uint64(c.ID)
	case c.Op == ReminderDone && it.repeats() && it.isInReview() && x.at.Level >= levelDoneKeepsHold:
		l.put(it, x.out) // it stays held, because only a new time ends the review
		x.out.Result.Seq = uint64(c.ID)
	default:
		l.eraseItem(x.at, found, x.out)
		x.out.Result.Seq = uint64(c.ID)
	}
}

func (c ManageScheduled) refusal(it *scheduledItem) Code {
	if it == nil || it.State == SentLate {
		return Gone
	}
	fits := false
	switch c.Op {
	case CancelScheduled, SendScheduledNow:
		if it.isFinished() {
			return Gone
		}
		fits = c.Op == CancelScheduled || it.Kind != StatusExpiry
	case PutOffReminder:
		fits = it.isPersonalReminder()
	case ReminderDone:
		fits = it.isPersonalReminder() || it.repeats()
	}
	if !fits {
		return BadSchedule
	}
	return OK
}

// eraseItem removes a scheduled message or reminder and its files, and makes the servers purge its text from disk.
func (l *Schedules) eraseItem(at Stamp, it *scheduledItem, out *Outcome) {
	for _, id := range it.files.List() {
		if f := l.attachedFile(it, id); f != nil {
			l.s.files.remove(f, out)
		}
	}
	if it.Kind != StatusExpiry {
		l.s.erasure.recordChange(at)
	}
	l.remove(it, out)
}

// MaxScheduledPage is the approximate limit on the bytes of text in one page of scheduled messages and reminders.
const MaxScheduledPage = 256 << 10

// ScheduledOf returns a page of an account's scheduled messages, reminders and status expiries, sorted by ID.
func (sc *Schedules) ScheduledOf(uid UID, after ScheduledID, limit int) (list []Scheduled, more bool) {
	l := sc
	bytes := 0
	for _, it := range sortedAfter(l.scheduleOf(uid).items, after, compareScheduledID) {
		if len(list) == limit || bytes >= sc.s.sizes.ListedScheduledBytes {
			return list, true
		}
		list = append(list, l.authorView(it))
		bytes += len(it.Body)
	}
	return list, false
}

func (l *Schedules) authorView(it *scheduledItem) Scheduled {
	shown := it.Scheduled
	a := l.s.byUID(it.account)
	if r := l.targetRoom(it); r != nil && r.readableBy(a) {
		shown.To = r.name
	}
	if it.AboutSeq != 0 {
		if v, code := l.s.view(a, it.About); code == OK && v.canReadSeq(it.AboutSeq) {
			shown.About.Name = l.s.summary(v).Name
		}
	}
	var files []File
	for _, id := range it.files.List() {
		if f := l.attachedFile(it, id); f != nil {
			files = append(files, f.File)
		}
	}
	if files != nil {
		shown.Files = &Attachments{files}
	}
	return shown
}

// RoomReminders returns a page of the room reminders that an account manages, sorted by ID. It covers one room, or all
// rooms if in is zero. The list contains no text. Clients read the message that SentIn and SentSeq identify instead, so
// they see only what was posted, including later edits and deletions. Both fields are 0 if the account may not read
// that message.
func (sc *Schedules) RoomReminders(
	uid UID, in Where, after ScheduledID, limit int,
) (list []Scheduled, more bool, _ Code) {
	l := sc
	a := sc.s.byUID(uid)
	only := sc.s.rooms.find(in)
	if in != (Where{}) && (only == nil || (!only.readableBy(a) && !sc.s.rooms.isManager(a, only))) {
		return nil, false, NoSuchRoom
	}
	for _, it := range sortedAfter(sc.roomReminders, after, compareScheduledID) {
		if (only != nil && it.ToUID != UID(only.thread.id)) || !l.isManagedBy(it, a) {
			continue
		}
		if len(list) == limit {
			return list, true, OK
		}
		list = append(list, l.managerView(it, a))
	}
	return list, false, OK
}

// managerView returns a room manager's view of a reminder. It hides why the reminder stopped, because the cause
// concerns the author's account.
func (l *Schedules) managerView(it *scheduledItem, a *account) Scheduled {
	r := l.targetRoom(it)
	shown := Scheduled{ID: it.ID, Kind: it.Kind, State: Pending, Due: it.Due, Repeat: it.Repeat, Created: it.Created,
		To: r.name, ToUID: it.ToUID, LastDue: it.LastDue, Author: l.s.byUID(it.account).name}
	if it.Due == 0 {
		shown.State = Failed
	}
	if r.readableBy(a) && r.view(a).canReadSeq(it.SentSeq) {
		shown.SentIn = it.SentIn
		shown.SentSeq = it.SentSeq
	}
	return shown
}

// CountRoomReminders returns the number of recurring room reminders in the cluster, all of which RoomReminders may have
// to examine.
func (l *Schedules) CountRoomReminders() int { return len(l.roomReminders) }

// LeftReminder is a recurring room reminder that stops when its author leaves.
type LeftReminder struct {
	ID   ScheduledID // 0 if it has not posted yet, so it is private and cannot be taken over
	Room string      // empty for a private room whose members the asker may not know
}

// roomRemindersOf lists the recurring room reminders that would stop if an account left, for the offboarding preview.
// asker is nil for an operator.
func (l *Schedules) roomRemindersOf(a, asker *account) (list []LeftReminder) {
	for _, it := range l.scheduleOf(a.uid).items {
		r := l.targetRoom(it)
		if !it.repeatsInRoom() || r == nil || r.archived {
			continue
		}
		var left LeftReminder
		if it.belongsToRoom() {
			left.ID = it.ID
		}
		isVisible := (asker == nil && !r.private) || (asker != nil && r.readableBy(asker))
		if isVisible || r.ownedBy(a) {
			left.Room = r.name
		}
		list = append(list, left)
	}
	return list
}
