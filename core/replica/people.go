package replica

import (
	"strings"
	"time"

	"parley/core/chat"
)

// ListPeople asks for a page of the directory, by name from behind After. If Only is set, it asks for these names, with
// commas between them. Names that the account sees no bearer of are left out.
type ListPeople struct {
	After string
	Only  string
	Limit int
}

// People answers a ListPeople.
type People struct {
	List []chat.Person
	More bool
}

// perPerson is about how many bytes a line of the directory has beside its profile.
const perPerson = 2 * perName

func (q ListPeople) limit() int { return clampPage(q.Limit, maxListing, maxListing) }

func (ListPeople) level() uint8 { return chat.FirstLevel }

func (q ListPeople) price(*Machine) (messages, bytes int) {
	return 0, q.limit() * (perPerson + chat.MaxDisplayName + chat.MaxTitle + chat.MaxStatus)
}

func (q ListPeople) answer(m *Machine, a asking) {
	var people People
	if q.Only == "" {
		people.List, people.More = m.chat.People(a.uid, q.After, q.limit())
	}
	for name := range strings.SplitSeq(q.Only, ",") {
		if p, ok := m.chat.Person(a.uid, name); ok && len(people.List) < q.limit() {
			people.List = append(people.List, p)
		}
	}
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(people.size())*costOfReading+m.costOfSeeing(a.uid))
	m.answerNow(a, Reply{People: &people})
}

// costOfSeeing is what it costs to find those whom an account sees. For a guest, all accounts may be looked at.
func (m *Machine) costOfSeeing(uid chat.UID) time.Duration {
	if !m.chat.IsGuest(uid) {
		return 0
	}
	return time.Duration(m.chat.Len()) * costOfMessage
}

func (p *People) size() (n int) {
	for i := range p.List {
		n += perPerson + len(p.List[i].DisplayName) + len(p.List[i].Title) + len(p.List[i].Status)
	}
	return n
}
