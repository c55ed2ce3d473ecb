package cluster

// What a terminal asks before it sends a text that mentions many people, or a user group that may not be meant.

import (
	"context"
	"fmt"
	"math"
	"slices"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/internal/markup"
)

const (
	// smallRoom is how many members a text may notify without a question. The page's questions.js has the same.
	smallRoom = 20
	// unknownSize is Summary.Members of a room about which no server has answered in time.
	unknownSize = math.MaxInt
)

// MentionQuestion is what to ask before a text is sent, or empty. groups are those at hand; if they are
// nil, a server is asked.
func (s *Session) MentionQuestion(ctx context.Context, to, body string, groups UserGroups) string {
	if !MayMention(body) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookUpWithin))
	defer cancel()
	if groups == nil {
		groups, _ = LookUpUserGroups(ctx, s.Link)
	}
	namesGroup := slices.ContainsFunc(groups, func(g chat.UserGroup) bool { return chat.Mentions(body, g.Name) })
	if !namesGroup && !reachesRoom(to, body) {
		return ""
	}
	c := s.audience(ctx, to)
	var people markup.Directory
	if namesGroup {
		people, _ = s.Directory(ctx)
	}
	return MentionQuestionFor(c, body, people, groups)
}

// audience is the summary of a room. It is zero for a room that will refuse the message, and for any other
// conversation.
func (s *Session) audience(ctx context.Context, to string) chat.Summary {
	if !chat.IsRoom(to) {
		return chat.Summary{}
	}
	c, err := s.Summary(ctx, to)
	if err != nil && !problem.HasCode(err, string(chat.NoSuchRoom), string(chat.BadName)) {
		return chat.Summary{Name: to, Member: true, Members: unknownSize}
	}
	return c
}

// MentionQuestionFor is MentionQuestion where everything was looked up already.
func MentionQuestionFor(c chat.Summary, body string, people markup.Directory, groups UserGroups) string {
	switch {
	case !c.Member || c.Members <= smallRoom || !reachesRoom(c.Name, body):
		return userGroupQuestion(c, body, people, groups)
	case c.Members == unknownSize:
		return fmt.Sprintf("This may notify all members of %s. Send it?", safe.Text(c.Name))
	}
	return fmt.Sprintf("This may notify all %d members of %s. Send it?", c.Members, safe.Text(c.Name))
}

// reachesRoom reports whether a text mentions all members of a room, or all who are online.
func reachesRoom(to, body string) bool {
	return chat.IsRoom(to) && chat.ReachOf(body) != chat.ReachesNamed
}

// userGroupQuestion asks if a user group's name may be meant as a person's, or if the groups reach many
// people in a large room.
func userGroupQuestion(c chat.Summary, body string, people markup.Directory, groups UserGroups) string {
	for _, n := range people.WithUserGroups(groups.Names("")).TypedNames(body, body) {
		if n.UserGroup() != "" && n.Account == "" {
			others := OneOf(n.Fits[:len(n.Fits)-1])
			return safe.Text(fmt.Sprintf("%s mentions the user group @%s, and not %s. Send it?",
				n.Typed, n.UserGroup(), others))
		}
	}
	reached := map[chat.UID]bool{}
	var names []string
	for _, g := range groups {
		if chat.Mentions(body, g.Name) { // @ops- mentions both ops- and ops
			names = append(names, "@"+chat.Key(g.Name))
			for _, m := range g.Members {
				reached[m.UID] = true
			}
		}
	}
	most := min(len(reached), c.Members)
	if !c.Member || most <= smallRoom {
		return ""
	}
	return fmt.Sprintf("%s may notify %d members of %s. Send it?",
		render.SomeNames(names, len(names)), most, safe.Text(c.Name))
}
