package chatfuzz

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// This file exercises room options, account preferences, and the edit and team-name settings.

func (c *fuzzer) restrictWriting(name string) {
	v := c.pickConversation(name, false)
	c.sendAs(name, chat.SetRoomOption{Room: c.referTo(name, v), Option: chat.RoomOption(c.randIntn(4)), On: c.oneIn(3)})
	owner, member := c.twoUsers()
	if v = c.newRoom(owner, c.oneIn(3), member); v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	for _, on := range []bool{true, c.oneIn(3)} {
		c.sendAs(c.anyUserName(), chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: on})
		c.sendAs(owner, chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: on})
		root := c.sendTexts(owner, v.Name, 1)
		for _, place := range []chat.Placement{chat.InConversation, chat.InThread, chat.InBoth} {
			c.sendAs(member, chat.Send{To: v.Name, Body: c.uniqueText(), ReplyTo: root, Placement: place})
		}
		c.readEveryWay(member, in)
	}
}

func (c *fuzzer) useAutoJoin(name string) {
	v := c.newRoom(name, c.oneIn(5))
	if v == nil {
		return
	}
	set := chat.SetRoomOption{Room: chat.Where{ID: v.ID}, Option: chat.AutoJoin, On: true}
	c.sendAs(name, set)
	c.sendAs(c.administrator(), set)
	if c.oneIn(4) {
		c.sendAs(name, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: set.Room})
	}
	c.commitRound()
	newcomer := fmt.Sprint("new", c.nextSerial())
	c.signup(newcomer, c.someInvite())
	c.commitRound()
	c.queryAs(newcomer, replica.ListConversations{})
	set.On = c.oneIn(4)
	c.commitAsOperator(set)
	c.sendAs(newcomer, chat.SetChoice{Key: "star", Value: "1"}, chat.DeleteAccount{})
}

func (c *fuzzer) setPreferences(name string) {
	c.reopenFeed(name)
	for range 4 {
		c.sendAs(name, chat.SetChoice{Key: pick(c, "a", "a", "b", "c d", "", "ä", strings.Repeat("k", 48+c.randIntn(2))),
			Value: pick(c, "", "1", "2", strings.Repeat("v", 32+c.randIntn(2)))})
		c.queryAs(pick(c, name, c.anyUserName()), replica.ListChoices{})
		c.commitRound()
	}
}

func (c *fuzzer) editLate(name string) {
	c.commitAsOperator(chat.Set{Name: "edit", Value: pick(c, "always", "day")})
	// An administrator may set team-name, but not edit.
	c.changeSettings("edit", "always", "team-name", pick(c, "", name))
	c.editWindowScenario()
}
