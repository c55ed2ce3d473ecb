package main

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// floodKind is one kind of flood. request returns its ith request. A flood always has an even number of requests, so
// commands that alternate leave the room unchanged.
type floodKind struct {
	name    string
	request func(f *flooder, i int) client.Request
}

// floodKinds covers what a member or owner can do to a room. Mentions come last, because their notifications continue
// after the flood ends.
var floodKinds = []floodKind{
	commandFlood("send", func(f *flooder, _ int) chat.Command { return f.sendCommand("hello") }),
	commandFlood("longest", func(f *flooder, _ int) chat.Command {
		return f.sendCommand(strings.Repeat("m", chat.DefaultSettings().MaxBody))
	}),
	commandFlood("reply", func(f *flooder, _ int) chat.Command {
		return chat.Send{To: f.room.Name, Body: "hello", ReplyTo: f.lastSeq, Placement: chat.InThread}
	}),
	commandFlood("react", func(f *flooder, i int) chat.Command {
		return chat.React{In: f.room, Seq: f.lastSeq, Emoji: "👍", Remove: i%2 == 1}
	}),
	commandFlood("pin", func(f *flooder, i int) chat.Command {
		return chat.Pin{In: f.room, Seq: f.lastSeq, Remove: i%2 == 1}
	}),
	commandFlood("follow", func(f *flooder, i int) chat.Command {
		return chat.Follow{In: f.room, Seq: f.lastSeq, Stop: i%2 == 1}
	}),
	commandFlood("mark", func(f *flooder, i int) chat.Command {
		return roundRobin(i, chat.MarkRead{In: f.room, Back: true}, chat.MarkRead{In: f.room, Seq: f.lastSeq})
	}),
	commandFlood("topic", func(f *flooder, i int) chat.Command {
		return chat.ChangeRoom{Op: chat.SetTopic, Room: f.room, Topic: fmt.Sprint(i)}
	}),
	commandFlood("rename", func(f *flooder, i int) chat.Command {
		return chat.ConfigureRoom{Op: chat.RenameRoom, Room: f.room, Name: [...]string{"#renamed", f.room.Name}[i%2]}
	}),
	commandFlood("archive", func(f *flooder, i int) chat.Command {
		return roundRobin(i, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: f.room},
			chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: chat.Where{ID: f.roomID}})
	}),
	commandFlood("invite", func(f *flooder, i int) chat.Command {
		return chat.ChangeRoom{Op: [...]chat.RoomOp{chat.RemoveMember, chat.InviteMember}[i%2],
			Room: f.room, User: f.members[0]}
	}),
	commandFlood("profile", func(_ *flooder, i int) chat.Command {
		return chat.SetProfile{Parts: chat.ProfileStatus, Status: fmt.Sprint(i)}
	}),
	commandFlood("block", func(f *flooder, i int) chat.Command {
		return roundRobin(i, chat.Block{Name: f.members[0]}, chat.Unblock{Name: f.members[0]})
	}),
	commandFlood("settings", func(f *flooder, i int) chat.Command {
		return roundRobin(i, chat.SetChoice{Key: "bench", Value: fmt.Sprint(i)},
			chat.SetNotifyLevel{In: f.room, Level: chat.NotifyLevel(i / 4 % 2)},
			chat.SetNotify{Parts: chat.NotifyText}, chat.MarkThread{In: f.room, Root: f.lastSeq})
	}),
	commandFlood("no-effect", func(_ *flooder, i int) chat.Command {
		return roundRobin(i, chat.Unsubscribe{}, chat.RevokeHook{ID: 1}, chat.EndDevices{Device: chat.DeviceID{1}},
			chat.Suspend{Name: "p0"})
	}),
	{"typing", func(f *flooder, _ int) client.Request { return client.Request{Query: replica.Typing{In: f.room}} }},
	commandFlood("edit", func(f *flooder, i int) chat.Command {
		return chat.Edit{In: f.room, Seq: f.lastSeq, Body: [...]string{"@channel hello", "hello"}[i%2]}
	}),
	commandFlood("take-back", func(f *flooder, i int) chat.Command {
		return roundRobin(i, f.sendCommand("@channel hello"), chat.Unsend{In: f.room, Seq: f.lastSeq + 1 + uint64(i/2)})
	}),
	commandFlood("channel", func(f *flooder, _ int) chat.Command { return f.sendCommand("@channel hello") }),
	commandFlood("here", func(f *flooder, _ int) chat.Command { return f.sendCommand("@here hello") }),
	commandFlood("names", func(f *flooder, _ int) chat.Command { return f.sendCommand("@" + strings.Join(f.members, " @")) }),
}

func commandFlood(name string, command func(f *flooder, i int) chat.Command) floodKind {
	return floodKind{name, func(f *flooder, i int) client.Request { return client.Request{Command: command(f, i)} }}
}

func roundRobin(i int, commands ...chat.Command) chat.Command { return commands[i%len(commands)] }

func (f *flooder) sendCommand(body string) chat.Command {
	return chat.Send{To: f.room.Name, Body: body}
}

// setFloods parses the value of --flood.
func (o *options) setFloods(list string) error {
	if list == "all" {
		o.floods = floodKinds
		return nil
	}
	var names []string
	for _, kind := range floodKinds {
		names = append(names, kind.name)
	}
	for name := range strings.SplitSeq(list, ",") {
		i := slices.Index(names, name)
		if i < 0 {
			return fmt.Errorf("want all, or some of %s", strings.Join(names, ","))
		}
		o.floods = append(o.floods, floodKinds[i])
	}
	return nil
}
