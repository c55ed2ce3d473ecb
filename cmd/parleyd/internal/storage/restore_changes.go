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
func describeRevocation(c chat.PostBackupChange, server cli.ServerDir) string {
	name := c.Name
	undo := func(command string) string { return ". To undo:  " + server.Command(command) }
	room := shell.Path(c.Room)
	switch c.Kind {
	case chat.PostBackupHold:
		return name + ": scheduled messages are held. The account can review them with:  parley later"
	case chat.PostBackupSignOut:
		return name + ": signed out on " + overview.Count(c.Count, "device") + ", where the account can sign in again"
	case chat.PostBackupPassword:
		return name + ": the password was changed, so neither the old nor the new one works. For a reset link:  " +
			server.Command("parleyd user reset "+name)
	case chat.PostBackupUnlink:
		return name + ": unlinked from SSO. For a reset link:  " + server.Command("parleyd user reset "+name)
	case chat.PostBackupFactors:
		return name + ": 2FA methods and recovery codes that were removed or used don't work. If none is left:  " +
			server.Command("parleyd user reset-factors "+name)
	case chat.PostBackupAddress:
		return name + ": the email address is removed. The user can add it again with:  parley email set ADDRESS"
	case chat.PostBackupLinks:
		return name + ": sign-in and reset links are revoked. For a new one:  " + server.Command("parleyd user reset "+name)
	case chat.PostBackupInvite:
		return "the invite " + name + " is revoked. For a new one:  " + server.Command("parleyd invite")
	case chat.PostBackupDemotion:
		return name + ": no longer an administrator" + undo("parleyd user role "+name+" admin")
	case chat.PostBackupGuest:
		return name + ": a guest" + undo("parleyd user role "+name+" member")
	case chat.PostBackupRemoval:
		return name + ": no longer in " + c.Room + ". A member can undo that with:  parley room invite " + room + " " + name
	case chat.PostBackupSuspension:
		return name + ": suspended" + undo("parleyd user resume "+name)
	case chat.PostBackupDeparture:
		return name + ": suspended, because the account was deleted" + undo("parleyd user resume "+name)
	case chat.PostBackupBotToken:
		return "the bot " + name + ": its token is revoked. For a new one:  " + server.Command("parleyd bot token "+name)
	case chat.PostBackupBotPause:
		return "the bot " + name + ": paused" + undo("parleyd bot resume "+name)
	case chat.PostBackupHookPause:
		return "the webhook " + name + " of " + c.Room + ": paused. For a new URL:  parley hook take " + room + " " + name +
			" --new-url"
	case chat.PostBackupHookRevocation:
		return "the webhook " + name + " of " + c.Room + ": revoked. For a new one:  parley hook create " + room + " " + name
	case chat.PostBackupSetting, chat.PostBackupRetention:
		return describeSetting(c, server)
	}
	return describeErasure(c)
}

func describeSetting(c chat.PostBackupChange, server cli.ServerDir) string {
	if c.Kind == chat.PostBackupSetting {
		return c.Name + ". To undo:  " + server.Command("parleyd set "+c.Name+" "+c.OldValue)
	}
	return "the longer retention of " + cmp.Or(c.Room, "the cluster") + ". To review:  " +
		server.Command("parleyd retention")
}

func describeErasure(c chat.PostBackupChange) string {
	switch c.Kind {
	case chat.PostBackupRevisions:
		return "the earlier text of " + overview.Count(c.Count, "deleted or edited message")
	case chat.PostBackupExpiry:
		return overview.Count(c.Count, "message") + " past a changed retention period"
	case chat.PostBackupRoomDeletion:
		return "the room " + c.Name + ", with " + overview.Count(c.Count, "message")
	case chat.PostBackupDeletion:
		return "the account " + c.Name + ", which was deleted without its messages"
	}
	return "the account " + c.Name + ", with its messages"
}
