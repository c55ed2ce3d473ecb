package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
)

// roomVerb is what the verbs about one room have in common: parley room join, \join and the like.
type roomVerb struct {
	op          chat.RoomOp // 0: it only reads
	arguments   string      // behind the room
	least, most int         // how many of them
	state       string      // for JSON
	done        string      // for people; details fill it in
}

// roomRow gives a row of the table the functions of a roomVerb.
func roomRow(op chat.RoomOp, state, done string, row verb) verb {
	v := roomVerb{op: op, state: state, done: done, least: len(row.arguments) - 1, most: len(row.arguments) - 1}
	_, v.arguments, _ = strings.Cut(row.use, " ROOM")
	if slices.Contains(row.arguments, argText) {
		v.least, v.most = v.least-1, math.MaxInt-1
	}
	row.command, row.typed = v.command, v.typed
	return row
}

func roomCommand(a *app) *cobra.Command {
	cmd := parentCommand(a)
	cmd.Long = `Create, join and manage rooms. ROOM is ops or '#ops': without quotes a shell takes #ops for a comment.

Everybody can read and join a public room. A private one is known only to its members, who read what was
said since they were invited. Administrators manage a room that has no owner.`
	cmd.Example = "  parley room create ops deploys and alarms\n  parley room invite ops bob\n  parley send '#ops' hello @bob"
	return cmd
}

func listRoomsCommand(a *app) *cobra.Command {
	var mine bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listRooms(mine)) },
	}
	cmd.Flags().BoolVar(&mine, "mine", false, "the rooms that you are in, archived ones too")
	return cmd
}

func typedRooms(d *dialogue, _ verbCall) []act { return d.run(listRooms(false)) }

func (v roomVerb) command(a *app) *cobra.Command {
	var private bool
	cmd := &cobra.Command{
		Args: args(cobra.RangeArgs(1+v.least, 1+v.most)),
		RunE: func(cmd *cobra.Command, list []string) error {
			do, err := v.job(roomName(list[0]), list[1:], private)
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, do)
		},
	}
	if v.op == chat.CreateRoom {
		cmd.Flags().BoolVar(&private, "private", false, "only those who are invited know of it")
	}
	if v.most > v.least {
		cmd.Annotations = map[string]string{takesText: "ROOM"}
	}
	return cmd
}

// typed is \join and the like. Most are about the room in the prompt unless they name another.
func (v roomVerb) typed(d *dialogue, c verbCall) []act {
	words, private := strings.Fields(c.rest), false
	if i := slices.Index(words, "--private"); v.op == chat.CreateRoom && i >= 0 {
		private, words = true, slices.Delete(words, i, i+1)
	}
	room, enters := d.conversation(), v.op == chat.CreateRoom || v.op == chat.JoinRoom
	switch {
	case len(words) > 0 && (chat.IsRoom(words[0]) || enters || len(words) > v.most):
		room, words = roomName(words[0]), words[1:]
	case enters, v.op == chat.ArchiveRoom:
		room = ""
	}
	switch {
	case !chat.IsRoom(room) || len(words) < v.least || len(words) > v.most:
		return d.invalid(c.line, `it is \`+c.verb+" #ROOM"+v.arguments)
	case v.op == chat.CreateRoom && !private && len(words) == 1 && strings.TrimLeft(words[0], "-") == "private":
		return d.invalid(c.line, `\create `+safe(room)+" --private makes a private room")
	case v.op == chat.SetTopic && slices.Equal(words, []string{"''"}):
		words[0] = ""
	}
	do, err := v.job(room, words, private)
	switch {
	case err != nil:
		return d.refuse(err)
	case enters:
		return d.runAndEnter(do, room)
	case v.op == chat.LeaveRoom, v.op == chat.ArchiveRoom:
		return d.runAndLeave(do, room)
	}
	return d.run(do)
}

// job checks the words behind the room, of which the caller has counted least to most.
func (v roomVerb) job(room string, words []string, private bool) (job, error) {
	if err := checkConversation(room); err != nil {
		return nil, err
	}
	c := chat.ChangeRoom{Op: v.op, Room: chat.ParseWhere(room), Private: private}
	switch {
	case v.op == 0:
		return listMembers(room), nil
	case v.op == chat.SetTopic && len(words) == 0:
		return showTopic(room), nil
	case v.op == chat.CreateRoom && c.Room.ID != 0:
		return nil, refusal(0, "E_BAD_NAME", details{name: room}).local()
	case v.least == 0:
		c.Topic = strings.Join(words, " ")
		return v.change(c), checkTopic(c.Topic)
	}
	if c.User = strings.TrimPrefix(words[0], "@"); !goodName(c.User) {
		return nil, refusal(0, "E_BAD_NAME", details{name: c.User}).local()
	}
	if v.op == chat.SetMemberRole {
		if c.Owner = words[1] == "owner"; words[1] != roleName(c.Owner) {
			return nil, &problem{exit: exitUsage, text: fmt.Sprintf("%q is not a role", words[1]), hint: "the roles in a room are owner and member"}
		}
	}
	return v.change(c), nil
}

func checkTopic(topic string) error {
	if len(topic) > chat.MaxTopic {
		return &problem{exit: exitData, code: "E_TOO_LARGE", text: fmt.Sprintf("the topic has %d bytes", len(topic)),
			hint: fmt.Sprintf("shorten it to %d", chat.MaxTopic)}
	}
	if p := checkText("the topic", topic); p != nil {
		return p
	}
	return nil
}

func (v roomVerb) change(c chat.ChangeRoom) job {
	return func(ctx context.Context, s *seat) (jobResult, error) {
		d := details{room: c.Room.Name, name: c.User}
		reply, err := s.decide(ctx, c, d)
		if err != nil {
			return jobResult{}, explainRoomRefusal(ctx, s, c, err)
		}
		text := d.fill(v.done)
		out := jsonRoom{V: 1, T: "room", Conv: d.room, ID: uint64(reply.Result.Conversation), State: v.state, Pos: uint64(reply.Pos.Index),
			Name: c.User, Topic: c.Topic, Private: c.Private}
		switch {
		case c.Op == chat.SetMemberRole:
			out.Role = roleName(c.Owner)
			text += out.Role + "."
		case c.Op == chat.ArchiveRoom:
			text += fmt.Sprintf(" Its history is that of %s:%d.", d.room, out.ID)
		case c.Private:
			text += " It is private."
		case c.Op == chat.CreateRoom:
			text += " Everybody can read it."
		}
		return decidedAs(reply, out, text), nil
	}
}

// explainRoomRefusal finds better words for the codes that have two meanings.
func explainRoomRefusal(ctx context.Context, s *seat, c chat.ChangeRoom, err error) error {
	switch p := asProblem(err); {
	case p.code == "E_NOT_ALLOWED" && c.Op == chat.CreateRoom:
		p.text, p.hint = "only an administrator may create "+chat.General, "choose another name"
	case p.code == "E_NOT_MEMBER" && c.User != "" && c.Op != chat.InviteMember:
		if room, err := s.summary(ctx, c.Room.Name); err == nil && room.Member {
			p.text = fmt.Sprintf("%s is not a member of %s", c.User, room.Name)
		} else { // an administrator need not be one
			p.text = fmt.Sprintf("you or %s are not a member of %s", c.User, c.Room.Name)
		}
		p.hint = fmt.Sprintf("parley room members '%s' shows who is", c.Room.Name)
	}
	return err
}

func listRooms(mine bool) job {
	return func(ctx context.Context, s *seat) (r jobResult, err error) {
		var rooms []chat.Summary
		if mine {
			rooms, err = s.conversations(ctx)
			rooms = slices.DeleteFunc(rooms, func(c chat.Summary) bool { return !chat.IsRoom(c.Name) })
		} else {
			rooms, err = s.allPages(ctx, func(last chat.Summary) replica.Query { return replica.ListRooms{After: last.Name} })
		}
		width := nameColumns(rooms)
		for _, c := range rooms {
			r.add(roomShape(c), fmt.Sprintf("%-*s  %s", width, safe(c.FullName()), aboutRoom(c)))
		}
		if len(rooms) == 0 {
			r.notes = []string{"no rooms"}
		}
		return r, err
	}
}

func nameColumns(list []chat.Summary) (width int) {
	for _, c := range list {
		width = max(width, len(address(c.FullName())))
	}
	return width
}

func showTopic(room string) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		c, err := s.summary(ctx, room)
		if r.add(roomShape(c), safe(c.Topic)); c.Topic == "" {
			r.notes = []string{room + " has no topic"}
		}
		return r, err
	}
}

func listMembers(room string) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		l, err := s.listing(ctx, replica.ListMembers{Room: chat.ParseWhere(room)}, room)
		if err != nil {
			return r, err
		}
		for _, m := range l.Members {
			text := safe(m.Name)
			if m.Owner {
				text += " (owner)"
			}
			r.add(jsonMember{1, "member", l.Conversations[0].FullName(), m.Name, uint64(m.UID), roleName(m.Owner)}, text)
		}
		return r, nil
	}
}
