package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Stories are scripted scenarios that lead to edge cases which random commands would rarely reach. Any step may be
// rejected, in which case the story simply exercises other rules.

// runStory runs a random story. No story repeats until all have run.
func (c *fuzzer) runStory() {
	c.runOneOf(&c.unrunStories, c.basicStories()...)
}

func (c *fuzzer) basicStories() []func() {
	return []func(){c.formerMember, c.formerMember, c.blockedPartner, c.racingRead, c.racingDirectRead,
		c.reusedName, c.longFeed,
		c.fullQueue, c.manyOwnMessages, c.floodFeed, c.ownerlessRoom, c.newGeneral, c.lowLimits, c.lowLimits, c.dailyLimit,
		c.cleanUp, c.editWindow,
		c.unusedDevices, c.severalDevices, c.changedPassword, c.revokedInviter, c.restartAndRead}
}

// readAll has a user read a conversation in every way, and reopen their feed.
func (c *fuzzer) readAll(name string, in chat.Where) {
	scope := in.Name
	if in.ID != 0 {
		scope = fmt.Sprint("#any:", in.ID)
	}
	c.ask(name, replica.History{With: in.Name, Conversation: in.ID, Latest: c.oneIn(2), Limit: 8},
		replica.ListConversations{Only: in},
		pick[replica.Query](c, replica.ListMembers{Room: in}, replica.ListRooms{}, replica.ListBlocked{}),
		replica.ListConversations{},
		c.search(pick(c, "", scope)))
	c.reopenFeed(name)
	c.commit()
}

// newRoom has a user create a room and invite others. It returns nil if the room was rejected.
func (c *fuzzer) newRoom(owner string, private bool, others ...string) *chatmodel.Conversation {
	in := chat.Where{Name: fmt.Sprint("#r", c.next())}
	c.do(owner, chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: private, Topic: c.text()})
	for _, name := range others {
		c.do(owner, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: name})
	}
	c.commit()
	if all := c.model.Conversations(); len(all) > 0 && all[len(all)-1].Name == in.Name {
		return all[len(all)-1]
	}
	return nil
}

// sendTexts sends the given number of messages to a room or user, and returns the conversation's last sequence number.
func (c *fuzzer) sendTexts(name, to string, messages int) uint64 {
	for range messages {
		c.do(name, chat.Send{To: to, Body: c.text()})
	}
	c.commit()
	if v, _ := c.model.Find(c.account(name), chat.Where{Name: to}, chatmodel.Now); v != nil {
		return v.Last()
	}
	return 0
}

func (c *fuzzer) edit(in chat.Where, seq uint64) chat.Edit {
	return chat.Edit{In: in, Seq: seq, Body: c.text()}
}

// formerMember edits messages while one of their readers is out of the room. The reader may then rejoin.
func (c *fuzzer) formerMember() {
	writer, reader := c.twoUsers()
	c.drainFeeds(reader)
	v := c.newRoom(writer, !c.oneIn(5), reader, c.somebody())
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(writer, v.Name, 3)
	c.do(writer, c.edit(in, last))
	c.do(reader, chat.Send{To: v.Name, Body: c.text()})
	c.ask(reader, c.search(""))
	if c.oneIn(2) {
		c.do(reader, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	} else {
		c.do(writer, chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: reader})
	}
	c.commit()
	c.do(writer, c.edit(in, last-uint64(c.upTo(2))), chat.Unsend{In: in, Seq: last - 2},
		chat.Send{To: v.Name, Body: c.text()},
		chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: c.text()})
	c.commit()
	if c.oneIn(2) {
		c.do(writer, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: reader}, c.edit(in, last),
			chat.Send{To: v.Name, Body: c.text()})
	}
	if c.oneIn(4) {
		c.do(writer, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	}
	c.do(reader, pick[chat.Command](c, c.edit(in, last+1), chat.Unsend{In: in, Seq: last + 1},
		chat.MarkRead{In: in, Back: true},
		chat.Send{To: v.Name, Body: c.text(), ReplyTo: last}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in}))
	c.commit()
	c.readAll(reader, in)
}

// blockedPartner has a blocked user send, edit, invite and mention. The block may then end.
func (c *fuzzer) blockedPartner() {
	writer, reader := c.twoUsers()
	c.drainFeeds(writer, reader)
	c.do(reader, chat.Unblock{Name: writer})
	own := c.sendTexts(reader, writer, 1)
	last := c.sendTexts(writer, reader, 2)
	in := chat.Where{Name: reader}
	back := chat.Where{Name: writer}
	c.do(writer, c.edit(in, last))
	c.do(reader, chat.Block{Name: writer})
	c.commit()
	c.do(writer, c.edit(in, last), pick[chat.Command](c, c.edit(in, last-1), chat.Unsend{In: in, Seq: last - 1}),
		chat.Send{To: reader, Body: c.text()})
	c.do(reader, pick[chat.Command](c, c.edit(back, own), chat.Unsend{In: back, Seq: own},
		chat.Send{To: writer, Body: c.text()}))
	if v := c.conversation(writer, false); v != nil {
		room := chat.Where{ID: v.ID}
		c.do(writer, chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: reader},
			chat.Send{To: v.Name, Body: c.text() + " @" + reader})
		c.commit()
		c.do(writer, chat.Edit{In: room, Seq: v.Last(), Body: c.text() + " @" + reader})
	}
	c.commit()
	c.readAll(reader, back)
	c.cluster.Wait(func() bool { return false })
	if v, _ := c.model.Find(c.account(reader), back, chatmodel.Now); v != nil {
		back = chat.Where{ID: v.ID}
	}
	if c.oneIn(2) {
		c.do(reader, chat.Unblock{Name: writer})
	} else {
		c.do(writer, chat.DeleteAccount{})
	}
	c.commit()
	c.readAll(reader, back)
}

// racingRead races a history page and a search against changes to their texts and to the reader's permissions.
func (c *fuzzer) racingRead() {
	writer, reader := c.twoUsers()
	v := c.newRoom(writer, true, reader)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(writer, v.Name, 2)
	remove := chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: reader}
	invite := chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: reader}
	c.do(writer, c.edit(in, last))
	c.commit()
	for range 2 {
		c.ask(reader, replica.History{With: v.Name, Limit: 2, Latest: true},
			replica.History{Conversation: v.ID}, c.search(""))
		c.reopenFeed(reader)
		switch c.upTo(6) {
		case 0:
			c.do(writer, remove)
		case 1:
			c.do(writer, remove, invite)
		case 2:
			c.do(writer, chat.Send{To: v.Name, Body: c.text()})
		case 3:
			c.do(pick(c, reader, writer), chat.Logout{})
		case 4:
			c.do(writer, c.edit(in, last), chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
		}
		c.do(writer, pick[chat.Command](c, c.edit(in, last), c.edit(in, last), chat.Unsend{In: in, Seq: last - 1}))
		c.commit()
	}
}

// racingDirectRead is racingRead for a direct conversation, in which the other account may be deleted.
func (c *fuzzer) racingDirectRead() {
	writer, reader := c.twoUsers()
	in := chat.Where{Name: reader}
	last := c.sendTexts(writer, reader, 2)
	c.do(writer, c.edit(in, last))
	c.commit()
	if a := c.account(writer); a != nil {
		c.ask(reader, replica.History{With: writer, Latest: true, Limit: 2}, c.search(""))
		c.do(writer, c.edit(in, last))
		if c.oneIn(2) {
			c.do(reader, chat.Block{Name: writer}, chat.Unblock{Name: c.anyName()})
		} else {
			c.commitAsOperator(chat.DeleteUser{Name: writer, UID: a.UID, Date: int64(c.next())})
		}
	}
}

// reusedName deletes an account and reuses its name, while the old account's messages, room and a block of it remain.
func (c *fuzzer) reusedName() {
	name, other := c.twoUsers()
	old := c.account(name)
	if old == nil {
		return
	}
	c.newRoom(name, c.oneIn(2), other)
	c.do(other, chat.Send{To: name, Body: c.text()}, pick[chat.Command](c, chat.Block{Name: name}, chat.Void{}))
	c.sendTexts(name, other, 1)
	if c.oneIn(2) {
		c.do(name, chat.DeleteAccount{})
		c.commit()
	} else {
		c.commitAsOperator(chat.DeleteUser{Name: name, UID: old.UID, Date: int64(c.next())})
	}
	c.signInAll()
	c.commitAsOperator(chat.DeleteUser{Name: pick(c, name, name, "nobody"), UID: old.UID})
	c.do(other, chat.Send{To: name, ToUID: old.UID, Body: c.text()})
	for range 2 {
		pair := pick(c, [2]string{name, other}, [2]string{other, name})
		c.ask(other, replica.History{With: name})
		c.sendTexts(pair[0], pair[1], 1)
	}
	c.readAll(other, chat.Where{Name: name})
	c.readAll(name, chat.Where{Name: other})
}

// longFeed makes a feed's backlog long enough that join, message, edit and role events are held back. It then frees
// space.
func (c *fuzzer) longFeed() {
	writer, reader := c.twoUsers()
	a := c.account(reader)
	if a == nil {
		return
	}
	early := c.newRoom(writer, c.oneIn(2), reader)
	c.set("max-queue", fmt.Sprint(2*a.Waiting()+1+uint64(c.upTo(5))))
	for _, v := range []*chatmodel.Conversation{early, c.newRoom(writer, c.oneIn(2), reader)} {
		if v != nil {
			in := chat.Where{ID: v.ID}
			last := c.sendTexts(writer, v.Name, 2)
			c.do(writer, c.edit(in, last), chat.ChangeRoom{Op: pick(c, chat.SetMemberRole, chat.RemoveMember), Room: in,
				User: reader, Owner: true})
		}
	}
	c.do(writer, c.edit(chat.Where{Name: reader}, c.sendTexts(writer, reader, 3)))
	c.commit()
	if c.oneIn(2) {
		c.drainFeeds(reader)
	}
	c.set("max-queue", pick(c, "41", "10000"))
}

// manyOwnMessages writes more messages than a read mark retains, and moves the mark to before them.
func (c *fuzzer) manyOwnMessages() {
	writer, other := c.twoUsers()
	c.set("max-queue", "10000")
	in := chat.Where{Name: other}
	if c.oneIn(2) {
		v := c.newRoom(other, false, writer)
		if v == nil {
			return
		}
		in.Name = v.Name
	}
	for _, messages := range []int{pick(c, 3, 31, 31, 60), 3} {
		c.do(other, chat.Send{To: pick(c, in.Name, writer), Body: c.text() + " @" + writer})
		c.sendTexts(writer, in.Name, messages)
		c.ask(writer, replica.ListConversations{Only: in})
		if messages == 3 {
			c.do(writer, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in})
		}
	}
	v, _ := c.model.Find(c.account(writer), in, chatmodel.Now)
	for i := range 3 {
		c.do(writer, chat.MarkRead{In: in, Seq: pick(c, uint64(c.upTo(4)), c.anySeq(writer, v)),
			Back: i == 0 || c.oneIn(3)})
		c.sendTexts(pick(c, writer, writer, other), in.Name, c.upTo(3))
		c.ask(writer, replica.ListConversations{Only: in})
	}
}

// floodFeed fills a user's event feed to its backlog limit, with more mentions than a read marker retains. It is
// expensive, so it usually does nothing.
func (c *fuzzer) floodFeed() {
	writer, reader := c.twoUsers()
	if !c.oneIn(3) {
		return
	}
	c.set("max-queue", "10000", "login-policy", pick(c, "multi", "exclusive"))
	c.login(reader, true)
	v := c.newRoom(writer, false, reader)
	a := c.account(reader)
	if v == nil || a == nil {
		return
	}
	for left := 260 - int(min(a.Waiting(), 120)); left > 0; left -= 52 {
		for range min(left, 52) {
			c.do(writer, chat.Send{To: v.Name, Body: fmt.Sprint("c", c.next(), " @", reader)})
		}
		c.commit()
	}
	c.do(writer, chat.Unsend{In: chat.Where{ID: v.ID}, Seq: v.Last()})
	c.readAll(reader, chat.Where{ID: v.ID})
	c.drainFeeds(reader)
	c.cluster.Settle()
	// The servers may have dropped these events by now.
	c.attachBack(reader, 1000)
	c.do(reader, chat.Passwd{CloseOthers: true})
	c.readAll(reader, chat.Where{ID: v.ID})
	c.attachBack(reader, 1000)
}

// ownerlessRoom has an administrator who is not a member manage a room, before and after it loses its owner.
func (c *fuzzer) ownerlessRoom() {
	admin := c.administrator()
	owner := c.names[1]
	member := c.names[2]
	v := c.newRoom(owner, !c.oneIn(3), member)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	for range 2 {
		c.changeRoom(admin, v)
		c.changeRoom(member, v)
		c.do(admin, pick(c, chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: c.text()},
			chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: admin},
			chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: member},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: member}))
		c.ask(admin, replica.ListMembers{Room: in})
		c.readAll(admin, in)
		c.do(owner, pick(c, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in},
			chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: owner}))
		c.commit()
	}
}

// newGeneral has an administrator replace #general, so that a new user finds it private, full or missing.
func (c *fuzzer) newGeneral() {
	admin := c.administrator()
	in := chat.Where{Name: chat.General}
	c.do(admin, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	c.do(c.somebody(), chat.ChangeRoom{Op: chat.CreateRoom, Room: in})
	c.do(admin, chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: c.oneIn(3)})
	if c.oneIn(2) {
		c.do(admin, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, chat.CleanRooms{Name: pick(c, admin, "")})
	}
	limit := pick(c, "max-members", "cluster-memberships")
	c.set(limit, pick(c, "1", "1000"))
	c.signup(fmt.Sprint("guest", c.next()), chat.InviteHash{})
	c.commit()
	c.set(limit, "1000")
	c.ask(admin, replica.ListMembers{Room: in})
}

// cleanUp has a user create rooms and invite others, one of whom writes, and then cleans those rooms up. A cluster
// below the newest feature level is upgraded in between.
func (c *fuzzer) cleanUp() {
	maker, guest := c.twoUsers()
	for range 2 {
		if v := c.newRoom(maker, c.oneIn(3), guest, c.somebody()); v != nil {
			in := chat.Where{ID: v.ID}
			c.do(guest, pick[chat.Command](c, chat.Send{To: v.Name, Body: c.text()},
				chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: c.somebody()}, chat.Void{}))
			c.do(maker, chat.ChangeRoom{Op: pick(c, chat.LeaveRoom, chat.ArchiveRoom, chat.SetTopic), Room: in})
		}
	}
	for _, name := range []string{maker, maker, guest} {
		in := chat.Where{Name: fmt.Sprint("#r", c.next())}
		c.do(name, chat.ChangeRoom{Op: chat.CreateRoom, Room: in},
			chat.ChangeRoom{Op: pick(c, chat.LeaveRoom, chat.LeaveRoom, chat.ArchiveRoom), Room: in})
	}
	c.commit()
	c.requireLevel(chat.NewestLevel)
	if c.oneIn(2) {
		c.set("max-rooms", pick(c, "1", "2", "1000")) // deleting the account archives rooms over the limit
		c.do(maker, chat.DeleteAccount{})
		c.commit()
		c.signInAll()
		c.set("max-rooms", "1000")
	}
	for range 3 {
		if whose := pick(c, maker, maker, ""); c.oneIn(3) {
			c.do(guest, chat.LeaveRooms{InvitedBy: whose})
		} else {
			c.do(c.administrator(), chat.CleanRooms{Name: whose, Deleted: c.oneIn(3)})
		}
	}
	c.commit()
	c.ask(guest, replica.ListRooms{})
}

// severalDevices signs out devices in every way, while one of them has a feed and another lags behind.
func (c *fuzzer) severalDevices() {
	name, other := c.twoUsers()
	c.set("login-policy", pick(c, "multi", "exclusive"))
	for range 2 {
		c.login(name, !c.oneIn(3))
		c.sendTexts(other, name, 1)
		c.drainFeeds(name)
		c.ask(name, replica.Whoami{}, replica.Whoami{})
	}
	c.reopenFeed(name)
	if c.oneIn(3) {
		c.do(name, chat.Passwd{CloseOthers: !c.oneIn(3)})
	} else {
		c.do(c.administrator(), pick[chat.Command](c, chat.Suspend{Name: name}, chat.ResetPassword{Name: name},
			chat.Set{Name: "login-policy", Value: "multi"}, chat.Set{Name: "login-policy", Value: "exclusive"}))
	}
	c.sendTexts(other, name, 1)
	c.login(name, false)
}

// changedPassword races a password change against commands whose password has just been checked.
func (c *fuzzer) changedPassword() {
	name := c.somebody()
	c.set("login-policy", "multi")
	c.login(name, false)
	c.commit()
	c.do(name, chat.Passwd{}, pick[chat.Command](c, chat.Passwd{}, chat.DeleteAccount{}))
	c.do(name, pick[chat.Command](c, chat.Passwd{}, chat.DeleteAccount{}))
	c.commit()
	c.login(name, true)
	c.commitAsOperator(chat.SetPassword{Name: name, Hash: fmt.Sprint("0$", c.next())})
}

// revokedInviter has an administrator create invites and then lose that right. New users try the invites before and
// after.
func (c *fuzzer) revokedInviter() {
	admin := c.administrator()
	second := c.names[1]
	c.do(admin, chat.SetRole{Name: second, Admin: true}, chat.Set{Name: "max-invites", Value: pick(c, "1", "200")},
		chat.Set{Name: "registration", Value: pick(c, "open", "invite", "invite", "closed")})
	c.commit()
	c.do(second, c.newInvite(), c.newInvite())
	for range 2 {
		c.commit()
		c.ask(pick(c, admin, admin, c.somebody()), replica.ListInvites{})
		guest := fmt.Sprint("guest", c.next())
		c.signup(guest, c.someInvite())
		c.commit()
		c.ask(guest, replica.Whoami{})
		if c.oneIn(3) {
			c.do(second, pick[chat.Command](c, chat.Passwd{}, chat.DeleteAccount{}))
		} else {
			c.do(admin, pick[chat.Command](c, chat.RevokeInvite{Hash: c.someInvite()}, chat.SetRole{Name: second},
				chat.Suspend{Name: second},
				chat.ResetPassword{Name: second}))
		}
	}
	c.set("registration", "open")
	c.ask(admin, replica.ListInvites{})
}

// restartAndRead has every user query a server that has just loaded its state from disk or from a snapshot.
func (c *fuzzer) restartAndRead() {
	c.commit()
	server := c.upTo(12)
	c.cluster.Restart(server)
	for _, name := range c.names {
		c.ask(name, replica.ListConversations{}, c.query(name))
	}
	c.cluster.Commit(nil, server, c.queries)
	c.queries = nil
	c.reopenFeed(c.somebody())
	c.cluster.Wait(func() bool { return false })
}
