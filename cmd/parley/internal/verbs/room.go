package verbs

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/textinput"
)

// roomVerb implements a verb that acts on one room, such as "parley room join" and \join.
type roomVerb struct {
	op               chat.RoomOp // 0 for a read-only verb
	arguments        string      // usage of the arguments after ROOM
	minArgs, maxArgs int         // number of arguments allowed after ROOM
	state            string      // state in the JSON output
	successText      string      // template for problem.Details.Fill
}

// roomTableEntry completes a command table entry with the handlers for a command that acts on one room.
func roomTableEntry(op chat.RoomOp, state, done string, row verb) verb {
	v := roomVerb{op: op, state: state, successText: done, minArgs: len(row.arguments) - 1, maxArgs: len(row.arguments) - 1}
	_, v.arguments, _ = strings.Cut(row.use, " ROOM")
	if slices.Contains(row.arguments, argText) {
		v.minArgs--
		v.maxArgs = math.MaxInt - 1
	}
	row.command = v.command
	row.typed = v.typed
	if op == chat.InviteMember {
		row.command = v.inviteCommand
		row.typed = v.handleInviteLine
	}
	return row
}

func roomCommand(a *app.App) *cobra.Command {
	cmd := parentCommand(a)
	cmd.Long = `Create, join and manage rooms. Write ROOM as ops or '#ops'. The quotes are
needed because the shell treats # as the start of a comment. Room names can
contain up to 80 characters in any writing system, but no spaces.

Anyone can read and join a public room. A private room is visible only to its
members. They can read the messages sent since they were invited, or the full
history if an owner shares it. Administrators manage rooms that have no owner.`
	return cmd
}

func listRoomsCommand(a *app.App) *cobra.Command {
	var mine, all, archived bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if all {
				return runSingle(cmd.Context(), a, listAllRooms)
			}
			return runSingle(cmd.Context(), a, listRooms(mine, archived))
		},
	}
	cmd.Flags().BoolVar(&mine, "mine", false, "list the rooms you belong to, including archived rooms")
	cmd.Flags().BoolVar(&all, "all", false,
		"list all rooms and their owners, including private and archived rooms (admin)")
	cmd.Flags().BoolVar(&archived, "archived", false, "list the archived rooms you can read")
	cmd.MarkFlagsMutuallyExclusive("mine", "all", "archived")
	return cmd
}

func handleRoomsLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	if strings.TrimSpace(c.Rest) == "all" {
		return d.Run(listAllRooms)
	}
	return d.Run(listRooms(false, false))
}

func (v roomVerb) command(a *app.App) *cobra.Command {
	var private bool
	var given cluster.Consent
	cmd := &cobra.Command{
		Args: args(cobra.RangeArgs(1+v.minArgs, 1+v.maxArgs)),
		RunE: func(cmd *cobra.Command, list []string) error {
			return v.run(cmd.Context(), a, format.Room(list[0]), list[1:], private, given)
		},
	}
	if v.op == chat.CreateRoom {
		cmd.Flags().BoolVar(&private, "private", false, "make the room visible only to invited members")
	}
	if v.mayAbandon() {
		cmd.Flags().BoolVar(&given.Yes, "yes", false, "confirm that a private room loses its last member")
	}
	if v.maxArgs > v.minArgs {
		cmd.Annotations = map[string]string{takesText: "ROOM"}
	}
	return cmd
}

// run executes the verb as a one-shot command. It validates the arguments before connecting, and asks for any
// confirmation before changing anything.
func (v roomVerb) run(
	ctx context.Context, a *app.App, room string, words []string, private bool, given cluster.Consent,
) error {
	do, err := v.job(room, words, private)
	if err != nil {
		return err
	}
	return runSingle(ctx, a, func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		meant, err := v.confirmChange(ctx, s, room, words)
		if err == nil && v.mayAbandon() {
			_, err = confirmed(ctx, s, planAbandoning(room, words), given)
		}
		if err != nil {
			return cluster.JobResult{}, err
		}
		return do(meant)(ctx, s)
	})
}

// confirmChange asks the user to confirm a reused account name, if the command grants access to that account, and then
// any side effects of the change.
func (v roomVerb) confirmChange(
	ctx context.Context, s *cluster.Session, room string, words []string,
) (meant cluster.Person, err error) {
	name, question := v.grantee(words)
	if name != "" {
		if meant, err = confirmPerson(ctx, s, name, question); err != nil {
			return meant, err
		}
	}
	if s.CanAsk() && name != "" {
		_, err = confirmed(ctx, s, v.warning(room, name), cluster.Consent{})
	}
	return meant, err
}

// typed executes the verb in line mode. Most verbs default to the current room.
func (v roomVerb) typed(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	private := false
	if i := slices.Index(words, "--private"); v.op == chat.CreateRoom && i >= 0 {
		private = true
		words = slices.Delete(words, i, i+1)
	}
	var given cluster.Consent
	if v.mayAbandon() {
		words, given.Yes = cutFlag(words, "--yes")
	}
	room := d.Conversation()
	enters := v.op == chat.CreateRoom || v.op == chat.JoinRoom
	switch {
	case len(words) > 0 && (chat.IsRoom(words[0]) || enters):
		room = format.Room(words[0])
		words = words[1:]
	case len(words) > v.maxArgs && !strings.HasPrefix(words[0], "@"):
		room = format.Room(words[0])
		words = words[1:]
	case enters, v.op == chat.ArchiveRoom:
		room = ""
	}
	if enters && room != "" {
		d.Deselect(room)
	}
	switch {
	case !chat.IsRoom(room) || len(words) < v.minArgs || len(words) > v.maxArgs:
		return d.Invalid(c.Line, `usage: \`+c.Verb+" #ROOM"+v.arguments)
	case v.op == chat.CreateRoom && !private && len(words) == 1 && strings.TrimLeft(words[0], "-") == "private":
		return d.Invalid(c.Line, `\create `+safe.Text(room)+" --private makes a private room")
	case v.op == chat.SetTopic && slices.Equal(words, []string{"''"}):
		words[0] = ""
	}
	do, err := v.job(room, words, private)
	if err != nil {
		return d.Refuse(err)
	}
	switch name, question := v.grantee(words); {
	case name != "":
		return d.RunFor(name, question, v.warning(room, name), do, nil)
	case enters:
		return d.RunAndEnter(do(cluster.Person{}), room)
	case v.op == chat.ArchiveRoom:
		return d.RunAndLeave(do(cluster.Person{}), room)
	case v.mayAbandon():
		return d.Confirm(planAbandoning(room, words), given, func(d *linemode.Dialogue) []linemode.Action {
			if v.op == chat.RemoveMember {
				return d.Run(do(cluster.Person{}))
			}
			return d.RunAndLeave(do(cluster.Person{}), room)
		})
	}
	return d.Run(do(cluster.Person{}))
}

// grantee returns the account to which the arguments after ROOM grant access or permissions, and the question to ask if
// that name was reused. The name is empty if the verb grants nothing.
func (v roomVerb) grantee(words []string) (name, question string) {
	switch {
	case v.op == chat.InviteMember:
		return strings.TrimPrefix(words[0], "@"), "Invite the new account?"
	case v.op == chat.SetMemberRole && words[1] == "owner":
		return strings.TrimPrefix(words[0], "@"), "Make the new account an owner?"
	}
	return "", ""
}

// job validates the arguments after ROOM, whose count the caller has checked. It returns a function that creates the
// job once the grantee has been resolved.
func (v roomVerb) job(room string, words []string, private bool) (func(meant cluster.Person) cluster.Job, error) {
	room = format.NormalRoom(room)
	c := chat.ChangeRoom{Op: v.op, Room: chat.ParseWhere(room), Private: private}
	if err := checkRoomName(c.Room.Name); err != nil {
		return nil, err
	}
	change := func(meant cluster.Person) cluster.Job { return v.change(c, meant) }
	switch {
	case v.op == 0:
		return func(cluster.Person) cluster.Job { return listMembers(room) }, nil
	case v.op == chat.SetTopic && len(words) == 0:
		return func(cluster.Person) cluster.Job { return showTopic(room) }, nil
	case v.op == chat.CreateRoom && c.Room.ID != 0:
		return nil, problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: room}).Local()
	case v.minArgs == 0:
		c.Topic = strings.Join(words, " ")
		return change, checkTopic(c.Topic)
	}
	if c.User = strings.TrimPrefix(words[0], "@"); !format.ValidName(c.User) {
		return nil, problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: c.User}).Local()
	}
	if v.op == chat.SetMemberRole {
		if c.Owner = words[1] == "owner"; words[1] != format.Role(c.Owner) {
			return nil, &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("%q is not a role", words[1]),
				Hint: "choose owner or member"}
		}
	}
	return change, nil
}

func checkTopic(topic string) error {
	if len(topic) > chat.MaxTopic {
		return &problem.Error{Exit: exit.Data, Code: "E_TOO_LARGE",
			Text: fmt.Sprintf("the topic is too long (%d bytes)", len(topic)),
			Hint: fmt.Sprintf("shorten it to %d", chat.MaxTopic)}
	}
	if p := textinput.Check("the topic", topic); p != nil {
		return p
	}
	return nil
}

func (v roomVerb) change(c chat.ChangeRoom, meant cluster.Person) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		d := problem.Details{Room: c.Room.Name, Name: c.User}
		reply, namesake, err := decideChange(ctx, s, c, meant, d)
		if err != nil {
			return cluster.JobResult{}, explainRoomRefusal(ctx, s, c, err)
		}
		text := d.Fill(v.successText)
		out := render.RoomJSON{V: 1, T: "room", Conv: d.Room, ID: uint64(reply.Result.Conversation), State: v.state,
			Pos:  uint64(reply.Pos.Index),
			Name: c.User, Topic: c.Topic, Private: c.Private}
		switch {
		case c.Op == chat.SetMemberRole:
			out.Role = format.Role(c.Owner)
			if c.Owner {
				text = d.Fill("{bare} is now an owner of {room}.")
			}
		case c.Op == chat.ArchiveRoom:
			text += fmt.Sprintf(" Its history is available as %s:%d.", d.Room, out.ID)
		case c.Private:
			text = d.Fill("Created the private room {room}.")
		}
		warning, notes := reusedNameWarning(s, c.User, namesake)
		result := cluster.CommittedResult(reply, roomChangeJSON{out, warning}, text)
		if !s.Settings.JSON {
			result.Notes = slices.Concat(notes, roomNotes(ctx, s, c, reply.Result.Conversation))
		}
		return withListed(s, result, c.User), nil
	}
}

type roomChangeJSON struct {
	render.RoomJSON
	reusedNameJSON
}

// decideChange submits a room change. Changes that grant access or ownership are checked for a reused name.
func decideChange(
	ctx context.Context, s *cluster.Session, c chat.ChangeRoom, meant cluster.Person, d problem.Details,
) (_ replica.Reply, namesake int64, _ error) {
	decide := func() (replica.Reply, error) { return s.SubmitAndWait(ctx, c, d) }
	switch {
	case c.Op == chat.InviteMember:
		return accessGrant{c.User, meant, fmt.Sprintf("parley room remove '%s' %s", c.Room.Name, c.User)}.decide(ctx,
			s, decide)
	case c.Op == chat.SetMemberRole && c.Owner:
		return accessGrant{c.User, meant, fmt.Sprintf("parley room role '%s' %s member", c.Room.Name, c.User)}.decide(ctx,
			s, decide)
	}
	reply, err := decide()
	return reply, 0, err
}

// explainRoomRefusal rewords the errors whose codes have more than one meaning.
func explainRoomRefusal(ctx context.Context, s *cluster.Session, c chat.ChangeRoom, err error) error {
	switch p := problem.From(err); {
	case p.Code == "E_NOT_ALLOWED" && (c.Op == chat.CreateRoom || c.Op == chat.InviteMember) && isGuest(ctx, s):
		p.Text = "a guest cannot create rooms or add people to them"
		p.Hint = guestPermissionHint
	case p.Code == "E_NO_SUCH_ROOM" && c.Op == chat.JoinRoom && isGuest(ctx, s):
		p.Text = "a guest cannot join rooms"
		p.Hint = "ask a member of the room to add you"
	case p.Code == "E_NOT_ALLOWED" && c.Op == chat.CreateRoom:
		p.Text = "only administrators can create " + chat.General
		p.Hint = "choose another name"
	case p.Code == "E_NOT_MEMBER" && c.User != "" && c.Op != chat.InviteMember:
		if room, err := s.Summary(ctx, c.Room.Name); err == nil && room.Member {
			p.Text = fmt.Sprintf("%s is not a member of %s", c.User, room.Name)
		} else { // an administrator need not be a member
			p.Text = fmt.Sprintf("either you or %s is not a member of %s", c.User, c.Room.Name)
		}
		p.Hint = fmt.Sprintf("run parley room members '%s' to see its members", c.Room.Name)
	}
	return err
}

// roomLine describes a room. Piped output omits the newer attributes, to keep its format stable for scripts.
func roomLine(s *cluster.Session, room chat.Summary) string {
	if !s.StdoutIsTerminal() {
		room.Guests = 0
		room.OwnersOnly = false
		room.AutoJoin = false
	}
	return render.RoomLine(room)
}

func listRooms(mine, archived bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		var rooms []chat.Summary
		if mine {
			rooms, err = s.Conversations(ctx)
			rooms = slices.DeleteFunc(rooms, func(c chat.Summary) bool { return !chat.IsRoom(c.Name) })
		} else {
			rooms, err = s.AllPages(ctx, func(last chat.Summary) replica.Query {
				return replica.ListRooms{After: last.FullName(), Archived: archived}
			})
		}
		width := nameColumns(rooms)
		for _, c := range rooms {
			r.Add(render.RoomObject(c), overview.Pad(safe.Text(c.FullName()), width)+"  "+roomLine(s, c))
		}
		if len(rooms) == 0 && err == nil {
			r.Notes = append([]string{"There are no rooms."}, guestNotes(ctx, s)...)
		}
		return r, err
	}
}

func nameColumns(list []chat.Summary) (width int) {
	for _, c := range list {
		width = max(width, overview.Width(format.Address(c.FullName())))
	}
	return width
}

func showTopic(room string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		c, err := s.Summary(ctx, room)
		r.Add(render.RoomObject(c), safe.Text(c.Topic))
		if c.Topic == "" {
			r.Notes = []string{room + " has no topic"}
		}
		return r, err
	}
}

func listMembers(room string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		l, err := s.Listing(ctx, replica.ListMembers{Room: chat.ParseWhere(room)}, room)
		if err != nil {
			return r, err
		}
		var names, unclaimed []string
		for _, m := range l.Members {
			names = append(names, m.Name)
		}
		onScreen := s.StdoutIsTerminal() // scripts look for bare names
		if onScreen {
			unclaimed = s.Unclaimed(ctx, names)
		}
		for _, m := range l.Members {
			object := render.MemberJSON{
				V: 1, T: "member", Conv: l.Conversations[0].FullName(), Name: m.Name, UID: uint64(m.UID),
				Role: format.Role(m.Owner), Suspended: m.Suspended, Guest: m.Guest,
			}
			r.Add(object, memberText(m, onScreen, unclaimed))
		}
		return r, nil
	}
}

// memberText is a member's name with its labels, such as "ada (owner)".
func memberText(m chat.RoomMember, onScreen bool, unclaimed []string) string {
	text := safe.Text(m.Name)
	if m.Owner {
		text += " (owner)"
	}
	if m.Guest && onScreen {
		text += " (guest)"
	}
	if m.Suspended && onScreen {
		text += " (suspended)"
	}
	if slices.Contains(unclaimed, m.Name) {
		text += " (" + unclaimedLabel + ")"
	}
	return text
}
