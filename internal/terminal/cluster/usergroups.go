package cluster

import (
	"context"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// UserGroups lists the user groups visible to an account, sorted by name. It is immutable, so goroutines may share it.
type UserGroups []chat.UserGroup

// UserGroups fetches all user groups.
func (s *Session) UserGroups(ctx context.Context) (UserGroups, error) {
	return readUserGroups(func(q replica.Query) (replica.Reply, error) { return s.Query(ctx, q, problem.Details{}) })
}

// LookUpUserGroups fetches the user groups for tab completion and warnings. ok is false if no server responded.
func LookUpUserGroups(ctx context.Context, link app.Link) (_ UserGroups, ok bool) {
	list, err := readUserGroups(func(q replica.Query) (replica.Reply, error) {
		reply, err := link.Ask(ctx, q, true)
		return reply, problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
	})
	return list, err == nil
}

func readUserGroups(ask func(replica.Query) (replica.Reply, error)) (list UserGroups, _ error) {
	for q := (replica.ListUserGroups{}); ; q.After = list[len(list)-1].Name {
		reply, err := ask(q)
		if err != nil || reply.UserGroups == nil {
			return nil, err
		}
		list = append(list, reply.UserGroups.List...)
		if !reply.UserGroups.More || len(reply.UserGroups.List) == 0 {
			return list, nil
		}
	}
}

// TakeUserGroupsChanged reports whether the feed has announced a change to user groups since the last call.
func (r *Reader) TakeUserGroupsChanged() bool {
	changed := r.userGroupsChanged
	r.userGroupsChanged = false
	return changed
}

// Find looks up a group by its name, without the @ and ignoring case.
func (list UserGroups) Find(name string) (_ chat.UserGroup, found bool) {
	i := slices.IndexFunc(list, func(g chat.UserGroup) bool { return format.SameName(g.Name, name) })
	if i < 0 {
		return chat.UserGroup{}, false
	}
	return list[i], true
}

// Names returns the group names that begin with prefix. They are in lower case, so that they are not mistaken for a
// user's name.
func (list UserGroups) Names(prefix string) (names []string) {
	for _, g := range list {
		if name := strings.ToLower(g.Name); strings.HasPrefix(name, strings.ToLower(prefix)) {
			names = append(names, name)
		}
	}
	return names
}

// AtEnd returns the group that is mentioned at the end of a completed word, such as "(@oncall".
func (list UserGroups) AtEnd(word string) (_ chat.UserGroup, found bool) {
	at := strings.LastIndexByte(word, '@')
	if at < 0 {
		return chat.UserGroup{}, false
	}
	return list.Find(word[at+1:])
}

// DescribeMention returns a terminal-safe, one-line description of the group mentioned at the end of word, or "" if there is
// none.
func (list UserGroups) DescribeMention(word string) string {
	g, found := list.AtEnd(word)
	if !found {
		return ""
	}
	about := format.Count(len(g.Members), "member")
	if len(g.Members) > 0 {
		about += ": " + render.SomeNames(render.UserGroupNames(g.Members), len(g.Members))
	}
	if g.Description != "" {
		about = safe.Line(g.Description, 40) + "; " + about
	}
	return about
}

// WarnNotNotified tells the user which members of the mentioned user groups were not notified by a message or
// edit. With --json, the receipt has this information.
func (s *Session) WarnNotNotified(conversation string, r chat.Result) {
	if r.UnreachedCount > 0 && !s.Settings.JSON {
		s.Note("%s", render.NotNotifiedNote(conversation, r))
	}
}
