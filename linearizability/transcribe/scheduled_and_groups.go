package transcribe

import (
	"cmp"

	"parley/core/chat"
	lin "parley/linearizability"
)

// scheduledOrGroupCommand converts the commands for scheduled messages, user groups and custom emoji. It passes other
// commands to emailCommand.
func scheduledOrGroupCommand(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.Schedule:
		return schedule(c)
	case chat.ChangeScheduled:
		return changeScheduled(c)
	case chat.HoldScheduled:
		return otherCommand("hold-scheduled")
	case chat.ManageScheduled:
		kinds := map[chat.ScheduledOp]string{chat.SendScheduledNow: lin.RoomSendNow,
			chat.PutOffReminder: lin.RoomPutOff,
			chat.ReminderDone:   lin.RoomDone}
		// An unknown operation is recorded as a cancellation, because the checker trusts its rejection.
		return itemCall(cmp.Or(kinds[c.Op], lin.RoomCancel), c.ID)
	case chat.ManageReminder:
		return manageReminder(c)
	case chat.ChangeUserGroup:
		return changeUserGroup(c)
	case chat.Interact:
		return otherCommand("interact")
	case chat.MarkPrivate:
		return otherCommand("mark-private")
	case chat.HandleInteraction:
		return otherCommand("handle-interaction")
	case chat.SetSlashCommand:
		return otherCommand("set-slash-command")
	case chat.AddEmoji:
		return otherCommand("add-emoji")
	case chat.RemoveEmoji:
		return otherCommand("remove-emoji")
	}
	return emailCommand(cmd)
}

func schedule(c chat.Schedule) lin.Event {
	e := send(chat.Send{To: c.To, ToUID: c.ToUID, Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement})
	e.Op = lin.OpRoom
	e.Repeats = c.Repeat != chat.Repeat{}
	switch {
	case c.Kind == chat.StatusExpiry:
		return lin.Event{Op: lin.OpRoom, Kind: lin.RoomEndStatus}
	case c.Kind != chat.Reminder:
		e.Kind = lin.RoomSchedule
	case c.To != "":
		e.Kind = lin.RoomRemind
	default:
		e.Kind = lin.RoomRemindMe
		e.Seq = min(c.AboutSeq, maxNumber)
	}
	return e
}

func changeScheduled(c chat.ChangeScheduled) lin.Event {
	changesText := c.Parts&chat.ScheduledText != 0
	changesTime := c.Parts&chat.ScheduledTime != 0
	e := itemCall(either(changesText, either(changesTime, lin.RoomChangeBoth, lin.RoomChangeText), lin.RoomChangeTime),
		c.ID)
	e.Body = either(changesText, RecordedText(c.Body), "")
	e.Repeats = changesTime && c.Repeat != chat.Repeat{}
	return e
}

func manageReminder(c chat.ManageReminder) lin.Event {
	e := itemCall(lin.RoomCancel, c.ID)
	e.To = either(chat.IsRoom(c.Room), c.Room, "#") // a name that is not a room's always fails
	switch c.Op {
	case chat.SkipReminder: // histories have no dates
		return otherCommand("skip-reminder")
	case chat.TakeOverReminder:
		e.Kind = lin.RoomRemind
		e.Body = RecordedText(c.Body)
		e.Repeats = true
	}
	return e
}

func itemCall(kind string, id chat.ScheduledID) lin.Event {
	return lin.Event{Op: lin.OpRoom, Kind: kind, Seq: min(uint64(id), maxNumber)}
}

func changeUserGroup(c chat.ChangeUserGroup) lin.Event {
	e := lin.Event{Op: lin.OpAdmin, Kind: lin.AdminChangeUserGroup, Room: min(uint64(c.ID), maxNumber),
		To: either(c.ID == 0, c.Name, "")}
	switch c.Op {
	case chat.CreateUserGroup:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminCreateUserGroup, Name: c.Name}
	case chat.RenameUserGroup:
		e.Kind = lin.AdminRenameUserGroup
		e.Name = c.NewName
	case chat.DeleteUserGroup:
		e.Kind = lin.AdminDeleteUserGroup
	}
	return e
}
