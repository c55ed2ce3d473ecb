package verbs

import (
	"context"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
)

// Some room changes have side effects that aren't obvious. The user is told about them afterwards, and at a terminal is
// asked first if they are irreversible. The command works without these lookups, so they have short timeouts and their
// errors are ignored.

// roomWithMember fetches a room and its member with the given name. Either is zero if not found.
func roomWithMember(
	ctx context.Context, s *cluster.Session, in chat.Where, name string,
) (room chat.Summary, member chat.RoomMember) {
	l, err := s.Listing(ctx, replica.ListMembers{Room: in}, in.Name)
	if err != nil || len(l.Conversations) == 0 {
		return room, member
	}
	for _, m := range l.Members {
		if strings.EqualFold(m.Name, name) {
			member = m
		}
	}
	return l.Conversations[0], member
}

func hidesHistory(room chat.Summary) bool { return room.Private && !room.SharedHistory }

func guestHistoryWarning(name string, room chat.Summary) string {
	if hidesHistory(room) {
		return safe.Text(fmt.Sprintf("%s is a guest and will be able to read all new messages in %s.",
			name, room.Name))
	}
	return safe.Text(fmt.Sprintf("%s is a guest and will be able to read the full history of %s.", name, room.Name))
}

// warning returns the planner for the prompt that precedes inviting a guest. The plan only asks and runs nothing.
func (v roomVerb) warning(name, user string) cluster.Planner {
	in := chat.ParseWhere(name)
	return func(ctx context.Context, s *cluster.Session) (p cluster.Plan, _ error) {
		if v.op != chat.InviteMember {
			return p, nil
		}
		ctx, cancel := s.Briefly(ctx)
		defer cancel()
		reply, _ := s.Query(ctx, replica.ListPeople{Only: user}, problem.Details{})
		if reply.People == nil || len(reply.People.List) == 0 || !reply.People.List[0].Guest {
			return p, nil
		}
		if room, member := roomWithMember(ctx, s, in, user); room.Member && member.UID == 0 {
			p = cluster.Plan{Warning: []string{guestHistoryWarning(user, room)}, Question: "Add the guest?"}
		}
		return p, nil
	}
}

// roomNotes describes the side effects of a change that was applied.
func roomNotes(ctx context.Context, s *cluster.Session, c chat.ChangeRoom, id chat.ConversationID) (notes []string) {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	in := chat.Where{ID: id}
	word := safe.Text(shell.Word(c.Room.Name))
	switch c.Op {
	case chat.InviteMember:
		room, member := roomWithMember(ctx, s, in, c.User)
		if member.Guest {
			undo := "To undo that, run"
			if !member.OwnGuest && !room.Owner {
				undo = "To undo that, a room owner can run"
			}
			notes = append(notes, fmt.Sprintf("%s %s %s",
				guestHistoryWarning(c.User, room), undo, s.Complete("parley room remove "+word+" "+c.User)))
		} else if hidesHistory(room) && room.Last > 1 {
			notes = append(notes,
				"new members cannot see earlier messages unless an owner runs "+s.Complete("parley room share "+word))
		}
	case chat.ArchiveRoom:
		hooks, _ := queryHooks(ctx, s, in)
		for _, h := range hooks {
			notes = append(notes,
				fmt.Sprintf("the webhook %s no longer works: replace it with a webhook in another room, or run %s",
					safe.Text(h.Name), s.Complete("parley room unarchive "+word)))
		}
	}
	return notes
}
