package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// These scenarios take an account or a message exactly to one of its limits.

// fullQueueScenario has one sender fill a user's queue up to its reserve, and other senders fill the reserve. The
// events for the user's own messages are then deferred, and added as space becomes available.
func (c *fuzzer) fullQueueScenario() {
	writer, reader := c.twoUsers()
	c.drainFeeds(reader)
	a := c.account(reader)
	if a == nil || a.Waiting() > 30 {
		return
	}
	places := max(10, int(a.Waiting())+3)
	c.changeSettings("max-queue", fmt.Sprint(places))
	c.sendTexts(writer, reader, places-int(a.Waiting()))
	for _, name := range c.names {
		c.sendAs(name, chat.Send{To: reader, Body: c.uniqueText()})
	}
	c.commitRound()
	for _, name := range c.names {
		c.sendAs(reader, chat.Send{To: name, Body: c.uniqueText()})
	}
	c.commitRound()
	if c.oneIn(4) {
		c.sendAs(pick(c, reader, writer), chat.DeleteAccount{})
	}
	c.changeSettings("max-queue", fmt.Sprint(places+1), "max-queue", pick(c, "41", "10000"))
}

// lowLimitsScenario sets several limits in turn to a user's current usage, or one more. That user then tries everything
// that may count against a limit.
func (c *fuzzer) lowLimitsScenario() {
	name, other := c.twoUsers()
	foreign := c.newRoom(other, c.oneIn(2), name)
	open := c.newRoom(other, false)
	own := c.newRoom(name, c.oneIn(2))
	a := c.account(name)
	b := c.account(other)
	hasRooms := foreign != nil && open != nil && own != nil
	if !hasRooms || a == nil || b == nil {
		return
	}
	c.sendAs(name, chat.Send{To: pick(c, foreign.Name, chat.General), Body: c.uniqueText()})
	c.changeSettings("send-rate", pick(c, "0", "1000", "1000", "1000"))
	change := func(op chat.RoomOp, v *chatmodel.Conversation, user string) chat.Command {
		return chat.ChangeRoom{Op: op, Room: chat.Where{ID: v.ID}, User: user}
	}
	for range 2 {
		limit := pick(c, "max-rooms", "max-created", "max-joined", "max-joined", "max-added", "max-added-person",
			"max-added-room", "max-members",
			"cluster-rooms", "cluster-memberships", "max-blocked")
		c.changeSettings(limit, fmt.Sprint(max(1, c.model.LimitUsage(limit, a, b, foreign)+c.randIntn(2))))
		for range 8 {
			create := chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: fmt.Sprint("#r", c.nextSerial())}}
			in := pick(c, own, foreign)
			c.sendAs(name, pick[chat.Command](c, create, create, change(chat.JoinRoom, pick(c, open, open, own), ""),
				change(chat.InviteMember, own, other),
				change(chat.InviteMember, in, c.anyUserName()), change(chat.InviteMember, in, c.anyUserName()),
				change(chat.InviteMember, in, c.anyUserName()),
				change(pick(c, chat.LeaveRoom, chat.ArchiveRoom), pick(c, own, open), "")))
			if limit == "max-blocked" {
				c.sendAs(name, chat.Block{Name: c.anyName()})
			}
		}
		c.commitRound()
		c.sendAs(c.administrator(), chat.Set{Name: limit, Value: "1000"})
	}
}

// dailyLimitScenario has a user send commands that do and don't count against the daily limit. It then sets the limit to
// exactly what one more text needs, or one byte less.
func (c *fuzzer) dailyLimitScenario() {
	name, other := c.twoUsers()
	c.changeSettings("send-rate", pick(c, "0", "1000", "1000", "1000"))
	v := c.newRoom(name, !c.oneIn(3))
	foreign := c.newRoom(other, true)
	a := c.account(name)
	if v == nil || foreign == nil || a == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(name, v.Name, 1)
	something := func() chat.Command {
		if c.fuzzesThreads && c.oneIn(2) {
			return pick(c, c.activityCommand(name, v, last), chat.Command(c.randomRoomConfiguration(name, v)),
				chat.Command(chat.Send{To: v.Name, Body: c.uniqueText() + " @channel"}),
				chat.Command(chat.Edit{In: in, Seq: last, Body: c.uniqueText() + " @here"}))
		}
		return pick[chat.Command](c, c.randomEdit(in, last), chat.Unsend{In: in, Seq: last},
			chat.Send{To: c.anyName(), Body: c.anyText(600)}, chat.MarkRead{In: in},
			chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: pick(c, "", c.uniqueText())},
			chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: other},
			chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: foreign.ID}, User: name},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: other})
	}
	c.sendAs(name, something(), something(), something())
	c.commitRound()
	for _, spare := range []int{-1, 0} {
		text := c.uniqueText()
		c.changeSettings("daily-bytes", fmt.Sprint(c.model.LimitUsage("daily-bytes", a, nil, nil)+128+len(text)+spare))
		c.sendAs(name, chat.Send{To: v.Name, Body: text})
		c.commitRound()
	}
	c.sendAs(name, something(), something())
	if c.oneIn(3) {
		c.commitRound()
		c.cluster.AdvanceTime(pick(c, time.Hour, 25*time.Hour))
		c.sendAs(name, something())
	}
	c.commitRound()
	c.changeSettings("daily-bytes", "1000000", "send-rate", "1000")
}

// unusedDevicesScenario signs in at the device limit, when the other devices have been idle for about a month.
func (c *fuzzer) unusedDevicesScenario() {
	name := c.anyUserName()
	c.changeSettings("login-policy", "multi", "max-devices", "3")
	for _, by := range []time.Duration{
		2 * time.Hour, 2 * time.Hour, pick[time.Duration](c, 29, 31, 31) * 24 * time.Hour,
	} {
		c.login(name, false)
		c.commitRound()
		c.cluster.AdvanceTime(by)
	}
	c.sendAs(name, chat.Void{})
	c.login(name, false)
	c.login(name, false)
}

// editWindowScenario edits a message just before and just after its 24-hour edit window ends.
func (c *fuzzer) editWindowScenario() {
	writer, reader := c.twoUsers()
	in := chat.Where{Name: reader}
	last := c.sendTexts(writer, reader, 2)
	c.sendAs(writer, chat.Unsend{In: in, Seq: last - 1})
	c.commitRound()
	for _, by := range []time.Duration{24*time.Hour - time.Minute, 2 * time.Minute} {
		c.cluster.AdvanceTime(by)
		c.sendAs(writer, c.randomEdit(in, last-1),
			pick[chat.Command](c, c.randomEdit(in, last), c.randomEdit(in, last), chat.Unsend{In: in, Seq: last}))
		c.commitRound()
	}
}
