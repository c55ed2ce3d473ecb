package replica

import (
	"time"

	"parley/core/chat"
)

// ListScheduled asks for a page of the account's scheduled messages, reminders and status expiry, ordered by ID.
// Push.NotifyChanged tells the client when to ask again.
type ListScheduled struct {
	After chat.ScheduledID
	Limit int // at most 500; the default is 100
}

// ScheduledList is the response to ListScheduled. A page may have fewer items than the limit if their texts are long.
type ScheduledList struct {
	List []chat.Scheduled
	More bool
}

// scheduledItemBytes is the approximate size of a scheduled message or reminder in a response, excluding its text and
// attachments.
const scheduledItemBytes = 256

func (q ListScheduled) limit() int { return clampPage(q.Limit, 100, 500) }

func (q ListScheduled) price(m *Machine) (messages, bytes int) {
	return 0, q.limit()*scheduledItemBytes + chat.MaxScheduledPage + m.chat.LongestBody()
}

func (q ListScheduled) answer(m *Machine, a asking) {
	var l ScheduledList
	l.List, l.More = m.chat.Schedules().ScheduledOf(a.uid, q.After, q.limit())
	m.shares.chargeRead(m, a.fetch.place, time.Duration(l.size())*costOfReading)
	m.respondNow(a, Reply{Scheduled: &l})
}

func (l *ScheduledList) size() (n int) {
	for i := range l.List {
		n += scheduledItemBytes + len(l.List[i].Body)
	}
	return n
}

// ListRoomReminders asks for a page of the recurring reminders in the rooms that the account manages: see
// chat.Schedules.RoomReminders. The response is a ScheduledList. No push announces changes.
type ListRoomReminders struct {
	Room  chat.Where // zero means all rooms
	After chat.ScheduledID
	// Limit is the page size. It is at most 500, and the default is 100.
	Limit int
}

func (q ListRoomReminders) limit() int { return ListScheduled{Limit: q.Limit}.limit() }

func (q ListRoomReminders) price(*Machine) (messages, bytes int) {
	return 0, q.limit() * scheduledItemBytes
}

func (q ListRoomReminders) answer(m *Machine, a asking) {
	list, more, code := m.chat.Schedules().RoomReminders(a.uid, q.Room, q.After, q.limit())
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	l := ScheduledList{List: list, More: more}
	searching := time.Duration(m.chat.Schedules().CountRoomReminders()) * costOfName
	m.shares.chargeRead(m, a.fetch.place, searching+time.Duration(l.size())*costOfReading)
	m.respondNow(a, Reply{Scheduled: &l})
}

// ListChoices asks for the preferences (chat.Choice) and sidebar sections of the device's account. Push.NotifyChanged
// tells the client when to ask again.
type ListChoices struct{}

// ChoiceList is the response to ListChoices.
type ChoiceList struct {
	// List contains the preferences, ordered by the age of their keys, oldest first.
	List     []chat.Choice
	Sections []chat.Section // the account's sidebar sections
}

func (ListChoices) price(*Machine) (messages, bytes int) { return 0, chat.MaxChoices * 2 * perName }

func (ListChoices) answer(m *Machine, a asking) {
	m.respondWithList(a, Reply{Choices: &ChoiceList{m.chat.Preferences(a.uid), m.chat.Sidebars().Sections(a.uid)}})
}

// ListFactors asks for the 2FA methods of the device's account.
type ListFactors struct{}

// price estimates the maximum size of the response, allowing for 20 passkeys with IDs of the maximum length.
func (ListFactors) price(*Machine) (messages, bytes int) { return 0, 32 << 10 }

func (ListFactors) answer(m *Machine, a asking) {
	m.respondWithList(a, Reply{Factors: new(m.chat.Auth().Factors(a.uid))})
}
