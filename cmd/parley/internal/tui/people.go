package tui

import (
	"slices"
	"strings"
	"time"

	"parley/cmd/parley/internal/format"
	"parley/core/chat"
)

// people is what the sidebar says of those in sight: their display names, and whether they are online. No
// event tells of either.
type people struct {
	known    map[string]person // by the name of the account
	inSight  []string          // set by sidebarEntries
	requests throttle

	bearers map[string]string // who bears a name or a display name, without case and accents; empty: several do
	from    []listed          // the directory that bearers was made of
}

type person struct {
	displayName string // safe; empty: there is none
	key         string // of displayName in people.bearers
	online      bool
	asked       time.Time
}

// personLasts is how long an answer is used.
const personLasts = 20 * time.Second

// mostPeopleAtOnce is what one page of the directory holds.
const mostPeopleAtOnce = 100

// refreshPeople asks about those in sight. It does not ask again for a screen that nobody looks at.
func (m *model) refreshPeople() {
	p := &m.people
	present := m.presence.IsPresent(m.now)
	due := slices.DeleteFunc(slices.Clone(p.inSight), func(name string) bool {
		known, found := p.known[name]
		return found && (!present || m.now.Sub(known.asked) < personLasts)
	})
	if len(due) == 0 || !m.list.loaded || !p.requests.begin() {
		return
	}
	slices.Sort(due)
	due = slices.Compact(due)
	due = due[:min(len(due), mostPeopleAtOnce)]
	ask(m, func() ([]chat.Person, error) { return m.backend.people(due) }, func(list []chat.Person, err error) {
		p.requests.running = false
		for _, name := range due {
			unlisted := person{asked: m.now}
			if err != nil {
				unlisted.displayName = p.known[name].displayName
				unlisted.key = p.known[name].key
			}
			p.known[name] = unlisted
		}
		for _, one := range list {
			p.known[one.Name] = person{oneLine(one.DisplayName), searchable(one.DisplayName), one.Online, m.now}
		}
	})
}

// heardFrom has the next answer about somebody come soon, because they have just written.
func (p *people) heardFrom(name string) {
	if known, found := p.known[name]; found && !known.online {
		known.asked = time.Time{}
		p.known[name] = known
	}
}

// follow indexes a directory, unless it is the one from last time.
func (p *people) follow(directory []listed) {
	if len(directory) == 0 || (len(p.from) > 0 && &p.from[0] == &directory[0]) {
		return
	}
	p.from = directory
	p.bearers = map[string]string{}
	for _, l := range directory {
		if chat.IsRoom(l.name) {
			continue
		}
		for _, key := range []string{searchable(l.name), searchable(l.about)} {
			bearer := l.name
			if other, taken := p.bearers[key]; taken && other != bearer {
				bearer = ""
			}
			p.bearers[key] = bearer
		}
	}
}

// shownName is a person's display name. Anybody can take any, so the account's name stands in for one that could be
// mistaken for somebody else, for a room, or for the signs beside it.
func (p *people) shownName(name string) string {
	known := p.known[name]
	bearer, taken := p.bearers[known.key]
	if known.displayName == "" || (taken && bearer != name) ||
		strings.ContainsAny(known.displayName, "#@,"+onlineSign) {
		return name
	}
	return known.displayName
}

const onlineSign = "●"

// nameInList names a person or a group for the sidebar. A group has only first names, or few of its
// people would be in sight.
func (m *model) nameInList(c *conversation) (name string, online bool) {
	p := &m.people
	names := strings.Split(format.WithoutMe(c.Name, m.paint.Me), ",")
	// as "eve (deleted)"
	if c.Archived || slices.ContainsFunc(names, func(name string) bool { return !format.ValidName(name) }) {
		return c.label, false
	}
	p.inSight = append(p.inSight, names...)
	if len(names) == 1 {
		return p.shownName(names[0]), p.known[names[0]].online
	}
	for i := range names {
		names[i], _, _ = strings.Cut(p.shownName(names[i]), " ")
	}
	return strings.Join(names, ", "), false
}
