package chatfuzz

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises whom scheduled items address, and the reminders that belong to a room.

// changeMentionedGroups schedules items that mention users and user groups. While the items are pending, groups are
// renamed, emptied or deleted, and users are removed or offboarded. A webhook and a bot then mention the same groups.
func (c *fuzzer) changeMentionedGroups(third string) {
	writer, reader := c.twoUsers()
	c.setUserGroup("oncall", reader+pick(c, "", ","+third, ","+writer))
	c.setUserGroup("dev", c.nameList())
	v := c.newRoom(writer, c.oneIn(2), reader, third)
	if v == nil {
		return
	}
	calling := func() string {
		return c.uniqueText() + pick(c, " @oncall", " @oncall", " @OnCall.", " @dev. @oncall", " `@oncall` @dev",
			" @channel")
	}
	for _, to := range []string{v.Name, v.Name, reader, reader + "," + third, writer} {
		kind := pick(c, chat.ScheduledMessage, chat.Reminder)
		c.sendAs(writer, chat.Schedule{Kind: kind, Due: c.cluster.Date() + 3*soonMs, To: to, Body: calling()})
	}
	due := c.cluster.Date() + 3*soonMs
	c.sendAs(writer, chat.SetNotifyLevel{In: chat.Where{ID: v.ID}, Level: pick(c, chat.NotifyDefault, chat.NotifyNothing)})
	c.commitRound()
	c.commitAsOperator(chat.ChangeUserGroup{Op: pick(c, chat.RenameUserGroup, chat.RenameUserGroup, chat.DeleteUserGroup),
		Name: pick(c, "oncall", "oncall", "dev"), NewName: pick(c, "pager", "pager", "dev.", "ONCALL")})
	c.maybeRemoveRecipient(writer, reader, v)
	c.cluster.AwaitDate(due)

	hook := c.newToken()
	c.sendAs(writer, chat.CreateHook{Room: chat.Where{ID: v.ID}, Name: "alarm", Hash: hook})
	c.commitAsOperator(chat.CreateBot{Name: "robo", Hash: c.newToken()})
	c.sendAs(writer, chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: v.ID}, User: "robo"})
	c.commitRound()
	for _, token := range []chat.InviteHash{hook, hook, c.model.TokenOf(c.account("robo"))} {
		c.addCommand(Request{Query: replica.Post{Hash: token, Key: chat.PostKey{byte(c.nextSerial()), 0, 4}, To: v.Name,
			Body: calling() + " @pager"}})
		c.commitRound()
	}
	c.awaitScheduledItems()
	c.commitAsOperator(chat.ChangeUserGroup{Op: chat.DeleteUserGroup, Name: "pager"})
	c.signInAll()
}

// maybeRemoveRecipient may remove a user from the audience of a room's scheduled messages and reminders.
func (c *fuzzer) maybeRemoveRecipient(owner, reader string, v *chatmodel.Conversation) {
	a := c.account(reader)
	switch kind := c.randIntn(7); {
	case a == nil:
	case kind == 0:
		c.sendAs(owner, chat.ChangeRoom{Op: chat.RemoveMember, Room: chat.Where{ID: v.ID}, User: reader})
	case kind == 1:
		c.commitAsOperator(chat.Offboard{Name: reader, UID: a.UID, KeepTokens: true})
	case kind == 2:
		c.commitAsOperator(pick[chat.Command](c, chat.Suspend{Name: reader},
			chat.DeleteUser{Name: reader, UID: a.UID, Date: int64(c.nextSerial())}))
	case kind == 3:
		c.commitAsOperator(chat.SetRole{Name: owner, Guest: true})
	}
	c.commitRound()
}

// manageRoomReminder has all users try to list and manage a room's reminder: before it has posted, after its author has
// changed it, and after its author may have left.
func (c *fuzzer) manageRoomReminder(third string) {
	writer, owner := c.twoUsers()
	v := c.newRoom(owner, c.oneIn(2), writer)
	if v == nil {
		return
	}
	before := len(c.model.AllScheduledItems())
	c.sendAs(writer, chat.Schedule{Kind: chat.Reminder, Due: c.nearDueDate(), Repeat: c.model.DrawRepeat(c.randIntn),
		To:   v.Name,
		Body: c.uniqueText()})
	c.commitRound()
	if len(c.model.AllScheduledItems()) == before {
		return
	}
	it := c.model.AllScheduledItems()[before]
	manage := func(name string, op chat.ReminderOp) {
		c.queryAs(name, replica.ListRoomReminders{Room: pick(c, chat.Where{}, chat.Where{Name: v.Name}), Limit: c.randIntn(3)})
		c.queryAs(c.administrator(), replica.ListBelongings{Name: writer}, replica.ListRoomReminders{})
		c.commitRound()
		due := max(it.At(chatmodel.Now).Due, c.nearDueDate()) + pick[int64](c, dayMs, dayMs, 0, 2000*dayMs)
		c.sendAs(name, chat.ManageReminder{ID: it.ID, Op: op, Room: pick(c, v.Name, v.Name, v.Name, chat.General), Due: due,
			Body: c.uniqueText()})
		c.commitRound()
	}
	manage(owner, chat.CancelReminder)
	c.awaitScheduledItems()
	c.sendAs(writer, chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledText, Body: c.uniqueText()})
	in := chat.Where{ID: v.ID}
	c.sendAs(owner, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: third},
		chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: third, Owner: c.oneIn(2)})
	manage(pick(c, writer, owner), pick(c, chat.SkipReminder, chat.SkipReminder, 0))
	c.maybeRemoveRecipient(owner, writer, v)
	if due := it.At(chatmodel.Now).Due; due != 0 && c.oneIn(2) {
		c.cluster.AwaitDate(due)
	}
	for _, name := range []string{third, c.administrator(), owner, owner} {
		manage(name, pick(c, chat.TakeOverReminder, chat.TakeOverReminder, chat.CancelReminder, chat.SkipReminder))
	}
	c.awaitScheduledItems()
	c.signInAll()
	for _, name := range c.names {
		c.cancelScheduledItems(name)
	}
}
