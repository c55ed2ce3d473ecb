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
	pick(c, c.schedulingStories()...)(name)
}

func (c *fuzzer) schedulingStories() []func(string) {
	return []func(string){c.scheduleAnything, c.scheduleAnything, c.loseRights, c.loseRights, c.repeatReminder, c.fillSchedule,
		c.scheduleAsBot, c.scheduleAsBot, c.changeAudience, c.changeAudience, c.shareReminder, c.shareReminder}
}

func (c *fuzzer) nearDueDate() int64 { return c.cluster.Date() + soonMs }

// anyDue returns a due time, which is occasionally at the boundary of what is allowed.
func (c *fuzzer) anyDue() int64 {
	if c.oneIn(8) {
		return c.cluster.Date() + pick[int64](c, -1, 0, 1, 366*dayMs, 366*dayMs+1)
	}
	return c.nearDueDate()
}

// anyRepeat usually returns no recurrence, and occasionally an invalid one.
func (c *fuzzer) anyRepeat() chat.Repeat {
	r := c.model.DrawRepeat(c.upTo)
	switch c.upTo(24) {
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
	v := c.conversation(name, c.oneIn(3))
	s := c.send(name, v)
	cmd := chat.Schedule{Kind: chat.Reminder, Due: c.anyDue(), Body: s.Body, Repeat: c.anyRepeat()}
	switch c.upTo(8) {
	case 0:
		cmd = chat.Schedule{Kind: chat.StatusExpiry, Due: cmd.Due,
			Body: pick(c, "away", "ill", "", " x", strings.Repeat("z", 141))}
	case 1:
		cmd.To = s.To
	case 2, 3:
		cmd.About = c.where(name, v)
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
		cmd.Kind = chat.ScheduledKind(c.upTo(5))
	}
	return cmd
}

// someItem usually returns the ID of one of the user's recent scheduled messages or reminders, which may have ended.
func (c *fuzzer) someItem(name string) chat.ScheduledID {
	all := c.model.AllItems()
	for i := len(all) - 1; i >= 0; i-- {
		if (all[i].Writer == c.account(name) && c.oneIn(2)) || c.oneIn(24) {
			return all[i].ID
		}
	}
	return 1
}

// anyRevision returns a random command that changes, cancels, sends, snoozes or completes a scheduled message or
// reminder.
func (c *fuzzer) anyRevision(id chat.ScheduledID) chat.Command {
	if c.oneIn(2) {
		return chat.ManageScheduled{ID: id, Op: chat.ScheduledOp(1 + c.upTo(5)), Due: c.anyDue()}
	}
	parts := pick[chat.ScheduledParts](c, 1, 1, 2, 2, 3, 3, 0, 4)
	return chat.ChangeScheduled{ID: id, Parts: parts, Body: c.anyText(600), Due: c.anyDue(), Repeat: c.anyRepeat()}
}

// reviseItems has a user change some scheduled messages and reminders, while they or other users list their own.
func (c *fuzzer) reviseItems(name string) {
	for range 3 {
		c.do(name, c.anyRevision(c.someItem(name)))
	}
	c.ask(pick(c, name, name, c.somebody()), replica.ListScheduled{},
		replica.ListScheduled{After: c.someItem(name), Limit: 2})
	c.commit()
}

// awaitItems commits the round, and waits until all scheduled messages and reminders that are due soon have been sent.
func (c *fuzzer) awaitItems() {
	c.commit()
	c.cluster.AwaitDate(c.nearDueDate())
}

func (c *fuzzer) scheduleAnything(name string) {
	c.reopenFeed(name)
	for range 5 {
		c.do(name, c.anySchedule(name))
	}
	c.commit()
	c.reviseItems(name)
	if c.oneIn(4) {
		c.do(name, chat.SetProfile{Parts: pick(c, chat.ProfileStatus, chat.ProfileTitle), Status: "back"})
	}
	if c.oneIn(3) {
		c.do(c.somebody(), chat.HoldScheduled{Name: pick(c, "", name)})
		c.administer(name, chat.HoldScheduled{Name: pick(c, name, name, "nobody")})
	}
	c.awaitItems()
	c.reviseItems(name)
	c.ask(name, replica.ListPeople{})
	c.readAll(name, chat.Where{Name: name})
}

// loseRights schedules one message or reminder of each sort, and then removes something that they depend on. Afterwards
// the author retries those that failed.
func (c *fuzzer) loseRights(string) {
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
		{Kind: chat.ScheduledMessage, To: other + "," + c.somebody()},
		{Kind: chat.Reminder, To: v.Name, Repeat: c.anyRepeat()},
		{Kind: chat.Reminder, About: in, AboutSeq: root},
		{Kind: chat.ScheduledMessage, To: v.Name},
	} {
		cmd.Due = c.nearDueDate()
		cmd.Body = c.text()
		c.do(writer, cmd)
	}
	c.commit()
	c.revokeAccess(writer, other, v)
	c.awaitItems()
	c.signInAll()
	c.do(writer, chat.ManageScheduled{ID: c.someItem(writer), Op: chat.SendScheduledNow}, chat.Unblock{Name: other})
	c.reviseItems(writer)
}

// revokeAccess makes a random change that can make the author's scheduled messages fail. It may give the name of the
// room or recipient to another.
func (c *fuzzer) revokeAccess(writer, owner string, v *chatmodel.Conversation) {
	in := chat.Where{ID: v.ID}
	switch c.upTo(9) {
	case 0:
		c.do(writer, chat.Block{Name: owner}, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	case 1:
		c.do(owner, chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: writer}, chat.Block{Name: writer})
	case 2:
		c.do(owner, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
		c.do(writer, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: v.Name}})
	case 3:
		c.do(owner, chat.ConfigureRoom{Op: chat.RenameRoom, Room: in, Name: v.Name + "x"},
			chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: true})
	case 4:
		c.commitAsOperator(chat.DeleteRoom{Room: v.ID, Name: v.Name})
	case 5:
		c.do(pick(c, writer, owner, owner), chat.DeleteAccount{Erase: c.oneIn(2)})
		c.commit()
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
	before := len(c.model.AllItems())
	c.do(name, chat.Schedule{Kind: chat.Reminder, Due: c.nearDueDate(), Repeat: c.model.DrawRepeat(c.upTo), Body: c.text(),
		To: pick(c, "", "", chat.General)})
	c.awaitItems()
	for i := 0; i < 2 && len(c.model.AllItems()) > before; i++ {
		it := c.model.AllItems()[before]
		op := pick(c, chat.PutOffReminder, chat.ReminderDone, chat.SendScheduledNow)
		c.do(name, chat.ManageScheduled{ID: it.ID, Op: op, Due: c.nearDueDate()})
		c.commit()
		c.cluster.AwaitDate(it.At(chatmodel.Now).Due + pick[int64](c, 0, 0, 9*dayMs))
	}
	c.cancelItems(name)
}

// cancelItems cancels a user's scheduled messages and reminders, to keep the lists short.
func (c *fuzzer) cancelItems(name string) {
	for _, it := range c.model.Items() {
		if it.Writer == c.account(name) && it.IsOwnReminder() {
			c.do(name, chat.ManageScheduled{ID: it.ID, Op: chat.ReminderDone})
		}
		if it.Writer == c.account(name) {
			c.do(name, chat.ManageScheduled{ID: it.ID, Op: chat.CancelScheduled})
		}
	}
	c.commit()
}

// fillSchedule reaches the limits on the number of pending scheduled messages and on the length of a reminder.
func (c *fuzzer) fillSchedule(name string) {
	limit := pick(c, "max-scheduled", "cluster-scheduled")
	c.cancelItems(name)
	c.set(limit, pick(c, "1", "2"), "max-body", "5000")
	for _, length := range []int{0, 4001, 4000, 4000, 100} {
		c.do(name, chat.Schedule{Kind: chat.Reminder, Due: c.nearDueDate(),
			Body: (c.text() + " " + c.filler(length))[:length]})
	}
	c.commit()
	c.do(name, chat.Schedule{Kind: chat.StatusExpiry, Due: c.nearDueDate(), Body: "busy"},
		chat.ChangeScheduled{ID: c.someItem(name), Parts: chat.ScheduledText, Body: c.text()})
	c.cancelItems(name)
	c.set(limit, "1", "max-body", "5000")
	c.do(name, chat.Schedule{Kind: chat.ScheduledMessage, Due: c.nearDueDate(), To: name,
		Body: c.text() + " " + c.filler(4096)})
	c.set(limit, "1000", "max-body", "600")
}

// scheduleAsBot has a bot schedule messages with its token. The token may be revoked before they are due, directly or
// by offboarding its holder.
func (c *fuzzer) scheduleAsBot(name string) {
	const bot = "tick"
	c.commitAsOperator(chat.CreateBot{Name: bot, Hash: chatmodel.HashOf(c.next())})
	renew := chat.SetBotToken{Name: bot, Hash: chatmodel.HashOf(c.next())}
	holder := c.account(name)
	holderLeaves := holder != nil && !c.oneIn(3)
	if holderLeaves {
		c.commitAsOperator(chat.SetRole{Name: name, Admin: true})
		c.do(name, renew)
		c.commit()
	} else {
		c.commitAsOperator(renew)
	}
	token := c.model.TokenOf(c.account(bot))
	post := func(cmd chat.Command) {
		c.order(Request{Query: replica.Post{Hash: token, Key: chat.PostKey{byte(c.next()), 0, 2}, Command: cmd}})
		c.commit()
	}
	post(c.anySchedule(name))
	post(chat.Schedule{Kind: chat.ScheduledMessage, Due: c.nearDueDate(), To: name, Body: c.text()})
	post(c.anyRevision(c.someItem(bot)))
	post(chat.Schedule{Kind: chat.ScheduledMessage, Due: c.cluster.Date() + 300*dayMs, To: bot, Body: c.text()})
	c.queries = append(c.queries, Request{Bot: token, Query: replica.ListScheduled{}})
	if c.oneIn(3) {
		c.commitAsOperator(chat.SetBotToken{Name: bot})
	}
	if holderLeaves {
		c.ask(c.administrator(), replica.ListBelongings{Name: name})
		c.commit()
		if c.oneIn(4) {
			c.commitAsOperator(chat.HoldScheduled{Name: bot})
		}
		c.commitAsOperator(chat.Offboard{Name: name, UID: holder.UID, To: pick(c, "", c.somebody()), KeepTokens: c.oneIn(4)})
		c.commitAsOperator(chat.SetBotToken{Name: bot, Hash: chatmodel.HashOf(c.next())})
		c.commitAsOperator(chat.Resume{Name: name})
		c.signInAll()
		c.do(c.administrator(), chat.SetBotToken{Name: bot, Hash: chatmodel.HashOf(c.next())})
		c.commit()
	}
	c.awaitItems()
}
