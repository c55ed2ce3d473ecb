package chatfuzz

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// runConversationStory runs one scripted scenario about threads, reactions, mentions, guests, group DMs or room renames
// (docs/internals/rules/conversations.md).
func (c *fuzzer) runConversationStory() {
	c.runOneOf(&c.unrunConversation, c.conversationStories()...)
}

func (c *fuzzer) conversationStories() []func() {
	return []func(){c.busyMessageStory, c.threadFollowersStory, c.lateJoinerStory,
		c.interleavedReplies, c.mentionsStory, c.largeRoomStory,
		c.guestStory, c.groupDMStory, c.renamedRoomStory}
}

// readThread has a user read a message, its thread and the lists that may contain it.
func (c *fuzzer) readThread(name string, v *chatmodel.Conversation, root uint64) {
	c.ask(name, replica.History{Conversation: v.ID, Root: root, Limit: pick(c, 0, 2)},
		replica.ListMessages{Kind: replica.Pins, In: chat.Where{ID: v.ID}},
		c.listQuery(replica.FollowedThreads, chat.Where{}, v), c.threadQuery(name, v, root), c.search(""))
}

// attachAll opens a feed for each user who has no working feed, and reopens some of the others.
func (c *fuzzer) attachAll() {
	for _, name := range c.names {
		if f := c.feeds[name]; f == nil || !f.device.MayRead(chatmodel.Now) || c.oneIn(3) {
			c.reopenFeed(name)
		}
	}
}

// busyMessageStory has all users change and read one message concurrently, while servers restart.
func (c *fuzzer) busyMessageStory() {
	v := c.newRoom(c.names[0], c.oneIn(2), c.names[1:]...)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	root := c.sendTexts(c.names[0], v.Name, 2)
	c.set("max-reactions", pick(c, "1", "2", "50"))
	for round := range 4 {
		c.attachAll()
		for _, name := range c.names {
			c.do(name, chat.React{In: in, Seq: root, Emoji: c.emoji(), Remove: c.oneIn(4)}, c.activityCommand(name, v, root))
			c.ask(name, c.threadQuery(name, v, root))
		}
		if round != 1 {
			c.do(c.names[0], pick[chat.Command](c, c.edit(in, root), c.edit(in, root-1),
				chat.Unsend{In: in, Seq: root}, chat.Void{}))
		}
		c.commit()
		if round == 1 {
			c.cluster.Restart(c.upTo(12))
		}
	}
	c.readThread(c.somebody(), v, root)
}

// threadFollowersStory has users unfollow a thread before its first reply, be mentioned, block, leave and mark it read.
// Some threads have more replies than a thread's summary retains.
func (c *fuzzer) threadFollowersStory() {
	author, other := c.twoUsers()
	v := c.newRoom(author, c.oneIn(2), c.names...)
	if v == nil {
		return
	}
	c.do(author, chat.Send{To: v.Name, Body: c.text() + " @" + other})
	c.commit()
	in := chat.Where{ID: v.ID}
	root := v.Last()
	c.do(pick(c, author, other), chat.Follow{In: in, Seq: root, Stop: !c.oneIn(4)})
	c.do(c.somebody(), pick[chat.Command](c, chat.Block{Name: author}, chat.Void{}))
	c.do(author, pick[chat.Command](c, c.edit(in, root), chat.Unsend{In: in, Seq: root}, chat.Void{}))
	c.attachAll()
	c.commit()
	for _, replies := range []int{1, 2, pick(c, 2, 2, 34)} {
		for range replies {
			c.do(c.somebody(), c.reply(v.Name, root))
		}
		name := c.somebody()
		c.do(name, pick[chat.Command](c, c.markThread(in, root, c.anySeq(name, v)),
			chat.Follow{In: in, Seq: root, Stop: c.oneIn(2)},
			chat.ChangeRoom{Op: chat.LeaveRoom, Room: in},
			chat.MarkRead{In: in, Seq: c.anySeq(name, v), Back: c.oneIn(2)}))
		c.ask(c.somebody(), c.listQuery(replica.FollowedThreads, in, v), replica.ListConversations{Only: in})
		c.commit()
		c.do(name, chat.ChangeRoom{Op: chat.JoinRoom, Room: in}, c.reply(v.Name, v.Last()), chat.Unblock{Name: author})
	}
	c.readThread(author, v, root)
	c.readThread(other, v, root)
}

// lateJoinerStory has a user join a private room after a thread was pinned, and try to access the thread while the history is
// hidden, shared and hidden again.
func (c *fuzzer) lateJoinerStory() {
	owner, late := c.twoUsers()
	v := c.newRoom(owner, true)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	root := c.sendTexts(owner, v.Name, 2)
	c.do(owner, c.reply(v.Name, root), chat.Pin{In: in, Seq: root},
		chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: late})
	c.attachAll()
	for _, op := range []chat.ConfigureOp{chat.ShareHistory, chat.HideHistory, chat.HideHistory} {
		c.do(owner, chat.Send{To: v.Name, Body: c.text() + " @" + late, ReplyTo: root, Placement: chat.InThread},
			c.edit(in, root))
		c.commit()
		c.do(late, c.activityCommand(late, v, root),
			pick[chat.Command](c, chat.Follow{In: in, Seq: root}, chat.MarkRead{In: in, Back: true}))
		c.readThread(late, v, root)
		c.commit()
		c.readThread(late, v, root)
		c.do(owner, chat.ConfigureRoom{Op: op, Room: in}, chat.React{In: in, Seq: root, Emoji: c.emoji()})
	}
	c.readAll(late, in)
}

// interleavedReplies mixes runs of thread replies with other messages, and pages through them in both directions.
func (c *fuzzer) interleavedReplies() {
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
			for range c.upTo(4) {
				c.do(writer, c.reply(to, root-uint64(c.upTo(2))))
			}
			c.do(writer, pick[chat.Command](c, chat.Send{To: to, Body: c.text()},
				chat.Pin{In: chat.Where{Name: to}, Seq: c.anySeq(writer, v)}))
		}
		c.ask(reader, c.threadQuery(reader, v, root), c.threadQuery(reader, v, root))
		c.commit()
	}
	for range 6 {
		c.ask(pick(c, reader, writer), c.threadQuery(writer, v, root))
	}
	c.ask(reader, replica.History{With: c.conversationAddress(reader, v), WithoutReplies: true, Latest: c.oneIn(2)},
		replica.ListConversations{})
}

// mentionsStory sends texts that mention many users, some of them offline. Edits then add and remove mentions.
func (c *fuzzer) mentionsStory() {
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
	c.do(c.names[2], chat.Logout{})
	c.commit()
	reaching := func() string {
		return c.text() + pick(c, "", " @here", " @Here.", " @channel", " @everyone", " @here @channel", " `@channel`")
	}
	c.do(writer, chat.Send{To: v.Name, Body: reaching()}, chat.Send{To: v.Name, Body: c.text() + " @here"},
		chat.Send{To: v.Name, Body: c.text(), ReplyTo: quoted})
	c.commit()
	c.signInAll()
	if c.oneIn(2) {
		c.do(reader, chat.Block{Name: writer})
	}
	for range 4 {
		seq := v.Last() - uint64(c.upTo(3))
		c.do(writer, pick[chat.Command](c, chat.Edit{In: in, Seq: seq, Body: reaching()}, c.edit(in, seq),
			chat.Unsend{In: in, Seq: seq}))
		c.ask(c.somebody(), c.listQuery(replica.Mentions, in, v), replica.ListConversations{Only: in})
		c.commit()
	}
	c.do(reader, chat.Unblock{Name: writer})
}

// largeRoomStory mentions so many members that one shared database row lists the message for all of them. The room is
// just large enough for that, and members join and leave.
func (c *fuzzer) largeRoomStory() {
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
	c.set("max-members", "1000", "cluster-memberships", "1000000")
	in := chat.Where{Name: fmt.Sprint("#r", c.next())}
	c.commitAsOperator(chat.BeginImport{Source: in.Name, Name: in.Name})
	v := c.model.Imported(in.Name)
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
	text := func() string { return c.text() + pick(c, " @channel", " @channel", " @here", " @"+reader, "") }
	c.do(writer, chat.Send{To: in.Name, Body: text()}, chat.Send{To: in.Name, Body: c.text() + " @channel"})
	c.commit()
	c.do(writer, chat.Edit{In: in, Seq: v.Last(), Body: text()})
	for range 8 {
		c.commit()
		seq := v.Last() - min(v.Last(), uint64(c.upTo(3)))
		c.do(pick(c, writer, writer, reader), pick[chat.Command](c,
			chat.Send{To: in.Name, Body: text(), ReplyTo: pick(c, 0, seq)}, chat.Edit{In: in, Seq: seq, Body: text()}))
		if c.oneIn(3) {
			c.do(pick(c, reader, c.somebody()), chat.ChangeRoom{Op: pick(c, chat.LeaveRoom, chat.JoinRoom), Room: in})
		}
		c.ask(pick(c, writer, reader, c.somebody()), c.listQuery(replica.Mentions, in, v))
	}
}

// guestStory makes a user a guest, by invite or role change. The guest then tries all kinds of queries, inside and outside a
// room.
func (c *fuzzer) guestStory() {
	admin := c.administrator()
	name := c.names[1]
	if c.oneIn(2) {
		invite := c.newInvite()
		invite.Admin = c.oneIn(8)
		invite.Guest = true
		name = fmt.Sprint("guest", c.next())
		c.do(admin, invite)
		c.commit()
		c.ask(admin, replica.ListInvites{})
		c.signup(name, invite.Hash)
	} else {
		c.do(admin, chat.SetRole{Name: name, Guest: true})
		c.do(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{Name: chat.General}})
	}
	open := c.newRoom(admin, false)
	own := c.newRoom(admin, c.oneIn(2), c.names[2])
	if open == nil || own == nil {
		return
	}
	for _, op := range []chat.RoomOp{chat.InviteMember, chat.SetMemberRole, chat.RemoveMember} {
		c.do(admin, chat.ChangeRoom{Op: op, Room: chat.Where{ID: own.ID}, User: name, Owner: true},
			chat.Send{To: open.Name, Body: c.text() + " @" + name})
		c.ask(name, c.search(""))
		c.commit()
		v := pick(c, open, own)
		c.ask(name, c.query(name), c.queryOf(name, v), c.threadQuery(name, v, 1), replica.ListPeople{},
			replica.History{With: c.anyName()},
			pick[replica.Query](c, replica.List{}, replica.ListRooms{}), c.withFilters(c.search(pick(c, "", v.Name))))
		c.changeRoom(name, v)
		c.do(name, pick[chat.Command](c, c.randomRoomConfiguration(name, v), c.activityCommand(name, v, 1),
			chat.Block{Name: c.anyName()},
			chat.Unblock{Name: c.anyName()}),
			pick[chat.Command](c, chat.Send{To: c.anyName(), Body: c.text()},
				chat.Send{To: c.groupName(admin, c.names[2]), Body: c.text()},
				chat.LeaveRooms{InvitedBy: c.anyName()},
				chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: own.ID}, User: c.anyName()}))
		c.reopenFeed(name)
		c.commit()
	}
	c.ask(admin, replica.ListPeople{Only: name})
}

// groupDMStory has three users start the same group DM concurrently, possibly with a block in place or at a limit. Then an
// account is deleted, or its rooms are cleaned up.
func (c *fuzzer) groupDMStory() {
	people := c.names[c.upTo(len(c.names)-2):][:3]
	first := c.account(people[0])
	limit := pick(c, "max-rooms", "max-added", "max-added-person", "max-joined", "cluster-memberships")
	if first == nil {
		return
	}
	c.attachAll()
	if c.oneIn(2) {
		c.set(limit, fmt.Sprint(max(1, c.model.Usage(limit, first, first, nil)+c.upTo(4))))
	} else {
		c.do(pick(c, people...), chat.Block{Name: pick(c, people...)})
	}
	for range 2 {
		c.ask(people[1], replica.History{With: c.groupName(people...)},
			replica.ListMembers{Room: chat.Where{Name: c.groupName(people...)}})
		for _, name := range people {
			c.do(name, chat.Send{To: c.groupName(people...), Body: c.text()}, chat.Unblock{Name: pick(c, people...)})
		}
		c.set(limit, "1000")
	}
	v, _ := c.model.Find(first, chat.Where{Name: c.groupName(people...)}, chatmodel.Now)
	if v == nil {
		return
	}
	for _, name := range []string{c.administrator(), people[2]} {
		c.changeRoom(name, v)
		c.do(name, c.randomRoomConfiguration(name, v), c.activityCommand(name, v, v.Last()))
	}
	c.commit()
	if c.oneIn(3) && v.Creator != nil { // an imported group DM has no creator
		c.do(c.administrator(), chat.CleanRooms{Name: v.Creator.Name})
	} else {
		c.do(people[2], chat.DeleteAccount{})
	}
	c.commit()
	c.signInAll()
	c.sendTexts(people[1], c.groupName(people...), 1)
	c.ask(people[1], replica.ListConversations{Groups: true}, replica.ListRooms{})
	c.readAll(pick(c, people...), chat.Where{ID: v.ID})
}

// renamedRoomStory renames a room while it is being read, and has another user try to use its names. The room is then
// archived, and possibly reopened.
func (c *fuzzer) renamedRoomStory() {
	owner, other := c.twoUsers()
	v := c.newRoom(owner, c.oneIn(2), other)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	last := c.sendTexts(owner, v.Name, 1)
	c.do(owner, c.edit(in, last))
	c.commit()
	for _, renames := range []int{1, pick(c, 1, 2, 20)} {
		c.ask(other, replica.History{With: c.conversationAddress(other, v), Before: last + 1})
		for range renames {
			c.do(owner, chat.ConfigureRoom{Op: chat.RenameRoom, Room: in, Name: fmt.Sprint("#n", c.next())})
		}
		c.do(owner, c.randomRoomConfiguration(owner, v), c.edit(in, last))
		c.commit()
		c.do(other, chat.Send{To: c.conversationAddress(other, v), Body: c.text()},
			chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: c.conversationAddress(other, v)}})
		c.ask(other, replica.ListMembers{Room: c.where(other, v)}, c.search(c.conversationAddress(other, v)))
	}
	c.commit()
	if c.oneIn(3) {
		c.restartAndRead()
	}
	name := c.conversationAddress(other, v)
	limit := pick(c, "max-rooms", "cluster-rooms")
	c.do(owner, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	c.commit()
	if a := c.account(owner); a != nil && c.oneIn(3) {
		c.set(limit, fmt.Sprint(max(1, c.model.Usage(limit, a, a, v)+c.upTo(2))))
	} else if c.oneIn(2) {
		c.do(other, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: name}})
	}
	c.do(owner, chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: in}, chat.Send{To: name, Body: c.text()})
	c.commit()
	c.set(limit, "1000")
	c.readAll(other, in)
}
