package cluster

// This file builds the confirmation prompt that is shown before sending a message that mentions many users, or that
// mentions a user group possibly by mistake.

import (
	"context"
	"fmt"
	"math"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/markup"
)

const (
	// maxUnconfirmedRecipients is how many members a message may notify without confirmation. The web app's
	// questions.js uses the same limit.
	maxUnconfirmedRecipients = 20
	// unknownSize is the value of Summary.Members if the room's summary could not be fetched in time.
	unknownSize = math.MaxInt
)

// MentionQuestion returns the confirmation prompt for a message, or "" if none is needed. If groups is nil, the user
// groups are fetched from a server.
func (s *Session) MentionQuestion(ctx context.Context, to, body string, groups UserGroups) string {
	if !MayMention(body) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookupTimeout))
	defer cancel()
	if groups == nil {
		groups, _ = LookUpUserGroups(ctx, s.Link)
	}
	namesGroup := slices.ContainsFunc(groups, func(g chat.UserGroup) bool { return chat.Mentions(body, g.Name) })
	if !namesGroup && !mentionsWholeRoom(to, body) {
		return ""
	}
	c := s.roomSummary(ctx, to)
	var people markup.Directory
	if namesGroup {
		people, _ = s.Directory(ctx)
	}
	return MentionQuestionFor(c, body, people, groups)
}

// roomSummary returns the summary of room to. It returns the zero Summary if to is not a room, or if the room does not
// exist and the message will be rejected anyway.
func (s *Session) roomSummary(ctx context.Context, to string) chat.Summary {
	if !chat.IsRoom(to) {
		return chat.Summary{}
	}
	c, err := s.Summary(ctx, to)
	if err != nil && !problem.HasCode(err, string(chat.NoSuchRoom), string(chat.BadName)) {
		return chat.Summary{Name: to, Member: true, Members: unknownSize}
	}
	return c
}

// MentionQuestionFor is like MentionQuestion, for a caller that has already fetched the inputs.
func MentionQuestionFor(c chat.Summary, body string, people markup.Directory, groups UserGroups) string {
	switch {
	case !c.Member || c.Members <= maxUnconfirmedRecipients || !mentionsWholeRoom(c.Name, body):
		return userGroupQuestion(c, body, people, groups)
	case c.Members == unknownSize:
		return fmt.Sprintf("This may notify all members of %s. Send it?", safe.Text(c.Name))
	}
	return fmt.Sprintf("This may notify all %d members of %s. Send it?", c.Members, safe.Text(c.Name))
}

// mentionsWholeRoom reports whether a message mentions all members of a room, or all who are online.
func mentionsWholeRoom(to, body string) bool {
	return chat.IsRoom(to) && chat.MentionScopeOf(body) != chat.ScopeNamed
}

// userGroupQuestion returns a prompt if a user group's name may have been meant as a user's name, or if the mentioned
// groups would notify many members of a large room.
func userGroupQuestion(c chat.Summary, body string, people markup.Directory, groups UserGroups) string {
	for _, n := range people.WithUserGroups(groups.Names("")).TypedNames(body, body) {
		if n.UserGroup() != "" && n.Account == "" {
			others := OneOf(n.Candidates[:len(n.Candidates)-1])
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
	if !c.Member || most <= maxUnconfirmedRecipients {
		return ""
	}
	return fmt.Sprintf("%s may notify %d members of %s. Send it?",
		render.SomeNames(names, len(names)), most, safe.Text(c.Name))
}
