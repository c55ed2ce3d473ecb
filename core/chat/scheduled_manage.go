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
	it.unreported = 0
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
		fits = it.isOwnReminder()
	case ReminderDone:
		fits = it.isOwnReminder() || it.repeats()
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
