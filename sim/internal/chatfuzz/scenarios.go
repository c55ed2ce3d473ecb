package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Scenarios are scripts that lead to edge cases which random commands would rarely reach. Any step may be rejected, in
// which case the scenario simply exercises other rules.

// runScenario runs a random scenario. No scenario repeats until all have run.
func (c *fuzzer) runScenario() {
	c.runOneOf(&c.unusedScenarios, c.basicScenarios()...)
}

func (c *fuzzer) basicScenarios() []func() {
	return []func(){c.formerMemberScenario, c.formerMemberScenario, c.blockedUserScenario, c.raceReadWithEdits,
		c.raceDirectReadWithEdits, c.reusedNameScenario, c.longFeedScenario, c.fullQueueScenario,
		c.manyOwnMessagesScenario, c.floodFeed, c.ownerlessRoomScenario, c.replaceGeneralRoom, c.lowLimitsScenario,
		c.lowLimitsScenario, c.dailyLimitScenario, c.roomCleanupScenario, c.editWindowScenario, c.unusedDevicesScenario,
		c.severalDevicesScenario, c.racePasswordChange, c.revokedInviterScenario, c.restartAndRead}
}

// readEveryWay has a user read a conversation in every way, and reopen their feed.
func (c *fuzzer) readEveryWay(name string, in chat.Where) {
	scope := in.Name
	if in.ID != 0 {
		scope = fmt.Sprint("#any:", in.ID)
	}
	c.queryAs(name, replica.History{With: in.Name, Conversation: in.ID, Latest: c.oneIn(2), Limit: 8},
		replica.ListConversations{Only: in},
		pick[replica.Query](c, replica.ListMembers{Room: in}, replica.ListRooms{}, replica.ListBlocked{}),
		replica.ListConversations{},
		c.randomSearch(pick(c, "", scope)))
	c.reopenFeed(name)
	c.commitRound()
}

// newRoom has a user create a room and invite others. It returns nil if the room was rejected.
func (c *fuzzer) newRoom(owner string, private bool, others ...string) *chatmodel.Conversation {
	in := chat.Where{Name: fmt.Sprint("#r", c.nextSerial())}
	c.sendAs(owner, chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: private, Topic: c.uniqueText()})
	for _, name := range others {
		c.sendAs(owner, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: name})
	}
	c.commitRound()
	if all := c.model.Conversations(); len(all) > 0 && all[len(all)-1].Name == in.Name {
		return all[len(all)-1]
	}
	return nil
}

// sendTexts sends the given number of messages to a room or user, and returns the conversation's last sequence number.
func (c *fuzzer) sendTexts(name, to string, messages int) uint64 {
	for range messages {
		c.sendAs(name, chat.Send{To: to, Body: c.uniqueText()})
	}
	c.commitRound()
	if v, _ := c.model.Find(c.account(name), chat.Where{Name: to}, chatmodel.Now); v != nil {
		return v.Last()
	}
	return 0
}

func (c *fuzzer) randomEdit(in chat.Where, seq uint64) chat.Edit {
	return chat.Edit{In: in, Seq: seq, Body: c.uniqueText()}
}

// formerMemberScenario edits messages while one of their readers is out of the room. The reader may then rejoin.
func (c *fuzzer) formerMemberScenario() {
	writer, reader := c.twoUsers()
	c.drainFeeds(reader)
	v := c.newRoom(writer, !c.oneIn(5), reader, c.anyUserName())
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(writer, v.Name, 3)
	c.sendAs(writer, c.randomEdit(in, last))
	c.sendAs(reader, chat.Send{To: v.Name, Body: c.uniqueText()})
	c.queryAs(reader, c.randomSearch(""))
	if c.oneIn(2) {
		c.sendAs(reader, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	} else {
		c.sendAs(writer, chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: reader})
	}
	c.commitRound()
	c.sendAs(writer, c.randomEdit(in, last-uint64(c.randIntn(2))), chat.Unsend{In: in, Seq: last - 2},
		chat.Send{To: v.Name, Body: c.uniqueText()},
		chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: c.uniqueText()})
	c.commitRound()
	if c.oneIn(2) {
		c.sendAs(writer, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: reader}, c.randomEdit(in, last),
			chat.Send{To: v.Name, Body: c.uniqueText()})
	}
	if c.oneIn(4) {
		c.sendAs(writer, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	}
	c.sendAs(reader, pick[chat.Command](c, c.randomEdit(in, last+1), chat.Unsend{In: in, Seq: last + 1},
		chat.MarkRead{In: in, Back: true},
		chat.Send{To: v.Name, Body: c.uniqueText(), ReplyTo: last}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in}))
	c.commitRound()
	c.readEveryWay(reader, in)
}

// blockedUserScenario has a blocked user send, edit, invite and mention. The block may then end.
func (c *fuzzer) blockedUserScenario() {
	writer, reader := c.twoUsers()
	c.drainFeeds(writer, reader)
	c.sendAs(reader, chat.Unblock{Name: writer})
	own := c.sendTexts(reader, writer, 1)
	last := c.sendTexts(writer, reader, 2)
	in := chat.Where{Name: reader}
	back := chat.Where{Name: writer}
	c.sendAs(writer, c.randomEdit(in, last))
	c.sendAs(reader, chat.Block{Name: writer})
	c.commitRound()
	c.sendAs(writer, c.randomEdit(in, last),
		pick[chat.Command](c, c.randomEdit(in, last-1), chat.Unsend{In: in, Seq: last - 1}),
		chat.Send{To: reader, Body: c.uniqueText()})
	c.sendAs(reader, pick[chat.Command](c, c.randomEdit(back, own), chat.Unsend{In: back, Seq: own},
		chat.Send{To: writer, Body: c.uniqueText()}))
	if v := c.pickConversation(writer, false); v != nil {
		room := chat.Where{ID: v.ID}
		c.sendAs(writer, chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: reader},
			chat.Send{To: v.Name, Body: c.uniqueText() + " @" + reader})
		c.commitRound()
		c.sendAs(writer, chat.Edit{In: room, Seq: v.Last(), Body: c.uniqueText() + " @" + reader})
	}
	c.commitRound()
	c.readEveryWay(reader, back)
	c.cluster.Wait(func() bool { return false })
	if v, _ := c.model.Find(c.account(reader), back, chatmodel.Now); v != nil {
		back = chat.Where{ID: v.ID}
	}
	if c.oneIn(2) {
		c.sendAs(reader, chat.Unblock{Name: writer})
	} else {
		c.sendAs(writer, chat.DeleteAccount{})
	}
	c.commitRound()
	c.readEveryWay(reader, back)
}

// raceReadWithEdits races a history page and a search against changes to their texts and to the reader's permissions.
func (c *fuzzer) raceReadWithEdits() {
	writer, reader := c.twoUsers()
	v := c.newRoom(writer, true, reader)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(writer, v.Name, 2)
	remove := chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: reader}
	invite := chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: reader}
	c.sendAs(writer, c.randomEdit(in, last))
	c.commitRound()
	for range 2 {
		c.queryAs(reader, replica.History{With: v.Name, Limit: 2, Latest: true},
			replica.History{Conversation: v.ID}, c.randomSearch(""))
		c.reopenFeed(reader)
		switch c.randIntn(6) {
		case 0:
			c.sendAs(writer, remove)
		case 1:
			c.sendAs(writer, remove, invite)
		case 2:
			c.sendAs(writer, chat.Send{To: v.Name, Body: c.uniqueText()})
		case 3:
			c.sendAs(pick(c, reader, writer), chat.Logout{})
		case 4:
			c.sendAs(writer, c.randomEdit(in, last), chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
		}
		c.sendAs(writer, pick[chat.Command](c, c.randomEdit(in, last), c.randomEdit(in, last),
			chat.Unsend{In: in, Seq: last - 1}))
		c.commitRound()
	}
}

// raceDirectReadWithEdits is raceReadWithEdits for a direct conversation, in which the other account may be deleted.
func (c *fuzzer) raceDirectReadWithEdits() {
	writer, reader := c.twoUsers()
	in := chat.Where{Name: reader}
	last := c.sendTexts(writer, reader, 2)
	c.sendAs(writer, c.randomEdit(in, last))
	c.commitRound()
	if a := c.account(writer); a != nil {
		c.queryAs(reader, replica.History{With: writer, Latest: true, Limit: 2}, c.randomSearch(""))
		c.sendAs(writer, c.randomEdit(in, last))
		if c.oneIn(2) {
			c.sendAs(reader, chat.Block{Name: writer}, chat.Unblock{Name: c.anyName()})
		} else {
			c.commitAsOperator(chat.DeleteUser{Name: writer, UID: a.UID, Date: int64(c.nextSerial())})
		}
	}
}

// reusedNameScenario deletes an account and reuses its name, while the old account's messages, room and a block of it
// remain.
func (c *fuzzer) reusedNameScenario() {
	name, other := c.twoUsers()
	old := c.account(name)
	if old == nil {
		return
	}
	c.newRoom(name, c.oneIn(2), other)
	c.sendAs(other, chat.Send{To: name, Body: c.uniqueText()}, pick[chat.Command](c, chat.Block{Name: name}, chat.Void{}))
	c.sendTexts(name, other, 1)
	if c.oneIn(2) {
		c.sendAs(name, chat.DeleteAccount{})
		c.commitRound()
	} else {
		c.commitAsOperator(chat.DeleteUser{Name: name, UID: old.UID, Date: int64(c.nextSerial())})
	}
	c.signInAll()
	c.commitAsOperator(chat.DeleteUser{Name: pick(c, name, name, "nobody"), UID: old.UID})
	c.sendAs(other, chat.Send{To: name, ToUID: old.UID, Body: c.uniqueText()})
	for range 2 {
		pair := pick(c, [2]string{name, other}, [2]string{other, name})
		c.queryAs(other, replica.History{With: name})
		c.sendTexts(pair[0], pair[1], 1)
	}
	c.readEveryWay(other, chat.Where{Name: name})
	c.readEveryWay(name, chat.Where{Name: other})
}

// longFeedScenario makes a feed's backlog long enough that join, message, edit and role events are held back. It then
// frees space.
func (c *fuzzer) longFeedScenario() {
	writer, reader := c.twoUsers()
	a := c.account(reader)
	if a == nil {
		return
	}
	early := c.newRoom(writer, c.oneIn(2), reader)
	c.changeSettings("max-queue", fmt.Sprint(2*a.Waiting()+1+uint64(c.randIntn(5))))
	for _, v := range []*chatmodel.Conversation{early, c.newRoom(writer, c.oneIn(2), reader)} {
		if v != nil {
			in := chat.Where{ID: v.ID}
			last := c.sendTexts(writer, v.Name, 2)
			c.sendAs(writer, c.randomEdit(in, last),
				chat.ChangeRoom{Op: pick(c, chat.SetMemberRole, chat.RemoveMember), Room: in,
					User: reader, Owner: true})
		}
	}
	c.sendAs(writer, c.randomEdit(chat.Where{Name: reader}, c.sendTexts(writer, reader, 3)))
	c.commitRound()
	if c.oneIn(2) {
		c.drainFeeds(reader)
	}
	c.changeSettings("max-queue", pick(c, "41", "10000"))
}

// manyOwnMessagesScenario has a user write more messages than a read marker can track individually, and then moves the
// marker to before them.
func (c *fuzzer) manyOwnMessagesScenario() {
	writer, other := c.twoUsers()
	c.changeSettings("max-queue", "10000")
	in := chat.Where{Name: other}
	if c.oneIn(2) {
		v := c.newRoom(other, false, writer)
		if v == nil {
			return
		}
		in.Name = v.Name
	}
	for _, messages := range []int{pick(c, 3, 31, 31, 60), 3} {
		c.sendAs(other, chat.Send{To: pick(c, in.Name, writer), Body: c.uniqueText() + " @" + writer})
		c.sendTexts(writer, in.Name, messages)
		c.queryAs(writer, replica.ListConversations{Only: in})
		if messages == 3 {
			c.sendAs(writer, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in})
		}
	}
	v, _ := c.model.Find(c.account(writer), in, chatmodel.Now)
	for i := range 3 {
		c.sendAs(writer, chat.MarkRead{In: in, Seq: pick(c, uint64(c.randIntn(4)), c.anySeq(writer, v)),
			Back: i == 0 || c.oneIn(3)})
		c.sendTexts(pick(c, writer, writer, other), in.Name, c.randIntn(3))
		c.queryAs(writer, replica.ListConversations{Only: in})
	}
}

// floodFeed fills a user's event feed to its backlog limit, with more mentions than a read marker retains. It is
// expensive, so it usually does nothing.
func (c *fuzzer) floodFeed() {
	writer, reader := c.twoUsers()
	if !c.oneIn(3) {
		return
	}
	c.changeSettings("max-queue", "10000", "login-policy", pick(c, "multi", "exclusive"))
	c.login(reader, true)
	v := c.newRoom(writer, false, reader)
	a := c.account(reader)
	if v == nil || a == nil {
		return
	}
	for left := 260 - int(min(a.Waiting(), 120)); left > 0; left -= 52 {
		for range min(left, 52) {
			c.sendAs(writer, chat.Send{To: v.Name, Body: fmt.Sprint("c", c.nextSerial(), " @", reader)})
		}
		c.commitRound()
	}
	c.sendAs(writer, chat.Unsend{In: chat.Where{ID: v.ID}, Seq: v.Last()})
	c.readEveryWay(reader, chat.Where{ID: v.ID})
	c.drainFeeds(reader)
	c.cluster.Settle()
	// The servers may have dropped these events by now.
	c.reopenFeedFrom(reader, 1000)
	c.sendAs(reader, chat.Passwd{CloseOthers: true})
	c.readEveryWay(reader, chat.Where{ID: v.ID})
	c.reopenFeedFrom(reader, 1000)
}

// ownerlessRoomScenario has an administrator who is not a member manage a room, before and after it loses its owner.
func (c *fuzzer) ownerlessRoomScenario() {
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
		c.sendAs(admin, pick(c, chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: c.uniqueText()},
			chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: admin},
			chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: member},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: in, User: member}))
		c.queryAs(admin, replica.ListMembers{Room: in})
		c.readEveryWay(admin, in)
		c.sendAs(owner, pick(c, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in},
			chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: owner}))
		c.commitRound()
	}
}

// replaceGeneralRoom has an administrator replace #general, so that a new user finds it private, full or missing.
func (c *fuzzer) replaceGeneralRoom() {
	admin := c.administrator()
	in := chat.Where{Name: chat.General}
	c.sendAs(admin, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	c.sendAs(c.anyUserName(), chat.ChangeRoom{Op: chat.CreateRoom, Room: in})
	c.sendAs(admin, chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: c.oneIn(3)})
	if c.oneIn(2) {
		c.sendAs(admin, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, chat.CleanRooms{Name: pick(c, admin, "")})
	}
	limit := pick(c, "max-members", "cluster-memberships")
	c.changeSettings(limit, pick(c, "1", "1000"))
	c.signup(fmt.Sprint("guest", c.nextSerial()), chat.InviteHash{})
	c.commitRound()
	c.changeSettings(limit, "1000")
	c.queryAs(admin, replica.ListMembers{Room: in})
}

// roomCleanupScenario has a user create rooms and invite others, one of whom writes, and then cleans those rooms up. A
// cluster below the newest feature level is upgraded in between.
func (c *fuzzer) roomCleanupScenario() {
	maker, guest := c.twoUsers()
	for range 2 {
		if v := c.newRoom(maker, c.oneIn(3), guest, c.anyUserName()); v != nil {
			in := chat.Where{ID: v.ID}
			c.sendAs(guest, pick[chat.Command](c, chat.Send{To: v.Name, Body: c.uniqueText()},
				chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: c.anyUserName()}, chat.Void{}))
			c.sendAs(maker, chat.ChangeRoom{Op: pick(c, chat.LeaveRoom, chat.ArchiveRoom, chat.SetTopic), Room: in})
		}
	}
	for _, name := range []string{maker, maker, guest} {
		in := chat.Where{Name: fmt.Sprint("#r", c.nextSerial())}
		c.sendAs(name, chat.ChangeRoom{Op: chat.CreateRoom, Room: in},
			chat.ChangeRoom{Op: pick(c, chat.LeaveRoom, chat.LeaveRoom, chat.ArchiveRoom), Room: in})
	}
	c.commitRound()
	c.requireLevel(chat.NewestLevel)
	if c.oneIn(2) {
		c.changeSettings("max-rooms", pick(c, "1", "2", "1000")) // deleting the account archives rooms over the limit
		c.sendAs(maker, chat.DeleteAccount{})
		c.commitRound()
		c.signInAll()
		c.changeSettings("max-rooms", "1000")
	}
	for range 3 {
		if whose := pick(c, maker, maker, ""); c.oneIn(3) {
			c.sendAs(guest, chat.LeaveRooms{InvitedBy: whose})
		} else {
			c.sendAs(c.administrator(), chat.CleanRooms{Name: whose, Deleted: c.oneIn(3)})
		}
	}
	c.commitRound()
	c.queryAs(guest, replica.ListRooms{})
}

// severalDevicesScenario signs out devices in every way, while one of them has a feed and another lags behind.
func (c *fuzzer) severalDevicesScenario() {
	name, other := c.twoUsers()
	c.changeSettings("login-policy", pick(c, "multi", "exclusive"))
	for range 2 {
		c.login(name, !c.oneIn(3))
		c.sendTexts(other, name, 1)
		c.drainFeeds(name)
		c.queryAs(name, replica.Whoami{}, replica.Whoami{})
	}
	c.reopenFeed(name)
	if c.oneIn(3) {
		c.sendAs(name, chat.Passwd{CloseOthers: !c.oneIn(3)})
	} else {
		c.sendAs(c.administrator(), pick[chat.Command](c, chat.Suspend{Name: name}, chat.ResetPassword{Name: name},
			chat.Set{Name: "login-policy", Value: "multi"}, chat.Set{Name: "login-policy", Value: "exclusive"}))
	}
	c.sendTexts(other, name, 1)
	c.login(name, false)
}

// racePasswordChange races a password change against commands whose password has just been checked.
func (c *fuzzer) racePasswordChange() {
	name := c.anyUserName()
	c.changeSettings("login-policy", "multi")
	c.login(name, false)
	c.commitRound()
	c.sendAs(name, chat.Passwd{}, pick[chat.Command](c, chat.Passwd{}, chat.DeleteAccount{}))
	c.sendAs(name, pick[chat.Command](c, chat.Passwd{}, chat.DeleteAccount{}))
	c.commitRound()
	c.login(name, true)
	c.commitAsOperator(chat.SetPassword{Name: name, Hash: fmt.Sprint("0$", c.nextSerial())})
}

// revokedInviterScenario has an administrator create invites and then lose that right. New users try the invites before
// and after.
func (c *fuzzer) revokedInviterScenario() {
	admin := c.administrator()
	second := c.names[1]
	c.sendAs(admin, chat.SetRole{Name: second, Admin: true}, chat.Set{Name: "max-invites", Value: pick(c, "1", "200")},
		chat.Set{Name: "registration", Value: pick(c, "open", "invite", "invite", "closed")})
	c.commitRound()
	c.sendAs(second, c.newInvite(), c.newInvite())
	for range 2 {
		c.commitRound()
		c.queryAs(pick(c, admin, admin, c.anyUserName()), replica.ListInvites{})
		guest := fmt.Sprint("guest", c.nextSerial())
		c.signup(guest, c.someInvite())
		c.commitRound()
		c.queryAs(guest, replica.Whoami{})
		if c.oneIn(3) {
			c.sendAs(second, pick[chat.Command](c, chat.Passwd{}, chat.DeleteAccount{}))
		} else {
			c.sendAs(admin, pick[chat.Command](c, chat.RevokeInvite{Hash: c.someInvite()}, chat.SetRole{Name: second},
				chat.Suspend{Name: second},
				chat.ResetPassword{Name: second}))
		}
	}
	c.changeSettings("registration", "open")
	c.queryAs(admin, replica.ListInvites{})
}

// restartAndRead has every user query a server that has just loaded its state from disk or from a snapshot.
func (c *fuzzer) restartAndRead() {
	c.commitRound()
	server := c.randIntn(12)
	c.cluster.Restart(server)
	for _, name := range c.names {
		c.queryAs(name, replica.ListConversations{}, c.randomQuery(name))
	}
	c.cluster.Commit(nil, server, c.pendingQueries)
	c.pendingQueries = nil
	c.reopenFeed(c.anyUserName())
	c.cluster.Wait(func() bool { return false })
}
