package slack

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
)

// restoredAccess specifies who can read a restored room.
type readers struct {
	public    bool
	fromJoins bool // private room whose members read only from when they joined
	members   []returning
	leftOut   []string // names of omitted members, with the reasons
}

// restoredMember is a member of the restored room.
type returning struct {
	chat.Account
	owner, isNew bool
	first        uint64 // numbered as in the backup; used with historyFromJoin
}

// chooseAccess selects the named owners and, with --with-members, every former member who is still eligible.
func (r *roomRestore) chooseReaders(living []chat.Account, owners []chat.UID) (readers, error) {
	var who readers
	then := r.then.state.RoomAccess(r.room.ID)
	atDeletion := r.now.state.RoomAccess(r.room.ID)
	if r.withMembers {
		if atDeletion.Private && !then.Private {
			return who, cli.Fail(cli.ExitNo,
				fmt.Errorf("%s is public in the backup, but became private later", r.room.Name),
				"give a later backup, or leave out --with-members")
		}
		who.public = !then.Private
		who.fromJoins = then.Private && !(then.Shared && atDeletion.Shared)
	}
	unmatched := slices.Clone(r.without)
	deleted := len(then.First)
	for _, a := range living {
		first, wasMember := then.First[a.UID]
		isMeant := func(name string) bool { return chat.Key(name) == chat.Key(a.Name) }
		named := slices.Contains(owners, a.UID)
		if !wasMember || !r.withMembers {
			if named {
				who.members = append(who.members, returning{a, true, true, r.room.Last + 1})
			}
			continue
		}
		deleted--
		switch {
		case slices.ContainsFunc(r.without, isMeant) && !named:
			who.leftOut = append(who.leftOut, a.Name+" (--without)")
			unmatched = slices.DeleteFunc(unmatched, isMeant)
		case a.Suspended:
			who.leftOut = append(who.leftOut, a.Name+" (suspended)")
		default:
			who.members = append(who.members,
				returning{a, named || slices.Contains(r.room.Owners, a.UID), false, first})
		}
	}
	if deleted > 0 {
		who.leftOut = append(who.leftOut, overview.Count(deleted, "deleted or erased account"))
	}
	return who, who.refuse(unmatched)
}

func (who *readers) refuse(unmatched []string) error {
	switch {
	case len(unmatched) > 0:
		return cli.Usage("--without %q names no member of the backup's room, or one of the new owners", unmatched[0])
	case len(who.members) == 0 && !who.public:
		return cli.Fail(cli.ExitNo, errors.New("no member of the room can return"),
			"leave out --with-members, and add --owner NAME")
	}
	return nil
}

func (who *readers) kind() string { return cli.Either(who.public, "public", "private") }

// describe lists the members for the operator to confirm.
func (who *readers) describe(room *chat.ExportedConversation) string {
	lines := []string{
		fmt.Sprintf("It returns as a %s room with %s:", who.kind(), overview.Count(len(who.members), "member")),
	}
	for _, m := range who.members {
		line := "  " + m.Name + cli.Either(m.owner, ", owner", "") + cli.Either(m.Guest, ", guest", "") +
			cli.Either(m.Bot, ", bot", "") + cli.Either(m.isNew, ", new", "")
		switch {
		case who.fromJoins && m.first > room.Last:
			line += ", reads only new messages"
		case who.fromJoins && m.first > room.First:
			line += fmt.Sprint(", reads from message ", m.first)
		}
		lines = append(lines, line)
	}
	if len(who.leftOut) > 0 {
		lines = append(lines, "These stay out: "+strings.Join(who.leftOut, ", ")+".")
	}
	lines = append(lines, "Its options do not return: it is not archived, and all members may write.")
	return strings.Join(append(lines,
		"Whoever has left or was removed since the backup returns too, unless you add --without NAME"), "\n")
}

// addMembersTo adds the members to cmd. skipped is the number of oldest messages that the copy omits.
func (who *readers) admitTo(cmd *chat.FinishRestore, skipped uint64) {
	for _, m := range who.members {
		cmd.Finish.Members = append(cmd.Finish.Members, m.UID)
		if m.owner {
			cmd.Finish.Owners = append(cmd.Finish.Owners, m.UID)
		}
		if who.fromJoins {
			cmd.First = append(cmd.First, max(m.first, skipped+1)-skipped)
		}
	}
}
