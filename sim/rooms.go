package sim

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// What people do in the worlds that have rooms. Mostly they know which rooms they are in and what they have said: they take it
// from the ledger. Now and then they try what they may not do.
const (
	DoRoomSend OpKind = "room-send" // some messages, with mentions and replies
	DoRoom     OpKind = "room"      // create, join, leave, invite, remove, give a role, set a topic or archive
	DoRoomRead OpKind = "room-read" // a page, an unread count, a list, or what a catch-up event has named
	DoEdit     OpKind = "edit"      // edit a message or take it back, in a room or a direct conversation
	DoMarkRead OpKind = "mark-read" // or unread
)

func roomOpKinds() []OpKind { return []OpKind{DoRoomSend, DoRoom, DoRoomRead, DoEdit, DoMarkRead} }

// The marks of rooms.
const (
	RoomCatchUp      Mark = "catch-up event of a room"
	RoomJoinDeferred Mark = "event of a join deferred"
	RoomLeftBehind   Mark = "room left with messages deferred"
	RoomPastHidden   Mark = "private room read by a newcomer"
	RoomAdministered Mark = "room without an owner managed by an administrator"
	MembersAnnounced Mark = "change of members announced in a private room"
	RoomOnOldDevice  Mark = "event of a room shown to a released device"
	EditShown        Mark = "edited message shown"
	EditTooLate      Mark = "edit refused after its day"
	EditOfUnsent     Mark = "edit refused: the message was taken back"
	MentionCounted   Mark = "unread mention counted"
	MarkPushedOn     Mark = "read mark moved by the 33rd own message"
)

func roomMarks() (list []markInfo) {
	for _, m := range []Mark{RoomCatchUp, RoomJoinDeferred, RoomLeftBehind, RoomPastHidden, RoomAdministered, RoomOnOldDevice,
		EditShown, EditTooLate, EditOfUnsent, MentionCounted, MarkPushedOn, BlockedEditHidden, OlderOwnCounted,
		RoomLimitReached, DailyLimitReached, RoomsCleaned, InvitationUndone, MembersAnnounced} {
		list = append(list, markInfo{m, false})
	}
	return list
}

// addRooms replaces half of the ops, in two fifths of the plans.
func (p *Plan) addRooms(r *roll) {
	if !r.ppm(400_000) {
		return
	}
	kinds := append(roomOpKinds(), DoRoomSend, DoRoom, DoRoom, DoRoomRead)
	for i := range p.Ops {
		if r.ppm(500_000) {
			p.Ops[i].Kind = kinds[r.upTo(len(kinds))]
		}
	}
	p.addLimits(r)
}

func (p *Plan) hasRooms() bool {
	kinds := append(roomOpKinds(), DoLimit)
	return slices.ContainsFunc(p.Ops, func(o Op) bool { return slices.Contains(kinds, o.Kind) })
}

// knowsRooms is false for a device of the released version. Every other device of the fourth person attaches as one.
func (c *client) knowsRooms() bool { return c.w.checks.rooms.on && (c.n != 3 || c.dev.count%2 == 0) }

func (c *client) uid() chat.UID { return c.w.checks.owners[c.dev.id] }

func drawRoomName(r *roll) string {
	return []string{"#a", "#A", "#b", "#c", "#d", chat.General}[r.upTo(6)]
}

// someConversation is mostly one of the person's live rooms, or direct conversations if these are wanted. Before the cluster has
// any, it is made up.
func (c *client) someConversation(r *roll, direct bool) *conversationRecord {
	anyRoom := r.upTo(6) == 0
	list := slices.DeleteFunc(slices.Clone(c.w.checks.rooms.conversations), func(v *conversationRecord) bool {
		return v.isDirect() != direct || !anyRoom && (v.archived || v.member(c.uid()) == nil)
	})
	if len(list) == 0 {
		return &conversationRecord{name: drawRoomName(r)}
	}
	return list[max(r.upTo(len(list)), r.upTo(len(list)))]
}

// where names a conversation by its id or by a name.
func (c *client) where(r *roll, v *conversationRecord) chat.Where {
	switch {
	case v.id != 0 && r.upTo(3) == 0:
		return chat.Where{ID: v.id}
	case !v.isDirect():
		return chat.Where{Name: v.name}
	case v.members[0].uid == c.uid():
		return chat.Where{Name: v.members[len(v.members)-1].name}
	}
	return chat.Where{Name: v.members[0].name}
}

func (c *client) sendToRoom(r *roll, op Op) {
	if op.Kind == DoRoomSend && c.aroundBlock(r, op) {
		return
	}
	v := c.someConversation(r, false)
	for i := range 1 + r.upTo(min(6, c.w.plan.Knobs.Window)) {
		cmd := chat.Send{To: v.name, Body: fmt.Sprintf("m%d.%d.%d", c.n, op.ID, i)}
		switch r.upTo(6) {
		case 0, 1:
			cmd.Body += " @" + name(op.To)
		case 2:
			cmd.ToUID, cmd.ReplyTo = chat.UID(v.id), v.last()
		}
		c.submit(cmd, false, c.answeredOp)
	}
}

func (c *client) changeRoom(r *roll, op Op) {
	ops := []chat.RoomOp{chat.CreateRoom, chat.CreateRoom, chat.JoinRoom, chat.JoinRoom, chat.LeaveRoom,
		chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.RemoveMember, chat.RemoveMember,
		chat.SetMemberRole, chat.SetTopic, chat.ArchiveRoom}
	v := c.someConversation(r, false)
	cmd := chat.ChangeRoom{Op: ops[r.upTo(len(ops))], Room: c.where(r, v)}
	switch guided := r.upTo(3) > 0; { // even a short world is to see members come and go
	case guided && v.name == chat.General:
		cmd.Op = chat.CreateRoom
	case guided && len(v.present()) == 1:
		cmd.Op, op.To = chat.InviteMember, r.upTo(c.w.plan.Clients)
	case guided && v.member(c.uid()) != nil && v.member(c.uid()).owner:
		cmd.Op = chat.RemoveMember
	}
	switch cmd.Op {
	case chat.CreateRoom:
		cmd.Room, cmd.Private = chat.Where{Name: drawRoomName(r)}, r.upTo(3) > 0
	case chat.JoinRoom:
		cmd.Room = chat.Where{Name: drawRoomName(r)}
	case chat.SetTopic:
		cmd.Topic = fmt.Sprint("t", op.ID)
	case chat.InviteMember, chat.RemoveMember, chat.SetMemberRole:
		cmd.User, cmd.Owner = name(op.To), cmd.Op == chat.SetMemberRole && r.upTo(3) > 0
		if cmd.Op != chat.InviteMember && len(v.members) > 0 {
			cmd.User = v.members[len(v.members)-r.logUpTo(len(v.members))].name
		}
	}
	c.submit(cmd, false, c.answeredOp)
	if cmd.User != "" && c.w.plan.Knobs.Window > 1 { // right behind the change
		c.submit(chat.Send{To: v.name, Body: fmt.Sprintf("m%d.%d.0", c.n, op.ID)}, false, c.answeredOp)
	}
}

// edit changes one message once or twice: mostly the person's last one before some number.
func (c *client) edit(r *roll, op Op) {
	if c.aroundBlock(r, op) {
		return
	}
	v := c.someConversation(r, r.upTo(3) == 0)
	seq := v.last() + 2 - uint64(r.logUpTo(int(v.last())+1))
	if r.upTo(4) == 0 {
		seq = 1 + r.next()%seq
	}
	for own := r.upTo(6) > 0; own && seq > 1 && (seq > v.last() || v.messages[seq-1].author != c.uid()); {
		seq--
	}
	if seq == 1 && !v.isDirect() && r.upTo(4) > 0 { // nothing to edit yet
		c.sendToRoom(r, op)
		return
	}
	for i := range 1 + r.upTo(min(3, c.w.plan.Knobs.Window)) {
		body := fmt.Sprintf("e%d.%d.%d", c.n, op.ID, i) + []string{"", "", " @" + name(op.To)}[r.upTo(3)]
		var cmd chat.Command = chat.Edit{In: c.where(r, v), Seq: seq, Body: body}
		if r.upTo(3) == 0 {
			cmd = chat.Unsend{In: c.where(r, v), Seq: seq}
		}
		c.submit(cmd, false, c.answeredOp)
	}
}

func (c *client) markRead(r *roll) {
	if c.markBeforeOwn(r) {
		return
	}
	v := c.someConversation(r, r.upTo(3) == 0)
	cmd := chat.MarkRead{In: c.where(r, v), Seq: r.next() % (v.last() + 2), Back: r.upTo(3) == 0}
	if r.upTo(4) == 0 {
		cmd.Seq = ^uint64(0)
	}
	c.submit(cmd, false, c.answeredOp)
}

func (c *client) readRoom(r *roll) {
	v := c.someConversation(r, r.upTo(4) == 0)
	in := c.where(r, v)
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: 1 + r.upTo(c.w.plan.Knobs.Page)}
	switch kind := r.upTo(8); {
	case c.missed.Conversation != 0:
		c.read(replica.History{Conversation: c.missed.Conversation, After: c.missed.From - 1, Limit: page.Limit})
		c.missed = chat.Event{}
	case kind < 3:
		page.After = uint64(r.upTo(2)) * (r.next() % (v.last() + 1))
		c.read(page)
	case kind == 3:
		page.Before = r.next() % (v.last() + 2)
		page.Latest = page.Before == 0
		c.read(page)
	case kind < 6:
		c.read(replica.ListConversations{Only: in})
	case kind == 6 && !v.isDirect():
		c.read(replica.ListMembers{Room: in})
	default:
		c.read([]replica.Query{replica.ListConversations{}, replica.ListRooms{}}[r.upTo(2)])
	}
}

// everyRoom lists the reads that show all rooms that the person has been in, and all unread counts.
func (c *client) everyRoom() (list []replica.Query) {
	for _, v := range c.w.checks.rooms.conversations {
		if !v.isDirect() && slices.ContainsFunc(v.members, func(m *memberRecord) bool { return m.uid == c.uid() }) {
			list = append(list, replica.History{Conversation: v.id, Limit: 500}, replica.ListConversations{Only: chat.Where{ID: v.id}})
		}
	}
	if len(list) > 0 {
		list = append(list, replica.ListConversations{})
	}
	return list
}

// roomCommandText says what a command about rooms, edits or read marks asks for.
func roomCommandText(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.ChangeRoom:
		text := [...]string{chat.CreateRoom: "create", chat.SetTopic: "set the topic of", chat.ArchiveRoom: "archive", chat.JoinRoom: "join",
			chat.LeaveRoom: "leave", chat.InviteMember: "invite " + c.User + " to", chat.RemoveMember: "remove " + c.User + " from",
			chat.SetMemberRole: "change the role of " + c.User + " in"}
		return text[c.Op] + " " + whereText(c.Room)
	case chat.Edit:
		return fmt.Sprintf("change message %d of %s to %q", c.Seq, whereText(c.In), c.Body)
	case chat.Unsend:
		return fmt.Sprintf("take back message %d of %s", c.Seq, whereText(c.In))
	case chat.MarkRead:
		return fmt.Sprintf("move the read mark of %s to %d", whereText(c.In), c.Seq)
	case chat.CleanRooms:
		return fmt.Sprintf("clean up the rooms of %q", c.Name)
	case chat.LeaveRooms:
		return fmt.Sprintf("leave the rooms that %q has invited to", c.InvitedBy)
	}
	return ""
}

func whereText(w chat.Where) string {
	if w.ID != 0 {
		return fmt.Sprint("conversation ", w.ID)
	}
	return fmt.Sprintf("%q", w.Name)
}
