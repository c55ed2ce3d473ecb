package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// These stories take an account or a message exactly to one of its limits.

// fullQueue has one sender fill a user's queue up to its reserve, and other senders fill the reserve. The events for
// the user's own messages are then deferred, and added as space becomes available.
func (c *fuzzer) fullQueue() {
	writer, reader := c.twoUsers()
	c.drainFeeds(reader)
	a := c.account(reader)
	if a == nil || a.Waiting() > 30 {
		return
	}
	places := max(10, int(a.Waiting())+3)
	c.set("max-queue", fmt.Sprint(places))
	c.sendTexts(writer, reader, places-int(a.Waiting()))
	for _, name := range c.names {
		c.do(name, chat.Send{To: reader, Body: c.text()})
	}
	c.commit()
	for _, name := range c.names {
		c.do(reader, chat.Send{To: name, Body: c.text()})
	}
	c.commit()
	if c.oneIn(4) {
		c.do(pick(c, reader, writer), chat.DeleteAccount{})
	}
	c.set("max-queue", fmt.Sprint(places+1), "max-queue", pick(c, "41", "10000"))
}

// lowLimits sets several limits in turn to a user's current usage, or one more. That user then tries everything that
// may count against a limit.
func (c *fuzzer) lowLimits() {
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
	c.do(name, chat.Send{To: pick(c, foreign.Name, chat.General), Body: c.text()})
	c.set("send-rate", pick(c, "0", "1000", "1000", "1000"))
	change := func(op chat.RoomOp, v *chatmodel.Conversation, user string) chat.Command {
		return chat.ChangeRoom{Op: op, Room: chat.Where{ID: v.ID}, User: user}
	}
	for range 2 {
		limit := pick(c, "max-rooms", "max-created", "max-joined", "max-joined", "max-added", "max-added-person",
			"max-added-room", "max-members",
			"cluster-rooms", "cluster-memberships", "max-blocked")
		c.set(limit, fmt.Sprint(max(1, c.model.Usage(limit, a, b, foreign)+c.upTo(2))))
		for range 8 {
			create := chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: fmt.Sprint("#r", c.next())}}
			in := pick(c, own, foreign)
			c.do(name, pick[chat.Command](c, create, create, change(chat.JoinRoom, pick(c, open, open, own), ""),
				change(chat.InviteMember, own, other),
				change(chat.InviteMember, in, c.somebody()), change(chat.InviteMember, in, c.somebody()),
				change(chat.InviteMember, in, c.somebody()),
				change(pick(c, chat.LeaveRoom, chat.ArchiveRoom), pick(c, own, open), "")))
			if limit == "max-blocked" {
				c.do(name, chat.Block{Name: c.anyName()})
			}
		}
		c.commit()
		c.do(c.administrator(), chat.Set{Name: limit, Value: "1000"})
	}
}

// dailyLimit has a user send commands that do and don't count against the daily limit. It then sets the limit to
// exactly what one more text needs, or one byte less.
func (c *fuzzer) dailyLimit() {
	name, other := c.twoUsers()
	c.set("send-rate", pick(c, "0", "1000", "1000", "1000"))
	v := c.newRoom(name, !c.oneIn(3))
	foreign := c.newRoom(other, true)
	a := c.account(name)
	if v == nil || foreign == nil || a == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(name, v.Name, 1)
	something := func() chat.Command {
		if c.conversational && c.oneIn(2) {
			return pick(c, c.activityCommand(name, v, last), chat.Command(c.randomRoomConfiguration(name, v)),
				chat.Command(chat.Send{To: v.Name, Body: c.text() + " @channel"}),
				chat.Command(chat.Edit{In: in, Seq: last, Body: c.text() + " @here"}))
		}
		return pick[chat.Command](c, c.edit(in, last), chat.Unsend{In: in, Seq: last},
			chat.Send{To: c.anyName(), Body: c.anyText(600)}, chat.MarkRead{In: in},
			chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: pick(c, "", c.text())},
			chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: other},
			chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: foreign.ID}, User: name},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: other})
	}
	c.do(name, something(), something(), something())
	c.commit()
	for _, spare := range []int{-1, 0} {
		text := c.text()
		c.set("daily-bytes", fmt.Sprint(c.model.Usage("daily-bytes", a, nil, nil)+128+len(text)+spare))
		c.do(name, chat.Send{To: v.Name, Body: text})
		c.commit()
	}
	c.do(name, something(), something())
	if c.oneIn(3) {
		c.commit()
		c.cluster.AdvanceTime(pick(c, time.Hour, 25*time.Hour))
		c.do(name, something())
	}
	c.commit()
	c.set("daily-bytes", "1000000", "send-rate", "1000")
}

// unusedDevices signs in at the device limit, when the other devices have been idle for about a month.
func (c *fuzzer) unusedDevices() {
	name := c.somebody()
	c.set("login-policy", "multi", "max-devices", "3")
	for _, by := range []time.Duration{
		2 * time.Hour, 2 * time.Hour, pick[time.Duration](c, 29, 31, 31) * 24 * time.Hour,
	} {
		c.login(name, false)
		c.commit()
		c.cluster.AdvanceTime(by)
	}
	c.do(name, chat.Void{})
	c.login(name, false)
	c.login(name, false)
}

// editWindow edits a message just before and just after its 24-hour edit window ends.
func (c *fuzzer) editWindow() {
	writer, reader := c.twoUsers()
	in := chat.Where{Name: reader}
	last := c.sendTexts(writer, reader, 2)
	c.do(writer, chat.Unsend{In: in, Seq: last - 1})
	c.commit()
	for _, by := range []time.Duration{24*time.Hour - time.Minute, 2 * time.Minute} {
		c.cluster.AdvanceTime(by)
		c.do(writer, c.edit(in, last-1),
			pick[chat.Command](c, c.edit(in, last), c.edit(in, last), chat.Unsend{In: in, Seq: last}))
		c.commit()
	}
}
