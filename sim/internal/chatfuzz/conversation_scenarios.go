package chatfuzz

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// runConversationScenario runs one scripted scenario about threads, reactions, mentions, guests, group DMs or room
// renames (docs/internals/rules/conversations.md).
func (c *fuzzer) runConversationScenario() {
	c.runOneOf(&c.unusedConversationScenarios, c.conversationScenarios()...)
}

func (c *fuzzer) conversationScenarios() []func() {
	return []func(){c.busyMessageScenario, c.threadFollowersScenario, c.lateJoinerScenario,
		c.interleavedRepliesScenario, c.mentionsScenario, c.largeRoomScenario,
		c.guestScenario, c.groupDMScenario, c.renamedRoomScenario}
}

// readThread has a user read a message, its thread and the lists that may contain it.
func (c *fuzzer) readThread(name string, v *chatmodel.Conversation, root uint64) {
	c.queryAs(name, replica.History{Conversation: v.ID, Root: root, Limit: pick(c, 0, 2)},
		replica.ListMessages{Kind: replica.Pins, In: chat.Where{ID: v.ID}},
		c.listQuery(replica.FollowedThreads, chat.Where{}, v), c.threadQuery(name, v, root), c.randomSearch(""))
}

// openAllFeeds opens a feed for each user who has no working feed, and reopens some of the others.
func (c *fuzzer) openAllFeeds() {
	for _, name := range c.names {
		if f := c.feeds[name]; f == nil || !f.device.MayRead(chatmodel.Now) || c.oneIn(3) {
			c.reopenFeed(name)
		}
	}
}

// busyMessageScenario has all users change and read one message concurrently, while servers restart.
func (c *fuzzer) busyMessageScenario() {
	v := c.newRoom(c.names[0], c.oneIn(2), c.names[1:]...)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	root := c.sendTexts(c.names[0], v.Name, 2)
	c.changeSettings("max-reactions", pick(c, "1", "2", "50"))
	for round := range 4 {
		c.openAllFeeds()
		for _, name := range c.names {
			c.sendAs(name, chat.React{In: in, Seq: root, Emoji: c.randomEmoji(), Remove: c.oneIn(4)},
				c.activityCommand(name, v, root))
			c.queryAs(name, c.threadQuery(name, v, root))
		}
		if round != 1 {
			c.sendAs(c.names[0], pick[chat.Command](c, c.randomEdit(in, root), c.randomEdit(in, root-1),
				chat.Unsend{In: in, Seq: root}, chat.Void{}))
		}
		c.commitRound()
		if round == 1 {
			c.cluster.Restart(c.randIntn(12))
		}
	}
	c.readThread(c.anyUserName(), v, root)
}

// threadFollowersScenario has users unfollow a thread before its first reply, be mentioned, block, leave and mark it
// read. Some threads have more replies than a thread's summary retains.
func (c *fuzzer) threadFollowersScenario() {
	author, other := c.twoUsers()
	v := c.newRoom(author, c.oneIn(2), c.names...)
	if v == nil {
		return
	}
	c.sendAs(author, chat.Send{To: v.Name, Body: c.uniqueText() + " @" + other})
	c.commitRound()
	in := chat.Where{ID: v.ID}
	root := v.Last()
	c.sendAs(pick(c, author, other), chat.Follow{In: in, Seq: root, Stop: !c.oneIn(4)})
	c.sendAs(c.anyUserName(), pick[chat.Command](c, chat.Block{Name: author}, chat.Void{}))
	c.sendAs(author, pick[chat.Command](c, c.randomEdit(in, root), chat.Unsend{In: in, Seq: root}, chat.Void{}))
	c.openAllFeeds()
	c.commitRound()
	for _, replies := range []int{1, 2, pick(c, 2, 2, 34)} {
		for range replies {
			c.sendAs(c.anyUserName(), c.randomReply(v.Name, root))
		}
		name := c.anyUserName()
		c.sendAs(name, pick[chat.Command](c, c.markThread(in, root, c.anySeq(name, v)),
			chat.Follow{In: in, Seq: root, Stop: c.oneIn(2)},
			chat.ChangeRoom{Op: chat.LeaveRoom, Room: in},
			chat.MarkRead{In: in, Seq: c.anySeq(name, v), Back: c.oneIn(2)}))
		c.queryAs(c.anyUserName(), c.listQuery(replica.FollowedThreads, in, v), replica.ListConversations{Only: in})
		c.commitRound()
		c.sendAs(name, chat.ChangeRoom{Op: chat.JoinRoom, Room: in}, c.randomReply(v.Name, v.Last()),
			chat.Unblock{Name: author})
	}
	c.readThread(author, v, root)
	c.readThread(other, v, root)
}

// lateJoinerScenario has a user join a private room after a thread was pinned, and try to access the thread while the
// history is hidden, shared and hidden again.
func (c *fuzzer) lateJoinerScenario() {
	owner, late := c.twoUsers()
	v := c.newRoom(owner, true)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	root := c.sendTexts(owner, v.Name, 2)
	c.sendAs(owner, c.randomReply(v.Name, root), chat.Pin{In: in, Seq: root},
		chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: late})
	c.openAllFeeds()
	for _, op := range []chat.ConfigureOp{chat.ShareHistory, chat.HideHistory, chat.HideHistory} {
		c.sendAs(owner, chat.Send{To: v.Name, Body: c.uniqueText() + " @" + late, ReplyTo: root, Placement: chat.InThread},
			c.randomEdit(in, root))
		c.commitRound()
		c.sendAs(late, c.activityCommand(late, v, root),
			pick[chat.Command](c, chat.Follow{In: in, Seq: root}, chat.MarkRead{In: in, Back: true}))
		c.readThread(late, v, root)
		c.commitRound()
		c.readThread(late, v, root)
		c.sendAs(owner, chat.ConfigureRoom{Op: op, Room: in}, chat.React{In: in, Seq: root, Emoji: c.randomEmoji()})
	}
	c.readEveryWay(late, in)
}

// interleavedRepliesScenario mixes runs of thread replies with other messages, and pages through them in both
// directions.
func (c *fuzzer) interleavedRepliesScenario() {
	writer, reader := c.twoUsers()
	c.drainFeeds(writer, reader)
	to := reader
	if !c.oneIn(3) {
		room := c.newRoom(writer, c.oneIn(2), reader)
		if room == nil {
			return
		}
		to = room.Name
	}
	root := c.sendTexts(writer, to, 2)
	v, _ := c.model.Find(c.account(writer), chat.Where{Name: to}, chatmodel.Now)
	for range 2 {
		for range 4 {
			for range c.randIntn(4) {
				c.sendAs(writer, c.randomReply(to, root-uint64(c.randIntn(2))))
			}
			c.sendAs(writer, pick[chat.Command](c, chat.Send{To: to, Body: c.uniqueText()},
				chat.Pin{In: chat.Where{Name: to}, Seq: c.anySeq(writer, v)}))
		}
		c.queryAs(reader, c.threadQuery(reader, v, root), c.threadQuery(reader, v, root))
		c.commitRound()
	}
	for range 6 {
		c.queryAs(pick(c, reader, writer), c.threadQuery(writer, v, root))
	}
	c.queryAs(reader, replica.History{With: c.conversationAddress(reader, v), WithoutReplies: true, Latest: c.oneIn(2)},
		replica.ListConversations{})
}

// mentionsScenario sends texts that mention many users, some of them offline. Edits then add and remove mentions.
func (c *fuzzer) mentionsScenario() {
	writer, reader := c.twoUsers()
	v := c.newRoom(writer, c.oneIn(2), c.names...)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	quoted := c.sendTexts(reader, v.Name, 1)
	if c.oneIn(2) {
		c.cluster.AdvanceTime(time.Minute)
	}
	c.sendAs(c.names[2], chat.Logout{})
	c.commitRound()
	reaching := func() string {
		return c.uniqueText() + pick(c, "", " @here", " @Here.", " @channel", " @everyone", " @here @channel",
			" `@channel`")
	}
	c.sendAs(writer, chat.Send{To: v.Name, Body: reaching()}, chat.Send{To: v.Name, Body: c.uniqueText() + " @here"},
		chat.Send{To: v.Name, Body: c.uniqueText(), ReplyTo: quoted})
	c.commitRound()
	c.signInAll()
	if c.oneIn(2) {
		c.sendAs(reader, chat.Block{Name: writer})
	}
	for range 4 {
		seq := v.Last() - uint64(c.randIntn(3))
		c.sendAs(writer, pick[chat.Command](c, chat.Edit{In: in, Seq: seq, Body: reaching()}, c.randomEdit(in, seq),
			chat.Unsend{In: in, Seq: seq}))
		c.queryAs(c.anyUserName(), c.listQuery(replica.Mentions, in, v), replica.ListConversations{Only: in})
		c.commitRound()
	}
	c.sendAs(reader, chat.Unblock{Name: writer})
}

// largeRoomScenario mentions so many members that one shared database row lists the message for all of them. The room is
// just large enough for that, and members join and leave.
func (c *fuzzer) largeRoomScenario() {
	if c.account("m0") != nil {
		return
	}
	writer, reader := c.twoUsers()
	left := c.commandsLeft
	members := slices.Clone(c.names)
	for i := range 66 - len(members) {
		members = append(members, fmt.Sprint("m", i))
		// Import one account at a time, because concurrent imports get E_BUSY.
		c.commitAsOperator(chat.ImportAccount{Source: fmt.Sprint("M", i), Name: fmt.Sprint("m", i), Role: chat.AsMember})
	}
	c.changeSettings("max-members", "1000", "cluster-memberships", "1000000")
	in := chat.Where{Name: fmt.Sprint("#r", c.nextSerial())}
	c.commitAsOperator(chat.BeginImport{Source: in.Name, Name: in.Name})
	v := c.model.ImportedConversation(in.Name)
	c.commandsLeft = left
	if v == nil {
		return
	}
	finish := chat.FinishImport{Conversation: v.ID, Name: in.Name}
	for _, name := range members {
		if a := c.account(name); a != nil {
			finish.Members = append(finish.Members, a.UID)
		}
	}
	c.commitAsOperator(finish)
	text := func() string { return c.uniqueText() + pick(c, " @channel", " @channel", " @here", " @"+reader, "") }
	c.sendAs(writer, chat.Send{To: in.Name, Body: text()}, chat.Send{To: in.Name, Body: c.uniqueText() + " @channel"})
	c.commitRound()
	c.sendAs(writer, chat.Edit{In: in, Seq: v.Last(), Body: text()})
	for range 8 {
		c.commitRound()
		seq := v.Last() - min(v.Last(), uint64(c.randIntn(3)))
		c.sendAs(pick(c, writer, writer, reader), pick[chat.Command](c,
			chat.Send{To: in.Name, Body: text(), ReplyTo: pick(c, 0, seq)}, chat.Edit{In: in, Seq: seq, Body: text()}))
		if c.oneIn(3) {
			c.sendAs(pick(c, reader, c.anyUserName()),
				chat.ChangeRoom{Op: pick(c, chat.LeaveRoom, chat.JoinRoom), Room: in})
		}
		c.queryAs(pick(c, writer, reader, c.anyUserName()), c.listQuery(replica.Mentions, in, v))
	}
}

// guestScenario makes a user a guest, by invite or role change. The guest then tries all kinds of queries, inside and
// outside a room.
func (c *fuzzer) guestScenario() {
	admin := c.administrator()
	name := c.names[1]
	if c.oneIn(2) {
		invite := c.newInvite()
		invite.Admin = c.oneIn(8)
		invite.Guest = true
		name = fmt.Sprint("guest", c.nextSerial())
		c.sendAs(admin, invite)
		c.commitRound()
		c.queryAs(admin, replica.ListInvites{})
		c.signup(name, invite.Hash)
	} else {
		c.sendAs(admin, chat.SetRole{Name: name, Guest: true})
		c.sendAs(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{Name: chat.General}})
	}
	open := c.newRoom(admin, false)
	own := c.newRoom(admin, c.oneIn(2), c.names[2])
	if open == nil || own == nil {
		return
	}
	for _, op := range []chat.RoomOp{chat.InviteMember, chat.SetMemberRole, chat.RemoveMember} {
		c.sendAs(admin, chat.ChangeRoom{Op: op, Room: chat.Where{ID: own.ID}, User: name, Owner: true},
			chat.Send{To: open.Name, Body: c.uniqueText() + " @" + name})
		c.queryAs(name, c.randomSearch(""))
		c.commitRound()
		v := pick(c, open, own)
		c.queryAs(name, c.randomQuery(name), c.randomQueryAbout(name, v), c.threadQuery(name, v, 1), replica.ListPeople{},
			replica.History{With: c.anyName()},
			pick[replica.Query](c, replica.List{}, replica.ListRooms{}),
			c.withFilters(c.randomSearch(pick(c, "", v.Name))))
		c.changeRoom(name, v)
		c.sendAs(name, pick[chat.Command](c, c.randomRoomConfiguration(name, v), c.activityCommand(name, v, 1),
			chat.Block{Name: c.anyName()},
			chat.Unblock{Name: c.anyName()}),
			pick[chat.Command](c, chat.Send{To: c.anyName(), Body: c.uniqueText()},
				chat.Send{To: c.groupDMName(admin, c.names[2]), Body: c.uniqueText()},
				chat.LeaveRooms{InvitedBy: c.anyName()},
				chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: own.ID}, User: c.anyName()}))
		c.reopenFeed(name)
		c.commitRound()
	}
	c.queryAs(admin, replica.ListPeople{Only: name})
}

// groupDMScenario has three users start the same group DM concurrently, possibly with a block in place or at a limit.
// Then an account is deleted, or its rooms are cleaned up.
func (c *fuzzer) groupDMScenario() {
	people := c.names[c.randIntn(len(c.names)-2):][:3]
	first := c.account(people[0])
	limit := pick(c, "max-rooms", "max-added", "max-added-person", "max-joined", "cluster-memberships")
	if first == nil {
		return
	}
	c.openAllFeeds()
	if c.oneIn(2) {
		c.changeSettings(limit, fmt.Sprint(max(1, c.model.LimitUsage(limit, first, first, nil)+c.randIntn(4))))
	} else {
		c.sendAs(pick(c, people...), chat.Block{Name: pick(c, people...)})
	}
	for range 2 {
		c.queryAs(people[1], replica.History{With: c.groupDMName(people...)},
			replica.ListMembers{Room: chat.Where{Name: c.groupDMName(people...)}})
		for _, name := range people {
			c.sendAs(name, chat.Send{To: c.groupDMName(people...), Body: c.uniqueText()},
				chat.Unblock{Name: pick(c, people...)})
		}
		c.changeSettings(limit, "1000")
	}
	v, _ := c.model.Find(first, chat.Where{Name: c.groupDMName(people...)}, chatmodel.Now)
	if v == nil {
		return
	}
	for _, name := range []string{c.administrator(), people[2]} {
		c.changeRoom(name, v)
		c.sendAs(name, c.randomRoomConfiguration(name, v), c.activityCommand(name, v, v.Last()))
	}
	c.commitRound()
	if c.oneIn(3) && v.Creator != nil { // an imported group DM has no creator
		c.sendAs(c.administrator(), chat.CleanRooms{Name: v.Creator.Name})
	} else {
		c.sendAs(people[2], chat.DeleteAccount{})
	}
	c.commitRound()
	c.signInAll()
	c.sendTexts(people[1], c.groupDMName(people...), 1)
	c.queryAs(people[1], replica.ListConversations{Groups: true}, replica.ListRooms{})
	c.readEveryWay(pick(c, people...), chat.Where{ID: v.ID})
}

// renamedRoomScenario renames a room while it is being read, and has another user try to use its names. The room is then
// archived, and possibly reopened.
func (c *fuzzer) renamedRoomScenario() {
	owner, other := c.twoUsers()
	v := c.newRoom(owner, c.oneIn(2), other)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(owner, v.Name, 1)
	c.sendAs(owner, c.randomEdit(in, last))
	c.commitRound()
	for _, renames := range []int{1, pick(c, 1, 2, 20)} {
		c.queryAs(other, replica.History{With: c.conversationAddress(other, v), Before: last + 1})
		for range renames {
			c.sendAs(owner, chat.ConfigureRoom{Op: chat.RenameRoom, Room: in, Name: fmt.Sprint("#n", c.nextSerial())})
		}
		c.sendAs(owner, c.randomRoomConfiguration(owner, v), c.randomEdit(in, last))
		c.commitRound()
		c.sendAs(other, chat.Send{To: c.conversationAddress(other, v), Body: c.uniqueText()},
			chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: c.conversationAddress(other, v)}})
		c.queryAs(other, replica.ListMembers{Room: c.referTo(other, v)}, c.randomSearch(c.conversationAddress(other, v)))
	}
	c.commitRound()
	if c.oneIn(3) {
		c.restartAndRead()
	}
	name := c.conversationAddress(other, v)
	limit := pick(c, "max-rooms", "cluster-rooms")
	c.sendAs(owner, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	c.commitRound()
	if a := c.account(owner); a != nil && c.oneIn(3) {
		c.changeSettings(limit, fmt.Sprint(max(1, c.model.LimitUsage(limit, a, a, v)+c.randIntn(2))))
	} else if c.oneIn(2) {
		c.sendAs(other, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: name}})
	}
	c.sendAs(owner, chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: in}, chat.Send{To: name, Body: c.uniqueText()})
	c.commitRound()
	c.changeSettings(limit, "1000")
	c.readEveryWay(other, in)
}
