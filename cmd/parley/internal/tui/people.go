package tui

import (
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
)

// peopleCache holds the display names and presence of the users visible in the sidebar. Both are polled, because
// neither produces events.
type peopleCache struct {
	known map[string]person // keyed by account name
	// visible lists the accounts that the sidebar currently shows.
	visible  []string
	requests throttle

	// accountByName maps a case- and accent-folded account or display name to its account, or to "" if it is ambiguous.
	accountByName map[string]string
	indexedFrom   []directoryEntry // the directory that accountByName was built from
}

type person struct {
	displayName string // sanitised; may be empty
	key         string // displayName's key in peopleCache.accountByName
	online      bool
	fetchedAt   time.Time
	zone        string // may be empty
}

// personCacheTTL is how long a user's entry is used before it is refetched.
const personCacheTTL = 20 * time.Second

// maxPeoplePerQuery is the size of one directory page.
const maxPeoplePerQuery = 100

// refreshPeople fetches the visible users' entries. It doesn't refresh existing entries while the user is away.
func (m *model) refreshPeople() {
	p := &m.peopleCache
	present := m.presence.IsPresent(m.now)
	due := slices.DeleteFunc(slices.Clone(p.visible), func(name string) bool {
		known, found := p.known[name]
		return found && (!present || m.now.Sub(known.fetchedAt) < personCacheTTL)
	})
	if len(due) == 0 || !m.list.loaded || !p.requests.begin() {
		return
	}
	slices.Sort(due)
	due = slices.Compact(due)
	due = due[:min(len(due), maxPeoplePerQuery)]
	queryAsync(m, func() ([]chat.Person, error) { return m.backend.people(due) }, func(list []chat.Person, err error) {
		p.requests.running = false
		for _, name := range due {
			unlisted := person{fetchedAt: m.now}
			if err != nil {
				unlisted.displayName = p.known[name].displayName
				unlisted.key = p.known[name].key
			}
			p.known[name] = unlisted
		}
		for _, one := range list {
			p.known[one.Name] = person{oneLine(one.DisplayName), searchable(one.DisplayName), one.Online, m.now, one.Zone}
		}
	})
}

// noteMessageFrom expires the entry of a user who is cached as offline but has just sent a message.
func (p *peopleCache) noteMessageFrom(name string) {
	if known, found := p.known[name]; found && !known.online {
		known.fetchedAt = time.Time{}
		p.known[name] = known
	}
}

// indexDirectory rebuilds accountByName, unless the directory is unchanged.
func (p *peopleCache) indexDirectory(directory []directoryEntry) {
	if len(directory) == 0 || (len(p.indexedFrom) > 0 && &p.indexedFrom[0] == &directory[0]) {
		return
	}
	p.indexedFrom = directory
	p.accountByName = map[string]string{}
	for _, l := range directory {
		if chat.IsRoom(l.name) {
			continue
		}
		for _, key := range []string{searchable(l.name), searchable(l.about)} {
			bearer := l.name
			if other, taken := p.accountByName[key]; taken && other != bearer {
				bearer = ""
			}
			p.accountByName[key] = bearer
		}
	}
}

// shownName returns a user's display name. Anyone can choose any display name, so it falls back to the account name if
// the display name could be mistaken for another user, a room or the presence indicator.
func (p *peopleCache) shownName(name string) string {
	known := p.known[name]
	bearer, taken := p.accountByName[known.key]
	if known.displayName == "" || (taken && bearer != name) ||
		strings.ContainsAny(known.displayName, "#@,"+onlineSign) {
		return name
	}
	return known.displayName
}

// localTimeOf returns the local time of a DM's other user, or "" if it is unknown.
func (m *model) localTimeOf(c *conversation) string {
	if c.Partner == 0 || c.Name == m.paint.Me {
		return ""
	}
	return cluster.LocalTime(m.peopleCache.known[c.Name].zone, m.now)
}

const onlineSign = "●"

// nameInList returns the sidebar label of a DM or group DM. A group DM shows only first names, so that more members
// fit.
func (m *model) nameInList(c *conversation) (name string, online bool) {
	p := &m.peopleCache
	names := strings.Split(format.WithoutMe(c.Name, m.paint.Me), ",")
	// A closed group DM, or a DM with a deleted account such as "eve (deleted)", has no display names to look up.
	if c.Archived || slices.ContainsFunc(names, func(name string) bool { return !format.ValidName(name) }) {
		return c.label, false
	}
	p.visible = append(p.visible, names...)
	if len(names) == 1 {
		return p.shownName(names[0]), p.known[names[0]].online
	}
	for i := range names {
		names[i], _, _ = strings.Cut(p.shownName(names[i]), " ")
	}
	return strings.Join(names, ", "), false
}
