package workload

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// scheduledFeature makes users and bots schedule messages and reminders, mostly for the next few seconds. They then
// modify the items, or lose the permissions that the items need. Package world injects the faults.

func scheduledFeature() world.Feature {
	return world.Feature{
		Name: "later",
		Mix:  addScheduledOps,
		Ops: []world.Operation{
			{Kind: client.DoSchedule, Do: schedule},
			{Kind: client.DoRemind, Do: scheduleReminder},
			{Kind: client.DoRevisit, Do: modifyScheduledItem},
			{Kind: client.DoLoseRight, Do: revokeSchedulePermission},
		},
		FinalReads: finalScheduleReads,
	}
}

// addScheduledOps replaces a third of the operations in two fifths of the plans that have rooms.
func addScheduledOps(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(400_000) {
		return
	}
	p.Newest = true
	for i := range p.Ops {
		if r.UpTo(3) == 0 && !isRareOp(p.Ops[i]) {
			p.Ops[i].Kind = pick(r, client.DoSchedule, client.DoSchedule, client.DoSchedule,
				client.DoRemind, client.DoRemind,
				client.DoRevisit, client.DoRevisit, client.DoLoseRight)
		}
	}
}

// drawDueTime returns a due time, usually within a few seconds and often on a whole second, so that several items are
// due together. Some are invalid.
func drawDueTime(c *client.Client, r *plan.Roll) int64 {
	const day = 24 * time.Hour
	now := max(c.Cluster.Date(), c.Cluster.Checks.MajorityDate())
	switch n := r.UpTo(100); {
	case n < 10 && r.UpTo(2) == 0:
		return now + pick(r, -time.Second, 400*day).Milliseconds()
	case n < 14:
		return now + r.Between(time.Hour, 5*day).Milliseconds()
	case n < 40:
		return (now/1000 + 2) * 1000
	}
	return now + r.Between(300*time.Millisecond, 2*time.Second).Milliseconds()
}

func scheduleCommandFor(c *client.Client, r *plan.Roll, s chat.Send) chat.Schedule {
	return chat.Schedule{Kind: chat.ScheduledMessage, Due: drawDueTime(c, r), To: s.To, Body: s.Body, ReplyTo: s.ReplyTo,
		Placement: s.Placement, Files: s.Files}
}

// drawSend returns a message for a room, a thread, a group or one user. It may quote another message.
func drawSend(c *client.Client, r *plan.Roll, op plan.Op, i int) chat.Send {
	v, root := pickHotMessage(c, r)
	cmd := chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, i) + drawGroupMention(c, r)}
	switch kind := r.UpTo(10); {
	case kind < 4 && root != 0:
		cmd.ReplyTo = root
		cmd.Placement = pick(r, chat.InThread, chat.InThread, chat.InBoth, chat.InConversation)
	case kind == 4:
		cmd.To = drawGroupDMName(c, r, op)
	case kind < 7:
		cmd.To = client.AccountName(op.To)
	}
	return cmd
}

func schedule(c *client.Client, r *plan.Roll, op plan.Op) {
	switch kind := r.UpTo(8); {
	case kind == 0:
		scheduleAsBot(c, r, op)
	case kind < 4 && c.Pool.Files.Enabled():
		c.Upload(r, []client.Upload{drawUpload(c, r, op, 0), drawUpload(c, r, op, 1)}[:1+
			r.UpTo(2)], func(files []chat.File) {
			if len(files) > 0 {
				c.Send(scheduleCommandFor(c, r, messageWithFiles(c, r, op, files)))
			}
		})
	default:
		for i := range burstSize(c, r) {
			c.Send(scheduleCommandFor(c, r, drawSend(c, r, op, i)))
		}
	}
}

// scheduleAsBot makes a bot schedule a message with its token, and sometimes modify an earlier one.
func scheduleAsBot(c *client.Client, r *plan.Roll, op plan.Op) {
	name := client.AccountName(firstBotNumber)
	bot := chatModel(c).AccountNamed(name, chatmodel.Now)
	token := chatModel(c).TokenOf(bot)
	if token == (chat.InviteHash{}) {
		c.Pool.AskServer(r, chat.CreateBot{Name: name, Hash: drawToken(c, r)})
		return
	}
	send := chat.Send{To: client.AccountName(op.To), Body: fmt.Sprintf("p%d.%d.s;", c.Number, op.ID)}
	c.Post(r, replica.Post{Hash: token, Command: scheduleCommandFor(c, r, send)}, true)
	if it := someScheduledItem(c, r, bot); it != nil && r.UpTo(2) == 0 {
		c.Post(r, replica.Post{Hash: token, Command: drawScheduleChange(c, r, it, "e"+send.Body)}, true)
	}
	if !tokensMayChangeOwner(c.Pool) {
		c.AskByToken(r, token, replica.ListScheduled{})
	}
}

func scheduleReminder(c *client.Client, r *plan.Roll, op plan.Op) {
	v, seq := pickHotMessage(c, r)
	cmd := chat.Schedule{Kind: chat.Reminder, Due: drawDueTime(c, r),
		Body: uniqueText(c, r, op, 0) + drawGroupMention(c, r)}
	if r.UpTo(5) < 2 {
		cmd.Repeat = chatModel(c).DrawRepeat(r.UpTo)
	}
	switch kind := r.UpTo(8); {
	case kind == 0:
		cmd.Kind = chat.StatusExpiry
		cmd.Repeat = chat.Repeat{}
		c.QueryAsync(r, replica.ListPeople{})
	case kind < 3:
		cmd.To = conversationName(c, r, v)
	case kind < 6 && seq != 0:
		cmd.About = referTo(c, r, v)
		cmd.AboutSeq = seq
		cmd.Body = pick(r, cmd.Body, "")
	}
	c.Send(cmd)
}

// someScheduledItem usually returns one of the author's newest scheduled messages or reminders, and occasionally any
// that ever existed. It may return nil.
func someScheduledItem(c *client.Client, r *plan.Roll, writer *chatmodel.Account) *chatmodel.ScheduledItem {
	list := chatModel(c).AllScheduledItems()
	if r.UpTo(10) > 0 {
		list = slices.DeleteFunc(chatModel(c).ScheduledItems(),
			func(it *chatmodel.ScheduledItem) bool { return it.Author != writer })
	}
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-r.LogUpTo(len(list))]
}

// drawScheduleChange returns a command that modifies a scheduled message or reminder. A text change keeps its first
// attachment, or none.
func drawScheduleChange(c *client.Client, r *plan.Roll, it *chatmodel.ScheduledItem, text string) chat.Command {
	t := it.At(chatmodel.Now)
	change := chat.ChangeScheduled{ID: it.ID,
		Parts: pick(r, chat.ScheduledText, chat.ScheduledTime, chat.ScheduledText|chat.ScheduledTime)}
	if change.Parts&chat.ScheduledTime != 0 {
		change.Due = drawDueTime(c, r)
		change.Repeat = pick(r, t.Repeat, t.Repeat, chat.Repeat{})
	}
	if change.Parts&chat.ScheduledText != 0 {
		change.Body = text
	}
	if ids := t.Files.List(); len(ids) > 0 && change.Body != "" && r.UpTo(3) > 0 {
		change.Files = chat.FileIDsOf(ids[0])
		change.Body = chat.WithFiles(text, chatModel(c).File(ids[0]).At(chatmodel.Now).Name)
	}
	switch kind := r.UpTo(8); {
	case it.IsOwnReminder() && kind < 4:
		return chat.ManageScheduled{ID: it.ID, Op: pick(r, chat.PutOffReminder, chat.PutOffReminder, chat.ReminderDone),
			Due: drawDueTime(c, r)}
	case kind%2 == 0:
		return chat.ManageScheduled{ID: it.ID, Op: pick(r, chat.CancelScheduled, chat.SendScheduledNow)}
	}
	return change
}

// longestWaitMs limits how long a client waits for a scheduled message or reminder to become due.
const longestWaitMs = 700

// modifyScheduledItem modifies a scheduled message or reminder. It often waits until that is due, so that the command
// races with the leader's delivery.
func modifyScheduledItem(c *client.Client, r *plan.Roll, op plan.Op) {
	if r.UpTo(3) == 0 && manageReminder(c, r, op) {
		return
	}
	it := someScheduledItem(c, r, clientAccount(c))
	if it == nil {
		pick(r, schedule, scheduleReminder)(c, r, op)
		return
	}
	t := it.At(chatmodel.Now)
	cmd := drawScheduleChange(c, r, it, uniqueText(c, r, op, 0))
	c.QueryAsync(r, replica.ListScheduled{After: pick(r, 0, 0, it.ID-1), Limit: pick(r, 0, 0, 2)})
	if ids := t.Files.List(); len(ids) > 0 {
		c.Download(r, ids[0])
	}
	if t.Due < c.Cluster.Date()+longestWaitMs {
		c.SendAt(t.Due+int64(pick(r, -1, -1, 1)*r.LogUpTo(100)), cmd)
	} else {
		c.Send(cmd)
	}
}

// revokeSchedulePermission removes a permission or a recipient that one of the user's scheduled messages needs.
func revokeSchedulePermission(c *client.Client, r *plan.Roll, op plan.Op) {
	pool := c.Pool
	it := someScheduledItem(c, r, clientAccount(c))
	switch kind := r.UpTo(12); {
	case it == nil:
		schedule(c, r, op)
	case kind%2 == 0 && slices.ContainsFunc(chatModel(c).UserGroups(chatmodel.Now), it.MentionsUserGroup):
		changeMentionedGroup(c, r, it)
	case kind == 0:
		pool.AskServer(r, chat.Set{Name: pick(r, "max-scheduled", "cluster-scheduled"),
			Value: pick(r, "6", "1000", "1000")})
	case kind == 1:
		suspendBriefly(c, r, it.Author)
	case kind > 9:
		holdScheduledItems(c, r, it)
	case kind == 2 && pool.Plan.HasErasure():
		pool.AskServer(r, chat.EraseUser{Name: it.Author.Name, UID: it.Author.UID})
	case kind == 3 && it.Partner != nil:
		pool.AskServer(r, chat.DeleteUser{Name: it.Partner.Name, UID: it.Partner.UID, Date: pool.Date()})
	case it.Partner != nil:
		c.Send(pick[chat.Command](r, chat.Block{Name: it.Partner.Name}, chat.Unblock{Name: it.Partner.Name}))
	case it.Room == nil || it.Room.IsGroup():
		changeRoom(c, r, op)
	case kind < 6 && pool.Plan.HasErasure():
		pool.AskServer(r, chat.DeleteRoom{Room: it.Room.ID, Name: it.Room.Name})
	case clientMembership(c, it.Room) != nil && clientMembership(c, it.Room).Owner():
		in := chat.Where{ID: it.Room.ID}
		c.Send(pick[chat.Command](r, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in},
			chat.ChangeRoom{Op: chat.LeaveRoom, Room: in},
			chat.ConfigureRoom{Op: chat.RenameRoom, Room: in, Name: drawNewName(r)}))
	case clientMembership(c, it.Room) != nil:
		c.Send(chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: it.Room.ID}})
	default:
		c.Send(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{ID: it.Room.ID}})
	}
}

// holdScheduledItems makes an operator or the client put an author's scheduled messages on hold. The client races with
// one that is due soon.
func holdScheduledItems(c *client.Client, r *plan.Roll, it *chatmodel.ScheduledItem) {
	cmd := chat.HoldScheduled{Name: it.Author.Name}
	if due := it.At(chatmodel.Now).Due; due < c.Cluster.Date()+longestWaitMs {
		c.SendAt(due-int64(r.LogUpTo(100)), cmd)
	} else {
		c.Pool.AskServer(r, cmd)
	}
}

// suspendBriefly has an operator suspend or offboard an account, and resume it a moment later.
func suspendBriefly(c *client.Client, r *plan.Roll, a *chatmodel.Account) {
	pool := c.Pool
	pool.AskServer(r, pick[chat.Command](r, chat.Suspend{Name: a.Name},
		chat.Offboard{Name: a.Name, UID: a.UID, KeepTokens: true}))
	pool.After(r.Between(300*time.Millisecond, 1500*time.Millisecond), "resume", uint64(c.Number), func() {
		pool.AskServer(r, chat.Resume{Name: a.Name})
	})
}

// finalScheduleReads returns the queries that read back the user's scheduled items, and the reminders and notices that
// they produced.
func finalScheduleReads(c *client.Client) []replica.Query {
	if len(chatModel(c).AllScheduledItems()) == 0 {
		return nil
	}
	return []replica.Query{replica.ListScheduled{}, replica.History{Members: [2]chat.UID{c.UID(), c.UID()}, Limit: 100}}
}
