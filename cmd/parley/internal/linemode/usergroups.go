package linemode

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"parley/internal/sys/onpanic"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// At a terminal, the shell caches the user groups so that Tab completion and lines that start with a group such as
// @oncall don't wait for a server.

// userGroups is the cache, which the shell shares with all copies of its dialogue. Only the shell's goroutine modifies
// it, except for list.
type userGroups struct {
	list         atomic.Pointer[cluster.UserGroups]
	fetching     bool // a fetch is in progress
	needsRefetch bool // another fetch was requested during this one
}

// known returns the cached user groups. It is safe to call from any goroutine and on a nil receiver.
func (u *userGroups) known() cluster.UserGroups {
	if u == nil || u.list.Load() == nil {
		return nil
	}
	return *u.list.Load()
}

// forget clears the cache when a session ends, because the next account may be a guest who can see less.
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

// readUserGroups refreshes the cache in the background. If no server responds, the old list is kept until the feed
// triggers another refresh.
func (m *shell) readUserGroups() {
	r := m.userGroups
	r.needsRefetch = r.fetching
	link := m.Link
	me := m.dialogue.me
	if r.fetching || !m.dialogue.terminal || link == nil || me == "" {
		return
	}
	r.fetching = true
	go func() {
		defer onpanic.CleanUp()
		list, ok := cluster.LookUpUserGroups(m.ctx, link)
		m.tasks.post(func() {
			r.fetching = false
			if ok && m.dialogue.me == me {
				m.storeUserGroups(list)
			}
			if r.needsRefetch {
				m.readUserGroups()
			}
		})
	}()
}

func (m *shell) storeUserGroups(list cluster.UserGroups) {
	m.userGroups.list.Store(&list)
	if m.screen != nil {
		m.screen.tell(list)
	}
}

// followUserGroups refreshes the cache if the feed reports a change to the user groups or to room membership, which
// determines the groups that a guest can see.
func (m *shell) followUserGroups(events []event.Event) {
	changed := m.reader.TakeUserGroupsChanged()
	if changed || slices.ContainsFunc(events, func(e event.Event) bool { return e.Kind == event.KindMembership }) {
		m.readUserGroups()
	}
}

// completeUserGroups returns the user groups that match a word after an @. It returns none where only an account is
// valid.
func (d Dialogue) completeUserGroups(front, word string, first bool) []string {
	namesRecipient := first && !d.fullScreen && !format.HasMembers(d.to)
	if namesRecipient || strings.HasSuffix(front, ":") || strings.HasSuffix(front, ",") {
		return nil
	}
	return d.userGroups.known().Names(word)
}

// userGroupArguments completes an argument of \usergroup: first a subcommand or a group, then a group, then users.
func (d Dialogue) userGroupArguments(verb Verb, line, word string, names func(prefix string) []string) []string {
	switch before := strings.Fields(strings.TrimSuffix(line, word)); len(before) {
	case 1:
		return append(withPrefix(verb.Words, word), d.userGroups.known().Names(word)...)
	case 2:
		return d.userGroups.known().Names(word)
	}
	return names(word)
}

// mustFetchUserGroups reports whether the cache must be refreshed before a line that starts with @ is handled. A pipe
// has no background refresh, because its next line could arrive first.
func (d *Dialogue) mustFetchUserGroups(line string) bool {
	word, _ := CutWord(line)
	mayBeUserGroup := format.HasMembers(d.to) && !format.IsMassMention(word)
	return !d.terminal && d.userGroups != nil && mayBeUserGroup
}

// fetch is a job that refreshes the cache.
func (u *userGroups) fetch(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	if list, ok := cluster.LookUpUserGroups(ctx, s.Link); ok {
		u.list.Store(&list)
	}
	return cluster.JobResult{}, nil
}

// atOrMention handles a line that starts with @, which either names a recipient or mentions many members.
func (d *Dialogue) atOrMention(line string) []Action {
	if d.callsMembers(line) {
		return d.plain(line)
	}
	return d.toNames(line)
}
