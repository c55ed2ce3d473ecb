package chatfuzz

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// offboardUser gives a user a room, a webhook and a bot. The user is then suspended or offboarded, and others take
// over.
func (c *fuzzer) offboardUser(string) {
	name, other := c.twoUsers()
	a := c.account(name)
	v := c.newRoom(name, !c.oneIn(3), pick(c, other, c.anyUserName()))
	token := c.newToken()
	if a == nil || v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	c.commitAsOperator(chat.SetRole{Name: name, Admin: true})
	c.sendAs(name, chat.CreateHook{Room: in, Name: "alerts", Hash: token},
		chat.CreateBot{Name: "robo", Hash: c.newToken()},
		chat.SetBotToken{Name: "robo", Hash: c.newToken()})
	c.commitAsOperator(chat.SetRole{Name: other, Admin: !c.oneIn(4)})
	c.login("robo", true)
	botToken := c.model.TokenOf(c.account("robo"))
	parting := chat.Schedule{Kind: chat.ScheduledMessage, Due: c.cluster.Date() + 300*dayMs,
		To: other, Body: c.uniqueText()}
	c.addCommand(Request{Query: replica.Post{Hash: botToken, Key: chat.PostKey{byte(c.nextSerial()), 0, 3}, Command: parting}})
	c.commitRound()
	c.queryAs(c.anyUserName(), replica.ListBelongings{Name: name, To: other}, replica.ListBelongings{Name: c.anyName()})
	c.sendAs(name, chat.Offboard{Name: pick(c, name, c.anyName()), UID: a.UID})
	if c.oneIn(3) {
		c.commitAsOperator(pick[chat.Command](c, chat.Suspend{Name: name},
			chat.DeleteUser{Name: name, UID: a.UID, Date: int64(c.nextSerial())}))
	}
	for range 2 {
		c.sendAdminCommand(other,
			chat.Offboard{Name: name, UID: a.UID, To: pick(c, other, other, other, c.anyName(), "robo", ""),
				EndHooks: c.oneIn(6), KeepTokens: c.oneIn(3), ArchiveRooms: c.oneIn(4)})
		c.postTwice(token)
		c.queryAs(other, replica.ListBelongings{Name: name, To: other}, replica.ListMembers{Room: in}, replica.ListHooks{},
			replica.ListAccounts{})
	}
	if hook := c.model.TokenOwner(token, chatmodel.Now); hook != nil {
		c.sendAs(c.anyUserName(), chat.TakeHook{ID: hook.Account.UID})
		c.sendAs(other, chat.TakeHook{ID: hook.Account.UID, Hash: c.newToken()}, chat.TakeHook{ID: a.UID})
	}
	c.sendAs(other, chat.ChangeRoom{Op: chat.SetTopic, Room: in},
		chat.Send{To: pick(c, name, name+","+c.anyUserName()), Body: c.uniqueText()})
	c.postTwice(token)
	c.commitAsOperator(chat.Resume{Name: name})
}

// cleanUpSilentMembers cleans up the rooms of a user who has a private room and a group DM in which the other members
// only read.
func (c *fuzzer) cleanUpSilentMembers(third string) {
	name, reader := c.twoUsers()
	if v := c.newRoom(name, true, reader); v != nil {
		c.sendAs(name, chat.Send{To: v.Name, Body: c.uniqueText()},
			chat.Send{To: reader + "," + third, Body: c.uniqueText()})
	}
	c.commitRound()
	if c.oneIn(2) {
		c.sendAs(reader, chat.LeaveRooms{InvitedBy: name})
	}
	c.sendAdminCommand(reader, chat.CleanRooms{Name: name, Spam: c.oneIn(3)})
}
