package slack

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
)

// restoredAccess specifies who can read a restored room and post in it.
type restoredAccess struct {
	public          bool
	historyFromJoin bool // private room whose members read only from when they joined
	archived        bool
	ownersOnly      bool
	losesOwnersOnly bool // the room was owners-only, which the cluster's feature level can't restore
	members         []restoredMember
	excluded        []string // names of omitted members, with the reasons
}

// restoredMember is a member of the restored room.
type restoredMember struct {
	chat.Account
	owner, isNew     bool
	firstReadableSeq uint64 // numbered as in the backup; used with historyFromJoin
}

// chooseAccess selects the named owners and, with --with-members, every former member who is still eligible.
func (r *roomRestore) chooseAccess(living []chat.Account, owners []chat.UID) (restoredAccess, error) {
	var who restoredAccess
	then := r.backupRows.state.Imports().RoomAccess(r.room.ID)
	who.ownersOnly = then.OwnersOnly && r.liveRows.state.Level() >= chat.LevelRestoredOwnersOnly
	who.losesOwnersOnly = then.OwnersOnly && !who.ownersOnly
	if r.withMembers {
		who.archived = r.room.Archived
		who.public = !then.Private
		who.historyFromJoin = then.Private && !then.Shared
	}
	unmatched := slices.Clone(r.excludedMembers)
	deleted := len(then.First)
	for _, a := range living {
		first, wasMember := then.First[a.UID]
		isMeant := func(name string) bool { return chat.Key(name) == chat.Key(a.Name) }
		named := slices.Contains(owners, a.UID)
		if !wasMember || !r.withMembers {
			if named {
				who.members = append(who.members, restoredMember{a, true, true, r.room.Last + 1})
			}
			continue
		}
		deleted--
		switch {
		case slices.ContainsFunc(r.excludedMembers, isMeant) && !named:
			who.excluded = append(who.excluded, a.Name+" (--without)")
			unmatched = slices.DeleteFunc(unmatched, isMeant)
		case a.Suspended:
			who.excluded = append(who.excluded, a.Name+" (suspended)")
		default:
			who.members = append(who.members,
				restoredMember{a, named || slices.Contains(r.room.Owners, a.UID), false, first})
		}
	}
	if deleted > 0 {
		who.excluded = append(who.excluded, overview.Count(deleted, "deleted or erased account"))
	}
	return who, who.validate(unmatched)
}

func (who *restoredAccess) validate(unmatched []string) error {
	switch {
	case len(unmatched) > 0:
		return cli.Usage("--without %q must name a member of the room in the backup who is not a new owner", unmatched[0])
	case len(who.members) == 0 && !who.public:
		return cli.Fail(cli.ExitNo, errors.New("none of the room's members can be restored"),
			"omit --with-members, and pass --owner NAME")
	}
	return nil
}

func (who *restoredAccess) kind() string { return cli.Either(who.public, "public", "private") }

// describe lists the members for the operator to confirm, and the restrictions from after the backup.
func (who *restoredAccess) describe(room *chat.ExportedConversation, restrictions []string) string {
	lines := []string{
		fmt.Sprintf("It will be a %s room with %s:", who.kind(), overview.Count(len(who.members), "member")),
	}
	for _, m := range who.members {
		line := "  " + m.Name + cli.Either(m.owner, ", owner", "") + cli.Either(m.Guest, ", guest", "") +
			cli.Either(m.Bot, ", bot", "") + cli.Either(m.isNew, ", new", "")
		switch {
		case who.historyFromJoin && m.firstReadableSeq > room.Last:
			line += ", reads only new messages"
		case who.historyFromJoin && m.firstReadableSeq > room.First:
			line += fmt.Sprint(", reads from message ", m.firstReadableSeq)
		}
		lines = append(lines, line)
	}
	if len(who.excluded) > 0 {
		lines = append(lines, "Not restored: "+strings.Join(who.excluded, ", ")+".")
	}
	if len(restrictions) > 0 {
		lines = append(lines, "Changed after the backup: "+strings.Join(restrictions, "; ")+".")
	}
	return strings.Join(append(lines, "To skip a member, pass --without NAME"), "\n")
}

// describePosting returns the lines about who can post, with the commands that change that.
func (who *restoredAccess) describePosting(room string) (lines string) {
	room = shell.Word(room)
	if who.archived {
		lines = "The room is archived. An owner can undo that with:  parley room unarchive " + room + "\n"
	}
	if who.ownersOnly {
		lines += "Only owners can post. An owner can undo that with:  parley room owners-only " + room + " off\n"
	} else if who.losesOwnersOnly {
		lines += "warning: only owners could post, but restoring that needs feature level 14. " +
			"An owner can turn it on again with:  parley room owners-only " + room + " on\n"
	}
	return lines
}

// addTo adds the members and restrictions to cmd. skipped is the number of oldest messages that the copy omits.
func (who *restoredAccess) addTo(cmd *chat.FinishRestore, skipped uint64) {
	cmd.Finish.Archived = who.archived
	cmd.OwnersOnly = who.ownersOnly
	for _, m := range who.members {
		cmd.Finish.Members = append(cmd.Finish.Members, m.UID)
		if m.owner {
			cmd.Finish.Owners = append(cmd.Finish.Owners, m.UID)
		}
		if who.historyFromJoin {
			cmd.First = append(cmd.First, max(m.firstReadableSeq, skipped+1)-skipped)
		}
	}
}
