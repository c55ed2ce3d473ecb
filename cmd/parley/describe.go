package main

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"parley/core/chat"
)

// describe says what a command is, for people.
func describe(cmd chat.Command) string {
	text, _ := about(cmd)
	return text
}

// detailsOf returns what a refusal of the command may name.
func detailsOf(cmd chat.Command) details {
	_, d := about(cmd)
	return d
}

// about is the one place that puts commands into words, as they are typed. A command without a case here is called by
// the name of its type, and its refusals name nothing.
func about(cmd chat.Command) (string, details) {
	switch c := cmd.(type) {
	case nil:
		return "a command of another version", details{}
	case chat.Signup:
		return "signup " + c.Name, details{name: c.Name}
	case chat.Login:
		return "login " + c.Name, details{name: c.Name}
	case chat.DeleteAccount:
		return "delete-account", details{}
	case chat.Send:
		return "send " + c.To, details{name: c.To}
	case chat.Block:
		return "block " + c.Name, details{}
	case chat.Unblock:
		return "unblock " + c.Name, details{}
	case chat.CreateInvite:
		return "invite", details{}
	case chat.SetRole:
		return "user role " + c.Name, details{}
	case chat.Suspend:
		return "user suspend " + c.Name, details{}
	case chat.Resume:
		return "user resume " + c.Name, details{}
	case chat.ResetPassword:
		return "user passwd " + c.Name, details{}
	case chat.ChangeRoom:
		text := "room " + cmp.Or(roomChanges[c.Op], "change") + " " + c.Room.Name + " " + c.User
		return strings.TrimSpace(text), details{name: c.User, room: c.Room.Name}
	case chat.Edit:
		return fmt.Sprintf("edit %s %d", c.In.Name, c.Seq), details{name: c.In.Name, seq: c.Seq}
	case chat.Unsend:
		return fmt.Sprintf("unsend %s %d", c.In.Name, c.Seq), details{name: c.In.Name, seq: c.Seq}
	case chat.MarkRead:
		return "mark", details{}
	}
	return strings.ToLower(reflect.TypeOf(cmd).Name()), details{}
}

// roomChanges names the changes of a room.
var roomChanges = map[chat.RoomOp]string{
	chat.CreateRoom: "create", chat.JoinRoom: "join", chat.LeaveRoom: "leave", chat.InviteMember: "invite",
	chat.RemoveMember: "remove", chat.SetMemberRole: "role", chat.SetTopic: "topic", chat.ArchiveRoom: "archive",
}
