package replica

import (
	"strings"
	"time"

	"parley/core/chat"
)

// ListPeople asks for a page of the user directory, with names that sort after After. If Only is set, it asks instead
// for the users in that comma-separated list of names. Names that are unknown or not visible to the account are
// omitted.
type ListPeople struct {
	After string
	Only  string
	Limit int
}

// People is the response to ListPeople.
type People struct {
	List []chat.Person
	More bool
}

// directoryEntryBytes is the approximate size of a directory entry, excluding its profile text.
const directoryEntryBytes = 2 * perName

func (q ListPeople) price(m *Machine) (messages, bytes int) {
	return 0, m.listLimit(q.Limit) * (directoryEntryBytes + chat.MaxDisplayName + chat.MaxTitle + chat.MaxStatus)
}

func (q ListPeople) answer(m *Machine, a asking) {
	var people People
	if q.Only == "" {
		people.List, people.More = m.chat.People(a.uid, q.After, m.listLimit(q.Limit))
	}
	for name := range strings.SplitSeq(q.Only, ",") {
		if p, ok := m.chat.Person(a.uid, name); ok && len(people.List) < m.listLimit(q.Limit) {
			people.List = append(people.List, p)
		}
	}
	m.shares.chargeRead(m, a.fetch.place, time.Duration(people.size())*costOfReading+m.costOfVisibilityCheck(a.uid))
	m.respondNow(a, Reply{People: &people})
}

// costOfVisibilityCheck returns the cost of working out which users an account can see. For a guest, this may scan all
// accounts.
func (m *Machine) costOfVisibilityCheck(uid chat.UID) time.Duration {
	if !m.chat.IsGuest(uid) {
		return 0
	}
	return time.Duration(m.chat.Len()) * costOfMessage
}

func (p *People) size() (n int) {
	for i := range p.List {
		n += directoryEntryBytes + len(p.List[i].DisplayName) + len(p.List[i].Title) + len(p.List[i].Status) +
			len(p.List[i].Zone)
	}
	return n
}
