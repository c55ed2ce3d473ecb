package chat

import (
	"fmt"
	"strings"
	"testing"
)

var everyMidnight = Repeat{Zone: "UTC", Days: EveryDay}

// withRoomReminder is withSchedules with a daily reminder of ada that has posted in bob's #ops.
func withRoomReminder(t *testing.T) (*world, ScheduledID) {
	w := withSchedules(t)
	id := w.schedule(Schedule{Kind: Reminder, To: "#ops", Body: "stand-up", Repeat: everyMidnight})
	equal(t, "before it has posted", w.roomReminders("bob"), "")
	w.refused(dev("bob"), ManageReminder{ID: id, Op: CancelReminder, Room: "#ops"}, Gone)
	w.fire(id)
	return w, id
}

// roomReminders shows the list of an account, as it is after a restart.
func (w *world) roomReminders(name string) string {
	var lines []string
	list, _, _ := w.reload().schedules.RoomReminders(w.uid(name), Where{}, 0, 100)
	for _, it := range list {
		mustBeEmpty := it.Body + string(it.Cause) + it.Label
		lines = append(lines,
			fmt.Sprintf("%s %s due=%t readable=%t%s", it.Author, it.To, it.Due != 0, it.SentSeq != 0, mustBeEmpty))
	}
	return strings.Join(lines, "; ")
}

func (w *world) dueOf(id ScheduledID) int64 { return w.s.schedules.find(w.uid("ada"), id).Due }

// Only a room's managers see its reminder, and they get its last message only if they may read that.
func TestRoomReminderIsListedForManagers(t *testing.T) {
	w, id := withRoomReminder(t)
	w.schedule(Schedule{To: "#ops", Body: "private"})
	w.fire(w.schedule(Schedule{Kind: Reminder, Body: "private", Repeat: everyMidnight}))
	w.fire(w.schedule(Schedule{Kind: Reminder, To: "bob,cy", Body: "private", Repeat: everyMidnight}))
	w.operated(SetRole{Name: "eve", Admin: true}, OK)
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: ops, User: "cy"})
	equal(t, "the owner", w.roomReminders("bob"), "ada #ops due=true readable=true")
	for _, name := range []string{"cy", "eve"} {
		equal(t, name, w.roomReminders(name), "")
		for op := range TakeOverReminder {
			w.refused(dev(name), ManageReminder{id, op + 1, "#ops", w.dueOf(id) + dayMs, "mine"}, Gone)
		}
	}
	_, _, code := w.s.schedules.RoomReminders(w.uid("eve"), ops, 0, 1)
	equal(t, "an outsider", code, NoSuchRoom)
	w.must(dev("bob"), ChangeRoom{Op: SetMemberRole, Room: ops, User: "cy", Owner: true})
	equal(t, "an owner who came later", w.roomReminders("cy"), "ada #ops due=true readable=false")
}

// A cancellation and a takeover win against an entry on its way, and the writer is told.
func TestOwnerCancelsOrTakesOver(t *testing.T) {
	for op, did := range map[ReminderOp]string{CancelReminder: "cancelled", TakeOverReminder: "taken over"} {
		w, id := withRoomReminder(t)
		w.must(dev("ada"), ChangeScheduled{ID: id, Parts: ScheduledText, Body: "not posted yet"})
		w.refused(dev("bob"), ManageReminder{id, op, General, w.dueOf(id), "daily"}, Gone)
		inFlight := Fire{Account: w.uid("ada"), ID: id, Version: w.at.Index - 1, Due: w.dueOf(id), Next: maxKey}
		taken := ScheduledID(w.must(dev("bob"), ManageReminder{id, op, "#ops", w.dueOf(id), "daily"}).Seq)
		equal(t, "the old text is purged", w.s.erasure.LastIndex(), w.at.Index)
		w.at.Date = inFlight.Due
		w.internal(inFlight)
		equal(t, "ada's reminder", w.written()+w.items(), "")
		equal(t, "news", w.news("ada"), "to #ops was "+did+" by bob, who manages the room.")
		if op == TakeOverReminder {
			equal(t, "list", w.roomReminders("bob"), "bob #ops due=true readable=true")
			w.internal(w.fireOf(w.uid("bob"), taken))
			equal(t, "next message", w.written(), "bob: Reminder: daily")
		}
	}
}

// Writers and owners can skip one occurrence, but not one that has been posted since they looked.
func TestSkipReminder(t *testing.T) {
	w, id := withRoomReminder(t)
	due := w.dueOf(id)
	w.refused(dev("ada"), ManageReminder{ID: id, Op: SkipReminder, Due: due}, BadTime)
	w.refused(dev("ada"), ManageReminder{ID: id, Op: SkipReminder, Due: due + 4*maxAheadMs}, BadTime)
	w.must(dev("ada"), ManageReminder{ID: id, Op: SkipReminder, Due: due + dayMs})
	w.must(dev("bob"), ManageReminder{ID: id, Op: SkipReminder, Room: "#ops", Due: due + 2*dayMs})
	equal(t, "next time", w.dueOf(id), due+2*dayMs)
	equal(t, "news", w.news("ada"), "to #ops was skipped by bob. It will repeat as scheduled.")
	once := w.schedule(Schedule{To: "bob", Body: "once"})
	w.refused(dev("ada"), ManageReminder{ID: once, Op: SkipReminder, Due: due + dayMs}, BadSchedule)
}

// A room's owners are told when its reminder stops because the writer has left.
func TestRoomLearnsThatItsReminderStopped(t *testing.T) {
	for name, leave := range map[string]func(*world){
		"offboarded": func(w *world) { w.operated(Offboard{Name: "ada", UID: w.uid("ada")}, OK) },
		"removed":    func(w *world) { w.must(dev("bob"), ChangeRoom{Op: RemoveMember, Room: ops, User: "ada"}) },
	} {
		w, id := withRoomReminder(t)
		leave(w)
		w.fire(id)
		news := w.news("bob")
		equal(t, news, strings.Contains(news, fmt.Sprint("parley later take ", id)), true)
		equal(t, name, w.roomReminders("bob"), "ada #ops due=false readable=true")
		w.must(dev("bob"), ManageReminder{id, TakeOverReminder, "#ops", w.at.Date + dayMs, "stand-up"})
	}
	w, _ := withRoomReminder(t)
	w.must(dev("ada"), DeleteAccount{})
	equal(t, "deleted", w.news("bob"),
		"to #ops, set by ada, has stopped: that account was deleted. To keep the reminder, set a new one.")
}

// Belongings name the reminders that stop and the groups that become empty, but no private room to an outsider.
func TestBelongingsListRemindersAndEmptiedGroups(t *testing.T) {
	w, private := withRoomReminder(t)
	w.operated(SetRole{Name: "eve", Admin: true}, OK)
	w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#pay"}})
	w.must(dev("ada"), ChangeRoom{Op: JoinRoom, Room: Where{Name: "#pay"}})
	public := w.schedule(Schedule{Kind: Reminder, To: "#pay", Body: "payroll", Repeat: everyMidnight})
	w.fire(public)
	w.schedule(Schedule{Kind: Reminder, To: General, Body: "new", Repeat: everyMidnight})
	w.schedule(Schedule{Kind: Reminder, To: General, Body: "once"})
	w.userGroup("pager", "ada")
	w.userGroup("dev", "ada,bob")
	for _, asker := range []UID{0, w.uid("eve")} {
		b, _ := w.s.admin.PreviewOffboarding(asker, "ada", w.at.Time)
		equal(t, "belongings", fmt.Sprint(b.Reminders, b.EmptiedGroups),
			fmt.Sprint([]LeftReminder{{private, ""}, {public, "#pay"}, {0, General}}, []string{"pager"}))
	}
	equal(t, "the administrator's list", w.roomReminders("eve"), "")
	w.must(dev("eve"), Offboard{Name: "ada", UID: w.uid("ada")})
	equal(t, "after the offboarding", w.roomReminders("eve"), "ada #pay due=true readable=true")
	w.refused(dev("eve"), ManageReminder{public, TakeOverReminder, "#pay", w.dueOf(public), "payroll"}, NotMember)
}

// A reminder returns from the future only if the date falls back far, and not to before the jump.
func TestRewindAfterAClockJump(t *testing.T) {
	w, id := withRoomReminder(t)
	now := w.at.Date
	rewinds := func(date int64) (list []Rewind) {
		for c := range w.reload().schedules.Rewinds(date) {
			list = append(list, c)
		}
		return list
	}
	equal(t, "without a jump", len(rewinds(now-dayMs)), 0)
	w.at.Date += 365 * dayMs
	w.fire(id)
	w.fire(id) // the clocks stay wrong for another day
	equal(t, "after a small step back", len(rewinds(w.at.Date-6*hourMs)), 0)
	equal(t, "with clocks that are far behind", len(rewinds(now-2*dayMs)), 0)
	c := rewinds(now)[0]
	c.Next = now + hourMs
	w.internal(c)
	equal(t, "while the clocks are still ahead", w.dueOf(id), c.Due)
	w.at.Date = now
	w.internal(c)
	equal(t, "after the correction", w.dueOf(id), c.Next)
	equal(t, "further entries", len(rewinds(now)), 0)
	w.must(dev("ada"), DeleteAccount{})
	w.reload()
}
