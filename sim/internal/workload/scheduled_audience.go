package workload

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/plan"
)

// This file makes scheduled items mention user groups that change while the items are pending, and makes users manage
// room reminders.

// drawGroupMention returns a user group mention for a quarter of the texts, and otherwise "". It requests a group if
// there is none.
func drawGroupMention(c *client.Client, r *plan.Roll) string {
	switch groups := chatModel(c).UserGroups(chatmodel.Now); {
	case r.UpTo(4) > 0:
	case len(groups) > 0:
		return " @" + pick(r, groups...).Name()
	default:
		c.Pool.AskServer(r,
			chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: drawGroupName(r), People: drawNameList(c, r)})
	}
	return ""
}

// changeMentionedGroup renames, changes or deletes a user group that a scheduled message or reminder mentions.
func changeMentionedGroup(c *client.Client, r *plan.Roll, it *chatmodel.ScheduledItem) {
	groups := chatModel(c).UserGroups(chatmodel.Now)
	c.Pool.AskServer(r, chat.ChangeUserGroup{
		Op:   pick(r, chat.RenameUserGroup, chat.RenameUserGroup, chat.SetUserGroupMembers, chat.DeleteUserGroup),
		Name: groups[slices.IndexFunc(groups, it.MentionsUserGroup)].Name(), NewName: drawGroupName(r),
		People: drawNameList(c, r),
	})
}

// manageReminder acts on any reminder that belongs to a room, and reports whether there is one.
func manageReminder(c *client.Client, r *plan.Roll, op plan.Op) bool {
	items := slices.DeleteFunc(chatModel(c).ScheduledItems(), func(it *chatmodel.ScheduledItem) bool {
		return !it.BelongsToRoom(chatmodel.Now)
	})
	if len(items) == 0 {
		return false
	}
	it := pick(r, items...)
	cmd := chat.ManageReminder{ID: it.ID, Op: chat.ReminderOp(1 + r.UpTo(3)), Room: it.Room.Name, Due: drawDueTime(c, r)}
	switch cmd.Op {
	case chat.SkipReminder:
		cmd.Due = max(cmd.Due, it.At(chatmodel.Now).Due+1)
	case chat.TakeOverReminder:
		cmd.Body = uniqueText(c, r, op, 0)
	}
	c.QueryAsync(r, replica.ListRoomReminders{})
	c.Send(cmd)
	return true
}

func drawGroupName(r *plan.Roll) string { return pick(r, "oncall", "OnCall", "dev", "ops") }

// drawNameList returns the comma-separated names of about half of the accounts.
func drawNameList(c *client.Client, r *plan.Roll) string {
	var names []string
	for _, a := range chatModel(c).Accounts() {
		if a.Exists() && r.UpTo(2) == 0 {
			names = append(names, a.Name)
		}
	}
	return strings.Join(names, ",")
}
