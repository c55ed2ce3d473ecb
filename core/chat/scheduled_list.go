package chat

// MaxScheduledPage is the approximate limit on the bytes of text in one page of scheduled messages and reminders.
const MaxScheduledPage = 256 << 10

// ScheduledOf returns a page of an account's scheduled messages, reminders and status expiries, sorted by ID.
func (sc *Schedules) ScheduledOf(uid UID, after ScheduledID, limit int) (list []Scheduled, more bool) {
	l := sc
	bytes := 0
	for _, it := range sortedAfter(l.agenda(uid).items, after, compareScheduledID) {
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
		if v, code := l.s.view(a, it.About); code == OK && v.has(it.AboutSeq) {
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
func (sc *Schedules) RoomReminders(uid UID, in Where, after ScheduledID, limit int) (list []Scheduled, more bool, _ Code) {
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
	if r.readableBy(a) && r.view(a).has(it.SentSeq) {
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
	for _, it := range l.agenda(a.uid).items {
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
