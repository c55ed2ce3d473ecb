package linemode

import (
	"slices"
	"strings"
	"sync/atomic"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/internal/onpanic"
)

// At a terminal the shell keeps the user groups at hand, so that Tab, and a line that begins with
// @oncall, need not wait.

// userGroups is shared by the shell and all copies of its dialogue. Only the shell's goroutine changes it.
type userGroups struct {
	list    atomic.Pointer[cluster.UserGroups]
	running bool // a read
	again   bool // there was a reason for another one since it began
}

// known may be called by any goroutine, and with nil.
func (u *userGroups) known() cluster.UserGroups {
	if u == nil || u.list.Load() == nil {
		return nil
	}
	return *u.list.Load()
}

// forget is for the end of a session: the next account may be a guest.
func (u *userGroups) forget() {
	if u != nil {
		u.list.Store(&cluster.UserGroups{})
	}
}

// has reports whether a name is that of a user group.
func (u *userGroups) has(name string) bool {
	_, found := u.known().Find(name)
	return found
}

// readUserGroups reads them in the background. If no server answers, the old ones stay until the feed
// gives another reason.
func (m *shell) readUserGroups() {
	r := m.userGroups
	r.again = r.running
	link := m.Link
	me := m.dialogue.me
	if r.running || !m.dialogue.terminal || link == nil || me == "" {
		return
	}
	r.running = true
	go func() {
		defer onpanic.CleanUp()
		list, ok := cluster.LookUpUserGroups(m.ctx, link)
		m.tasks.post(func() {
			r.running = false
			if ok && m.dialogue.me == me {
				m.takeUserGroups(list)
			}
			if r.again {
				m.readUserGroups()
			}
		})
	}()
}

func (m *shell) takeUserGroups(list cluster.UserGroups) {
	m.userGroups.list.Store(&list)
	if m.screen != nil {
		m.screen.tell(list)
	}
}

// followUserGroups reads them again if the feed has brought a reason. Which ones a guest sees depends on her rooms.
func (m *shell) followUserGroups(events []event.Event) {
	changed := m.reader.TakeUserGroupsChanged()
	if changed || slices.ContainsFunc(events, func(e event.Event) bool { return e.Kind == event.KindMembership }) {
		m.readUserGroups()
	}
}

// userGroupsOnTab names those that fit a word behind an @. Where only an account can stand, there are none.
func (d Dialogue) userGroupsOnTab(front, word string, first bool) []string {
	namesRecipient := first && !d.fullScreen && !format.HasMembers(d.to)
	if namesRecipient || strings.HasSuffix(front, ":") || strings.HasSuffix(front, ",") {
		return nil
	}
	return d.userGroups.known().Names(word)
}

// userGroupArguments completes a word of \usergroup: what to do or a group, then a group, and then people.
func (d Dialogue) userGroupArguments(verb Verb, line, word string, names func(prefix string) []string) []string {
	switch before := strings.Fields(strings.TrimSuffix(line, word)); len(before) {
	case 1:
		return append(withPrefix(verb.Words, word), d.userGroups.known().Names(word)...)
	case 2:
		return d.userGroups.known().Names(word)
	}
	return names(word)
}
