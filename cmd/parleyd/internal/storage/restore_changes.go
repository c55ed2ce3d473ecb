package storage

import (
	"cmp"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
)

// This file describes the changes that a restore finds in later data.

// describeRevocation says what the restored cluster has revoked, and how to undo that.
func describeRevocation(c chat.LaterChange, server cli.ServerDir) string {
	name := c.Name
	undo := func(command string) string { return ". To undo:  " + server.Command(command) }
	room := shell.Path(c.Room)
	switch c.Kind {
	case chat.LaterHold:
		return name + ": scheduled messages are held. The account can review them with:  parley later"
	case chat.LaterSignOut:
		return name + ": signed out on " + overview.Count(c.Count, "device") + ", where the account can sign in again"
	case chat.LaterPassword:
		return name + ": the password was changed, so neither the old nor the new one works. For a reset link:  " +
			server.Command("parleyd user reset "+name)
	case chat.LaterUnlink:
		return name + ": unlinked from SSO. For a reset link:  " + server.Command("parleyd user reset "+name)
	case chat.LaterFactors:
		return name + ": 2FA methods and recovery codes that were removed or used don't work. If none is left:  " +
			server.Command("parleyd user reset-factors "+name)
	case chat.LaterAddress:
		return name + ": the email address is removed. The user can add it again with:  parley email set ADDRESS"
	case chat.LaterLinks:
		return name + ": sign-in and reset links are revoked. For a new one:  " + server.Command("parleyd user reset "+name)
	case chat.LaterInvite:
		return "the invite " + name + " is revoked. For a new one:  " + server.Command("parleyd invite")
	case chat.LaterDemotion:
		return name + ": no longer an administrator" + undo("parleyd user role "+name+" admin")
	case chat.LaterGuest:
		return name + ": a guest" + undo("parleyd user role "+name+" member")
	case chat.LaterRemoval:
		return name + ": no longer in " + c.Room + ". A member can undo that with:  parley room invite " + room + " " + name
	case chat.LaterSuspension:
		return name + ": suspended" + undo("parleyd user resume "+name)
	case chat.LaterDeparture:
		return name + ": suspended, because the account was deleted" + undo("parleyd user resume "+name)
	case chat.LaterBotToken:
		return "the bot " + name + ": its token is revoked. For a new one:  " + server.Command("parleyd bot token "+name)
	case chat.LaterBotPause:
		return "the bot " + name + ": paused" + undo("parleyd bot resume "+name)
	case chat.LaterHookPause:
		return "the webhook " + name + " of " + c.Room + ": paused. For a new URL:  parley hook take " + room + " " + name +
			" --new-url"
	case chat.LaterHookEnd:
		return "the webhook " + name + " of " + c.Room + ": revoked. For a new one:  parley hook create " + room + " " + name
	case chat.LaterSetting, chat.LaterRetention:
		return describeSetting(c, server)
	}
	return describeErasure(c)
}

func describeSetting(c chat.LaterChange, server cli.ServerDir) string {
	if c.Kind == chat.LaterSetting {
		return c.Name + ". To undo:  " + server.Command("parleyd set "+c.Name+" "+c.Was)
	}
	return "the longer retention of " + cmp.Or(c.Room, "the cluster") + ". To review:  " +
		server.Command("parleyd retention")
}

func describeErasure(c chat.LaterChange) string {
	switch c.Kind {
	case chat.LaterRevisions:
		return "the earlier text of " + overview.Count(c.Count, "deleted or edited message")
	case chat.LaterExpiry:
		return overview.Count(c.Count, "message") + " past a changed retention period"
	case chat.LaterRoomDeletion:
		return "the room " + c.Name + ", with " + overview.Count(c.Count, "message")
	case chat.LaterDeletion:
		return "the account " + c.Name + ", which was deleted without its messages"
	}
	return "the account " + c.Name + ", with its messages"
}
