package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
)

// configureVerb implements a verb that changes a room's names, archive state or history visibility, such as "parley
// room rename" and \share.
type configureVerb struct {
	op           chat.ConfigureOp // 0 if the verb only describes the room
	option       chat.RoomOption  // if non-zero, the verb sets this option instead
	argCount     int              // number of arguments, including the room
	roomOptional bool             // line mode defaults to the current room
	usage        string           // usage text for line mode
}

// configureTableEntry completes a command table entry with the handlers for a command that configures a room.
func configureTableEntry(op chat.ConfigureOp, row verb) verb {
	return configureVerb{op: op}.complete(row)
}

func (v configureVerb) complete(row verb) verb {
	v.argCount = len(row.arguments)
	v.roomOptional = row.section == linemode.InRoom
	v.usage = row.line
	if word, rest := linemode.CutWord(row.line); v.roomOptional {
		v.usage = strings.TrimSpace(word + " #ROOM " + rest)
	}
	row.command = v.command
	row.typed = v.typed
	return row
}

func (v configureVerb) command(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(v.argCount)),
		RunE: func(cmd *cobra.Command, list []string) error {
			do, err := v.job(list)
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, do)
		},
	}
}

func (v configureVerb) typed(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	if v.roomOptional && len(words) < v.argCount && chat.IsRoom(d.Conversation()) {
		words = slices.Insert(words, 0, d.Conversation())
	}
	// Inside a room, naming another room requires a #. Otherwise "\rename dev ops" would rename #dev, and "\share all"
	// would share #all.
	if len(words) != v.argCount || (v.roomOptional && chat.IsRoom(d.Conversation()) && !chat.IsRoom(words[0])) {
		return d.Invalid(c.Line, "it is "+v.usage)
	}
	do, err := v.job(words)
	switch {
	case err != nil:
		return d.Refuse(err)
	case v.op == chat.RenameRoom && format.SameName(format.Room(words[0]), d.Conversation()):
		return d.RunAndEnter(do, format.Room(words[1]))
	}
	return d.Run(do)
}

// job creates the verb's job. words holds the room, followed by its new name or the option's value if applicable.
func (v configureVerb) job(words []string) (cluster.Job, error) {
	room := format.NormalRoom(format.Room(words[0]))
	c := chat.ConfigureRoom{Op: v.op, Room: chat.ParseWhere(room)}
	err := checkRoomName(c.Room.Name)
	if v.option != 0 {
		return setRoomOption(chat.SetRoomOption{Room: c.Room, Option: v.option, On: words[1] == "on"}),
			cmp.Or(err, checkOnOff(words[1]))
	}
	switch v.op {
	case 0:
		return describeRoom(c.Room), err
	case chat.FreeRoomName:
		c.Name = c.Room.Name
	case chat.RenameRoom:
		c.Name = format.NormalRoom(format.Room(words[1]))
		err = cmp.Or(err, checkRoomName(c.Name))
	}
	return configureRoom(c), err
}

func checkRoomName(name string) error {
	if !format.ValidRoom(name) {
		return problem.Refusal(0, string(chat.BadName), problem.Details{Name: name}).Local()
	}
	return nil
}

// roomInfoJSON is the JSON output of "room info", which has more detail than a room list.
type roomInfoJSON struct {
	render.RoomJSON
	History  string   `json:"history"` // "public", "shared" or "since joining"
	Owners   []string `json:"owners"`
	OldNames []string `json:"old_names"`

	SuspendedOwners []string `json:"suspended_owners,omitempty"`
}

func describeRoom(where chat.Where) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		l, err := s.Listing(ctx, replica.ListMembers{Room: where}, where.Name)
		if err != nil {
			return r, err
		}
		room := l.Conversations[0]
		rule, sentence := historyRule(room)
		info := roomInfoJSON{render.RoomObject(room), rule, []string{}, append([]string{}, l.OldNames...), nil}
		var owners []string
		for _, m := range l.Members {
			if !m.Owner {
				continue
			}
			info.Owners = append(info.Owners, m.Name)
			owners = append(owners, m.Name)
			if m.Suspended {
				info.SuspendedOwners = append(info.SuspendedOwners, m.Name)
			}
			if m.Suspended && s.StdoutIsTerminal() {
				owners[len(owners)-1] += " (suspended)"
			}
		}
		list := func(names []string) string { return safe.Text(cmp.Or(strings.Join(names, ", "), "none")) }
		r.Add(info, fmt.Sprintf("%s: %s\nowners:    %s\nold names: %s\nhistory:   %s\nretention: %s",
			safe.Text(room.FullName()), roomLine(s, room), list(owners), list(info.OldNames), sentence,
			overview.Retention(room.RetentionSec)))
		return r, nil
	}
}

// historyRule describes who can read a room's history, as a JSON value and as a sentence.
func historyRule(room chat.Summary) (rule, sentence string) {
	switch {
	case !room.Private:
		return "public", "visible to everyone, except guests who are not members"
	case room.SharedHistory:
		return "shared", "visible to members, including messages from before they joined"
	}
	return "since joining", "visible to members from the time they joined"
}

// roomConfiguredJSON is the JSON output for an applied ConfigureRoom command.
type roomConfiguredJSON struct {
	render.RoomJSON
	OldName string `json:"old_name,omitempty"` // the name before a rename, or the released name
}

func configureRoom(c chat.ConfigureRoom) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		sameHistory := s.SameHistory()
		if c.Op == chat.UnarchiveRoom && c.Room.ID == 0 {
			if c.Room.ID, err = findArchived(ctx, s, c.Room.Name); err != nil {
				return r, err
			}
		}
		l, err := s.Listing(ctx, replica.ListMembers{Room: c.Room}, c.Room.Name)
		if err = cmp.Or(err, sameHistory()); err != nil {
			return r, err
		}
		room := l.Conversations[0]
		if c.Op == chat.FreeRoomName && !slices.ContainsFunc(l.OldNames, func(old string) bool {
			return format.SameName(old, c.Name)
		}) {
			return r, &problem.Error{Exit: exit.NoSuch, Text: c.Name + " is not a former name of a room",
				Hint: "run parley room info " + shell.Word(room.FullName()) + " to see its former names"}
		}
		// Pin the ID, because the name may refer to another room by the time the command is applied.
		c.Room.ID = room.ID
		reply, err := s.SubmitAndWait(ctx, c, problem.Details{Room: room.Name})
		if err != nil {
			return r, explainConfigureRefusal(ctx, s, c, room, err)
		}
		out, text := describeConfigured(c, room)
		out.Pos = uint64(reply.Pos.Index)
		return cluster.CommittedResult(reply, out, safe.Text(text)), nil
	}
}

// describeConfigured returns the JSON and the text that describe an applied room configuration change, given the room's
// state before it.
func describeConfigured(c chat.ConfigureRoom, room chat.Summary) (out roomConfiguredJSON, text string) {
	out.RoomJSON = render.RoomJSON{V: 1, T: "room", Conv: room.Name, ID: uint64(room.ID)}
	switch c.Op {
	case chat.RenameRoom:
		out.State = "renamed"
		out.Conv = c.Name
		text = "Renamed the room to " + c.Name + "."
		if !format.SameName(room.Name, c.Name) {
			out.OldName = room.Name
			text = "Renamed " + room.Name + " to " + c.Name + ". The old name still works."
		}
	case chat.FreeRoomName:
		out.State = "name freed"
		out.OldName = c.Name
		text = fmt.Sprintf("Released %s, the former name of %s.", c.Name, room.Name)
	case chat.UnarchiveRoom:
		out.State = "unarchived"
		text = "Unarchived " + room.Name + "."
		if !room.Archived {
			text = room.Name + " is not archived."
		}
	default:
		out.State = "history hidden"
		room.SharedHistory = c.Op == chat.ShareHistory
		if room.SharedHistory {
			out.State = "history shared"
		}
		_, sentence := historyRule(room)
		text = "History of " + room.Name + ": " + sentence + "."
		if room.SharedHistory && room.Guests > 0 {
			text += " That includes " + format.Count(room.Guests, "guest") + "."
		}
	}
	return out, text
}

// findArchived returns the ID of the archived room with the given name, or 0 if the account knows of none.
func findArchived(ctx context.Context, s *cluster.Session, name string) (chat.ConversationID, error) {
	known, managed, err := archivedRooms(ctx, s, name)
	if len(managed) > 0 {
		known = managed
	}
	slices.Sort(known)
	switch known = slices.Compact(known); {
	case err != nil || len(known) == 0:
		return 0, err
	case len(known) == 1:
		return known[0], nil
	}
	var names []string
	for _, id := range known {
		names = append(names, fmt.Sprintf("%s:%d", name, id))
	}
	return 0, &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("%d archived rooms are called %s: %s",
		len(names), name, strings.Join(names, ", ")),
		Hint: "run parley room unarchive " + shell.Word(names[len(names)-1]) + " to restore the newest"}
}

// archivedRooms returns the archived rooms with the given name that the account belongs to, and those that it manages.
func archivedRooms(
	ctx context.Context, s *cluster.Session, name string,
) (joined, managed []chat.ConversationID, _ error) {
	mine, err := s.Conversations(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range mine {
		if c.Archived && format.SameName(c.Name, name) {
			joined = append(joined, c.ID)
			if c.Owner {
				managed = append(managed, c.ID)
			}
		}
	}
	me, err := s.Identity(ctx)
	if err != nil || !me.Admin {
		return joined, managed, err
	}
	all, err := allRooms(ctx, s)
	for _, r := range all {
		if r.Archived && len(r.Owners) == 0 && format.SameName(r.Name, name) {
			managed = append(managed, r.ID)
		}
	}
	return joined, managed, err
}

// explainConfigureRefusal rewords the errors whose codes have more than one meaning.
func explainConfigureRefusal(
	ctx context.Context, s *cluster.Session, c chat.ConfigureRoom, room chat.Summary, err error,
) error {
	p := problem.From(err)
	renames := c.Op == chat.RenameRoom
	shares := c.Op == chat.ShareHistory || c.Op == chat.HideHistory
	switch code := chat.Code(p.Code); {
	case code == chat.BadName:
		return problem.Refusal(session.Rejected, p.Code, problem.Details{Name: c.Name})
	case code == chat.NameTaken && renames:
		p.Text = c.Name + " is the current or former name of another room"
		p.Hint = "choose another name"
	case code == chat.NameTaken:
		p.Text = room.Name + " is now the current or former name of another room"
		p.Hint = "its owner must archive that room, or rename it and free the name"
	case code == chat.NoSuchRoom && room.Archived:
		p.Text = room.FullName() + " is archived"
		p.Hint = "run parley room unarchive " + shell.Word(room.FullName()) + " to restore it"
	case code != chat.NotAllowed:
	case isGuest(ctx, s):
		p.Text = "a guest cannot change " + room.Name + " in this way"
		p.Hint = guestPermissionHint
	case room.Name == chat.WarningRoom:
		p.Text = "nobody can change " + room.Name + " in this way"
		p.Hint = ""
	case renames && (format.SameName(room.Name, chat.General) || format.SameName(c.Name, chat.General)):
		p.Text = chat.General + " cannot be renamed, and its name is reserved"
		p.Hint = "new users join it automatically"
	case shares && !room.Private:
		p.Text = room.Name + " is public, so everyone can already read its history"
		p.Hint = "only a private room can share or hide its history"
	case shares && !room.Member:
		p.Text = "only a member of " + room.Name + " can share or hide its history"
		p.Hint = "an administrator can make one of them its owner"
	case c.Op == chat.UnarchiveRoom && room.Private && room.Members == 0:
		p.Text = room.FullName() + " is private and has no members, so it stays archived"
		p.Hint = "create a new room"
	}
	return err
}
