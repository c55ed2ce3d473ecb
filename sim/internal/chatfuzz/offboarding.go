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
	v := c.newRoom(name, !c.oneIn(3), pick(c, other, c.somebody()))
	token := c.newToken()
	if a == nil || v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	c.commitAsOperator(chat.SetRole{Name: name, Admin: true})
	c.do(name, chat.CreateHook{Room: in, Name: "alerts", Hash: token}, chat.CreateBot{Name: "robo", Hash: c.newToken()},
		chat.SetBotToken{Name: "robo", Hash: c.newToken()})
	c.commitAsOperator(chat.SetRole{Name: other, Admin: !c.oneIn(4)})
	c.login("robo", true)
	botToken := c.model.TokenOf(c.account("robo"))
	parting := chat.Schedule{Kind: chat.ScheduledMessage, Due: c.cluster.Date() + 300*dayMs,
		To: other, Body: c.text()}
	c.order(Request{Query: replica.Post{Hash: botToken, Key: chat.PostKey{byte(c.next()), 0, 3}, Command: parting}})
	c.commit()
	c.ask(c.somebody(), replica.ListBelongings{Name: name, To: other}, replica.ListBelongings{Name: c.anyName()})
	c.do(name, chat.Offboard{Name: pick(c, name, c.anyName()), UID: a.UID})
	if c.oneIn(3) {
		c.commitAsOperator(pick[chat.Command](c, chat.Suspend{Name: name},
			chat.DeleteUser{Name: name, UID: a.UID, Date: int64(c.next())}))
	}
	for range 2 {
		c.administer(other,
			chat.Offboard{Name: name, UID: a.UID, To: pick(c, other, other, other, c.anyName(), "robo", ""),
				EndHooks: c.oneIn(6), KeepTokens: c.oneIn(3), ArchiveRooms: c.oneIn(4)})
		c.postTwice(token)
		c.ask(other, replica.ListBelongings{Name: name, To: other}, replica.ListMembers{Room: in}, replica.ListHooks{},
			replica.ListAccounts{})
	}
	if hook := c.model.TokenOwner(token, chatmodel.Now); hook != nil {
		c.do(c.somebody(), chat.TakeHook{ID: hook.Account.UID})
		c.do(other, chat.TakeHook{ID: hook.Account.UID, Hash: c.newToken()}, chat.TakeHook{ID: a.UID})
	}
	c.do(other, chat.ChangeRoom{Op: chat.SetTopic, Room: in},
		chat.Send{To: pick(c, name, name+","+c.somebody()), Body: c.text()})
	c.postTwice(token)
	c.commitAsOperator(chat.Resume{Name: name})
}

// cleanUpReaders cleans up the rooms of a user who has a private room and a group DM in which the other members only
// read.
func (c *fuzzer) cleanUpReaders(third string) {
	name, reader := c.twoUsers()
	if v := c.newRoom(name, true, reader); v != nil {
		c.do(name, chat.Send{To: v.Name, Body: c.text()}, chat.Send{To: reader + "," + third, Body: c.text()})
	}
	c.commit()
	if c.oneIn(2) {
		c.do(reader, chat.LeaveRooms{InvitedBy: name})
	}
	c.administer(reader, chat.CleanRooms{Name: name, Spam: c.oneIn(3)})
}
