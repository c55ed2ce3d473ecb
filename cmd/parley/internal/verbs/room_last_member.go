package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
)

// A private room is archived when its last member leaves, and then no user can read it. Such a command therefore needs
// a confirmation or --yes, and isn't submitted if the lookup fails.

// mayAbandon reports whether the verb can leave a room without members.
func (v roomVerb) mayAbandon() bool { return v.op == chat.LeaveRoom || v.op == chat.RemoveMember }

// planAbandoning returns the planner for removing a member from a room. words is empty if the user is leaving, and
// otherwise holds the member's name. The plan only asks and runs nothing.
func planAbandoning(room string, words []string) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (p cluster.Plan, _ error) {
		leaver := s.Profile.Device.Account
		p.Question = "Leave it?"
		if len(words) > 0 {
			leaver = strings.TrimPrefix(words[0], "@")
			p.Question = "Remove its last member?"
		}
		l, err := s.Listing(ctx, replica.ListMembers{Room: chat.ParseWhere(format.NormalRoom(room))}, room)
		switch {
		case problem.HasCode(err, string(chat.NoSuchRoom), string(chat.NotMember)):
			return p, nil // the command reports this
		case err != nil:
			return p, err
		}
		isLeaver := func(m chat.RoomMember) bool { return format.SameName(m.Name, leaver) }
		c := l.Conversations[0]
		if !c.Private || !slices.ContainsFunc(l.Members, isLeaver) {
			return p, nil
		}
		hasReader, err := hasActivePerson(ctx, s, slices.DeleteFunc(l.Members, isLeaver))
		if !hasReader {
			p.Warning = abandonmentWarning(c, leaver)
		}
		return p, err
	}
}

// hasActivePerson reports whether any of the members is neither suspended nor a bot.
func hasActivePerson(ctx context.Context, s *cluster.Session, members []chat.RoomMember) (bool, error) {
	for _, m := range members {
		if m.Suspended {
			continue
		}
		page, err := directoryPage(ctx, s, replica.ListPeople{Only: m.Name})
		if err != nil {
			return false, err
		}
		if len(page.List) == 0 || !page.List[0].Bot {
			return true, nil
		}
	}
	return false, nil
}

// planLeavingAll returns the planner for "room leave-all". Clients can't see who invited the user, so it warns about
// every private room that has a history and no other member, unless the user has posted there.
func planLeavingAll(onlyArchived bool, leave cluster.Job) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		p := cluster.Plan{Question: "This may leave these rooms too. Continue?", Do: leave}
		list, err := s.Conversations(ctx)
		for _, c := range list {
			isAlone := c.Private && c.Members == 1 && !c.Group
			if !isAlone || c.Last <= 1 || (onlyArchived && !c.Archived) {
				continue
			}
			if _, err := s.LastOf(ctx, c.FullName(), 0, "of yours", (*event.Event).Own); err != nil {
				p.Warning = append(p.Warning, abandonmentWarning(c, s.Profile.Device.Account)...)
			}
		}
		return p, err
	}
}

func abandonmentWarning(room chat.Summary, leaver string) []string {
	if room.Members > 1 {
		return []string{safe.Text(fmt.Sprintf(
			"%s is private, and %s is its last active member. Afterwards, only bots and suspended users are in it.",
			room.Name, leaver))}
	}
	address := shell.Word(fmt.Sprintf("%s:%d", room.Name, room.ID))
	return []string{
		safe.Text(fmt.Sprintf("%s is private, and %s is its last member. Afterwards, no one can read it.", room.Name, leaver)),
		safe.Text(fmt.Sprintf("Only an operator can undo this: parleyd room owner %s %s", address, leaver)),
	}
}
