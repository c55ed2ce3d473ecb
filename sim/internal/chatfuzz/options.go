package chatfuzz

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// This file exercises room options, account preferences, and the edit and team-name settings.

func (c *fuzzer) restrictWriting(name string) {
	v := c.conversation(name, false)
	c.do(name, chat.SetRoomOption{Room: c.where(name, v), Option: chat.RoomOption(c.upTo(4)), On: c.oneIn(3)})
	owner, member := c.twoUsers()
	if v = c.newRoom(owner, c.oneIn(3), member); v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	for _, on := range []bool{true, c.oneIn(3)} {
		c.do(c.somebody(), chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: on})
		c.do(owner, chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: on})
		root := c.sendTexts(owner, v.Name, 1)
		for _, place := range []chat.Placement{chat.InConversation, chat.InThread, chat.InBoth} {
			c.do(member, chat.Send{To: v.Name, Body: c.text(), ReplyTo: root, Placement: place})
		}
		c.readAll(member, in)
	}
}

func (c *fuzzer) useAutoJoin(name string) {
	v := c.newRoom(name, c.oneIn(5))
	if v == nil {
		return
	}
	set := chat.SetRoomOption{Room: chat.Where{ID: v.ID}, Option: chat.AutoJoin, On: true}
	c.do(name, set)
	c.do(c.administrator(), set)
	if c.oneIn(4) {
		c.do(name, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: set.Room})
	}
	c.commit()
	newcomer := fmt.Sprint("new", c.next())
	c.signup(newcomer, c.someInvite())
	c.commit()
	c.ask(newcomer, replica.ListConversations{})
	set.On = c.oneIn(4)
	c.commitAsOperator(set)
	c.do(newcomer, chat.SetChoice{Key: "star", Value: "1"}, chat.DeleteAccount{})
}

func (c *fuzzer) setPreferences(name string) {
	c.reopenFeed(name)
	for range 4 {
		c.do(name, chat.SetChoice{Key: pick(c, "a", "a", "b", "c d", "", "ä", strings.Repeat("k", 48+c.upTo(2))),
			Value: pick(c, "", "1", "2", strings.Repeat("v", 32+c.upTo(2)))})
		c.ask(pick(c, name, c.somebody()), replica.ListChoices{})
		c.commit()
	}
}

func (c *fuzzer) editLate(name string) {
	c.commitAsOperator(chat.Set{Name: "edit", Value: pick(c, "always", "day")})
	// An administrator may set team-name, but not edit.
	c.set("edit", "always", "team-name", pick(c, "", name))
	c.editWindow()
}
