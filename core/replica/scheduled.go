package replica

import (
	"time"

	"parley/core/chat"
)

// ListScheduled asks for a page of the account's scheduled messages, its reminders and the end of its status, by id.
// Push.NotifyChanged says when to ask again.
type ListScheduled struct {
	After chat.ScheduledID
	Limit int // 0: 100. At most 500
}

// ScheduledList answers ListScheduled. A page of long texts ends early.
type ScheduledList struct {
	List []chat.Scheduled
	More bool
}

// perScheduled is about what an item takes in an answer, beside its text and its files.
const perScheduled = 256

func (q ListScheduled) limit() int { return clampPage(q.Limit, 100, 500) }

func (ListScheduled) level() uint8 { return chat.Everyday }

func (q ListScheduled) price(m *Machine) (messages, bytes int) {
	return 0, q.limit()*perScheduled + chat.MaxScheduledPage + m.chat.LongestBody()
}

func (q ListScheduled) answer(m *Machine, a asking) {
	var l ScheduledList
	l.List, l.More = m.chat.ScheduledOf(a.uid, q.After, q.limit())
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(l.size())*costOfReading)
	m.answerNow(a, Reply{Scheduled: &l})
}

func (l *ScheduledList) size() (n int) {
	for i := range l.List {
		n += perScheduled + len(l.List[i].Body)
	}
	return n
}

// ListRoomReminders asks for a page of the recurring reminders in the rooms that the account manages: see
// chat.State.RoomReminders. The response is a ScheduledList. No push announces changes.
type ListRoomReminders struct {
	Room  chat.Where // zero: all rooms
	After chat.ScheduledID
	Limit int // as in ListScheduled
}

func (q ListRoomReminders) limit() int { return ListScheduled{Limit: q.Limit}.limit() }

func (ListRoomReminders) level() uint8 { return chat.Safeguards }

func (q ListRoomReminders) price(*Machine) (messages, bytes int) { return 0, q.limit() * perScheduled }

func (q ListRoomReminders) answer(m *Machine, a asking) {
	list, more, code := m.chat.RoomReminders(a.uid, q.Room, q.After, q.limit())
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	l := ScheduledList{List: list, More: more}
	searching := time.Duration(m.chat.CountRoomReminders()) * costOfName
	m.charge(&m.turns.people[a.fetch.place], reading, searching+time.Duration(l.size())*costOfReading)
	m.answerNow(a, Reply{Scheduled: &l})
}
