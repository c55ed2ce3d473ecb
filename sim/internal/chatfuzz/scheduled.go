package chatfuzz

import (
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises scheduled messages, reminders and expiring statuses (together, items).

// soonMs is how far ahead most scheduled messages and reminders are due. It leaves time for a few rounds of commands.
const soonMs = 40

const dayMs = 24 * 3600 * 1000

func (c *fuzzer) useScheduling(name string) {
	pick(c, c.schedulingScenarios()...)(name)
}

func (c *fuzzer) schedulingScenarios() []func(string) {
	return []func(string){c.scheduleAnything, c.scheduleAnything, c.scheduleThenLoseAccess, c.scheduleThenLoseAccess,
		c.repeatReminder, c.fillSchedule, c.scheduleAsBot, c.scheduleAsBot, c.changeMentionedGroups,
		c.changeMentionedGroups, c.manageRoomReminder, c.manageRoomReminder}
}

func (c *fuzzer) nearDueDate() int64 { return c.cluster.Date() + soonMs }

// anyDueTime returns a due time, which is occasionally at the boundary of what is allowed.
func (c *fuzzer) anyDueTime() int64 {
	if c.oneIn(8) {
		return c.cluster.Date() + pick[int64](c, -1, 0, 1, 366*dayMs, 366*dayMs+1)
	}
	return c.nearDueDate()
}

// anyRepeat usually returns no recurrence, and occasionally an invalid one.
func (c *fuzzer) anyRepeat() chat.Repeat {
	r := c.model.DrawRepeat(c.randIntn)
	switch c.randIntn(24) {
	case 0:
		r.Zone = pick(c, "", "Mars/Olympus", "Mars/Olympus", "Sim/\n")
	case 1:
		r.Minute = 24 * 60
	case 2:
		r.Days = pick[chat.Weekdays](c, 0, 1, 128)
		r.MonthDay = pick(c, 0, 1, 32)
	case 3:
		if r.Interval != 0 {
			r.Interval = pick[uint8](c, 0, 1, 13, 52, 53)
		}
	case 4, 5, 6, 7, 8:
	default:
		return chat.Repeat{}
	}
	return r
}

// anySchedule returns a Schedule command of a random kind. Occasionally it has the fields of another kind.
func (c *fuzzer) anySchedule(name string) chat.Schedule {
	v := c.pickConversation(name, c.oneIn(3))
	s := c.randomSend(name, v)
	cmd := chat.Schedule{Kind: chat.Reminder, Due: c.anyDueTime(), Body: s.Body, Repeat: c.anyRepeat()}
	switch c.randIntn(8) {
	case 0:
		cmd = chat.Schedule{Kind: chat.StatusExpiry, Due: cmd.Due,
			Body: pick(c, "away", "ill", "", " x", strings.Repeat("z", 141))}
	case 1:
		cmd.To = s.To
	case 2, 3:
		cmd.About = c.referTo(name, v)
		cmd.AboutSeq = c.anySeq(name, v)
	default:
		cmd = chat.Schedule{Kind: chat.ScheduledMessage, Due: cmd.Due, To: s.To, ToUID: s.ToUID,
			Body: s.Body, ReplyTo: s.ReplyTo}
		if s.ReplyTo != 0 {
			cmd.Placement = pick(c, chat.InConversation, chat.InThread, chat.InBoth)
		} else if c.oneIn(4) {
			cmd.To = c.anyName() + "," + c.anyName()
		}
	}
	if c.oneIn(12) {
		cmd.Kind = chat.ScheduledKind(c.randIntn(5))
	}
	return cmd
}

// someScheduledItem usually returns the ID of one of the user's recent scheduled messages or reminders, which may have
// ended.
func (c *fuzzer) someScheduledItem(name string) chat.ScheduledID {
	all := c.model.AllScheduledItems()
	for i := len(all) - 1; i >= 0; i-- {
		if (all[i].Author == c.account(name) && c.oneIn(2)) || c.oneIn(24) {
			return all[i].ID
		}
	}
	return 1
}

// anyScheduleChange returns a random command that changes, cancels, sends, snoozes or completes a scheduled message or
// reminder.
func (c *fuzzer) anyScheduleChange(id chat.ScheduledID) chat.Command {
	if c.oneIn(2) {
		return chat.ManageScheduled{ID: id, Op: chat.ScheduledOp(1 + c.randIntn(5)), Due: c.anyDueTime()}
	}
	parts := pick[chat.ScheduledParts](c, 1, 1, 2, 2, 3, 3, 0, 4)
	return chat.ChangeScheduled{ID: id, Parts: parts, Body: c.anyText(600), Due: c.anyDueTime(), Repeat: c.anyRepeat()}
}

// changeScheduledItems has a user change some scheduled messages and reminders, while they or other users list their
// own.
func (c *fuzzer) changeScheduledItems(name string) {
	for range 3 {
		c.sendAs(name, c.anyScheduleChange(c.someScheduledItem(name)))
	}
	c.queryAs(pick(c, name, name, c.anyUserName()), replica.ListScheduled{},
		replica.ListScheduled{After: c.someScheduledItem(name), Limit: 2})
	c.commitRound()
}

// awaitScheduledItems commits the round, and waits until all scheduled messages and reminders that are due soon have
// been sent.
func (c *fuzzer) awaitScheduledItems() {
	c.commitRound()
	c.cluster.AwaitDate(c.nearDueDate())
}

func (c *fuzzer) scheduleAnything(name string) {
	c.reopenFeed(name)
	for range 5 {
		c.sendAs(name, c.anySchedule(name))
	}
	c.commitRound()
	c.changeScheduledItems(name)
	if c.oneIn(4) {
		c.sendAs(name, chat.SetProfile{Parts: pick(c, chat.ProfileStatus, chat.ProfileTitle), Status: "back"})
	}
	if c.oneIn(3) {
		c.sendAs(c.anyUserName(), chat.HoldScheduled{Name: pick(c, "", name)})
		c.sendAdminCommand(name, chat.HoldScheduled{Name: pick(c, name, name, "nobody")})
	}
	c.awaitScheduledItems()
	c.changeScheduledItems(name)
	c.queryAs(name, replica.ListPeople{})
	c.readEveryWay(name, chat.Where{Name: name})
}

// scheduleThenLoseAccess schedules one message or reminder of each sort, and then removes something that they depend
// on. Afterwards the author retries those that failed.
func (c *fuzzer) scheduleThenLoseAccess(string) {
	writer, other := c.twoUsers()
	v := c.newRoom(other, !c.oneIn(3), writer)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	root := c.sendTexts(other, v.Name, 1)
	for _, cmd := range []chat.Schedule{
		{Kind: chat.ScheduledMessage, To: v.Name, ReplyTo: root, Placement: chat.InThread},
		{Kind: chat.ScheduledMessage, To: "nobody"},
		{Kind: chat.ScheduledMessage, To: other},
		{Kind: chat.ScheduledMessage, To: other + "," + c.anyUserName()},
		{Kind: chat.Reminder, To: v.Name, Repeat: c.anyRepeat()},
		{Kind: chat.Reminder, About: in, AboutSeq: root},
		{Kind: chat.ScheduledMessage, To: v.Name},
	} {
		cmd.Due = c.nearDueDate()
		cmd.Body = c.uniqueText()
		c.sendAs(writer, cmd)
	}
	c.commitRound()
	c.revokeAccess(writer, other, v)
	c.awaitScheduledItems()
	c.signInAll()
	c.sendAs(writer, chat.ManageScheduled{ID: c.someScheduledItem(writer), Op: chat.SendScheduledNow},
		chat.Unblock{Name: other})
	c.changeScheduledItems(writer)
}

// revokeAccess makes a random change that can make the author's scheduled messages fail. It may give the name of the
// room or recipient to another.
func (c *fuzzer) revokeAccess(writer, owner string, v *chatmodel.Conversation) {
	in := chat.Where{ID: v.ID}
	switch c.randIntn(9) {
	case 0:
		c.sendAs(writer, chat.Block{Name: owner}, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	case 1:
		c.sendAs(owner, chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: writer}, chat.Block{Name: writer})
	case 2:
		c.sendAs(owner, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
		c.sendAs(writer, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: v.Name}})
	case 3:
		c.sendAs(owner, chat.ConfigureRoom{Op: chat.RenameRoom, Room: in, Name: v.Name + "x"},
			chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: true})
	case 4:
		c.commitAsOperator(chat.DeleteRoom{Room: v.ID, Name: v.Name})
	case 5:
		c.sendAs(pick(c, writer, owner, owner), chat.DeleteAccount{Erase: c.oneIn(2)})
		c.commitRound()
		c.signInAll()
	case 6:
		c.commitAsOperator(chat.SetRole{Name: writer, Guest: true})
	default:
		if a := c.account(writer); a != nil {
			c.commitAsOperator(pick[chat.Command](c, chat.Suspend{Name: writer},
				chat.Offboard{Name: writer, UID: a.UID, KeepTokens: true}))
		}
	}
}

// repeatReminder lets a repeating reminder fire several times, on time or late. In between, its author snoozes it,
// marks it done or sends it.
func (c *fuzzer) repeatReminder(name string) {
	before := len(c.model.AllScheduledItems())
	c.sendAs(name, chat.Schedule{Kind: chat.Reminder, Due: c.nearDueDate(), Repeat: c.model.DrawRepeat(c.randIntn),
		Body: c.uniqueText(),
		To:   pick(c, "", "", chat.General)})
	c.awaitScheduledItems()
	for i := 0; i < 2 && len(c.model.AllScheduledItems()) > before; i++ {
		it := c.model.AllScheduledItems()[before]
		op := pick(c, chat.PutOffReminder, chat.ReminderDone, chat.SendScheduledNow)
		c.sendAs(name, chat.ManageScheduled{ID: it.ID, Op: op, Due: c.nearDueDate()})
		c.commitRound()
		c.cluster.AwaitDate(it.At(chatmodel.Now).Due + pick[int64](c, 0, 0, 9*dayMs))
	}
	c.cancelScheduledItems(name)
}

// cancelScheduledItems cancels a user's scheduled messages and reminders, to keep the lists short.
func (c *fuzzer) cancelScheduledItems(name string) {
	for _, it := range c.model.ScheduledItems() {
		if it.Author == c.account(name) && it.IsOwnReminder() {
			c.sendAs(name, chat.ManageScheduled{ID: it.ID, Op: chat.ReminderDone})
		}
		if it.Author == c.account(name) {
			c.sendAs(name, chat.ManageScheduled{ID: it.ID, Op: chat.CancelScheduled})
		}
	}
	c.commitRound()
}

// fillSchedule reaches the limits on the number of pending scheduled messages and on the length of a reminder.
func (c *fuzzer) fillSchedule(name string) {
	limit := pick(c, "max-scheduled", "cluster-scheduled")
	c.cancelScheduledItems(name)
	c.changeSettings(limit, pick(c, "1", "2"), "max-body", "5000")
	for _, length := range []int{0, 4001, 4000, 4000, 100} {
		c.sendAs(name, chat.Schedule{Kind: chat.Reminder, Due: c.nearDueDate(),
			Body: (c.uniqueText() + " " + c.fillerText(length))[:length]})
	}
	c.commitRound()
	c.sendAs(name, chat.Schedule{Kind: chat.StatusExpiry, Due: c.nearDueDate(), Body: "busy"},
		chat.ChangeScheduled{ID: c.someScheduledItem(name), Parts: chat.ScheduledText, Body: c.uniqueText()})
	c.cancelScheduledItems(name)
	c.changeSettings(limit, "1", "max-body", "5000")
	c.sendAs(name, chat.Schedule{Kind: chat.ScheduledMessage, Due: c.nearDueDate(), To: name,
		Body: c.uniqueText() + " " + c.fillerText(4096)})
	c.changeSettings(limit, "1000", "max-body", "600")
}

// scheduleAsBot has a bot schedule messages with its token. The token may be revoked before they are due, directly or
// by offboarding its holder.
func (c *fuzzer) scheduleAsBot(name string) {
	const bot = "tick"
	c.commitAsOperator(chat.CreateBot{Name: bot, Hash: chatmodel.HashOf(c.nextSerial())})
	renew := chat.SetBotToken{Name: bot, Hash: chatmodel.HashOf(c.nextSerial())}
	holder := c.account(name)
	holderLeaves := holder != nil && !c.oneIn(3)
	if holderLeaves {
		c.commitAsOperator(chat.SetRole{Name: name, Admin: true})
		c.sendAs(name, renew)
		c.commitRound()
	} else {
		c.commitAsOperator(renew)
	}
	token := c.model.TokenOf(c.account(bot))
	post := func(cmd chat.Command) {
		c.addCommand(Request{Query: replica.Post{Hash: token, Key: chat.PostKey{byte(c.nextSerial()), 0, 2}, Command: cmd}})
		c.commitRound()
	}
	post(c.anySchedule(name))
	post(chat.Schedule{Kind: chat.ScheduledMessage, Due: c.nearDueDate(), To: name, Body: c.uniqueText()})
	post(c.anyScheduleChange(c.someScheduledItem(bot)))
	post(chat.Schedule{Kind: chat.ScheduledMessage, Due: c.cluster.Date() + 300*dayMs, To: bot, Body: c.uniqueText()})
	c.pendingQueries = append(c.pendingQueries, Request{Bot: token, Query: replica.ListScheduled{}})
	if c.oneIn(3) {
		c.commitAsOperator(chat.SetBotToken{Name: bot})
	}
	if holderLeaves {
		c.queryAs(c.administrator(), replica.ListBelongings{Name: name})
		c.commitRound()
		if c.oneIn(4) {
			c.commitAsOperator(chat.HoldScheduled{Name: bot})
		}
		c.commitAsOperator(chat.Offboard{Name: name, UID: holder.UID, To: pick(c, "", c.anyUserName()), KeepTokens: c.oneIn(4)})
		c.commitAsOperator(chat.SetBotToken{Name: bot, Hash: chatmodel.HashOf(c.nextSerial())})
		c.commitAsOperator(chat.Resume{Name: name})
		c.signInAll()
		c.sendAs(c.administrator(), chat.SetBotToken{Name: bot, Hash: chatmodel.HashOf(c.nextSerial())})
		c.commitRound()
	}
	c.awaitScheduledItems()
}
