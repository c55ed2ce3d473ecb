package workload

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// What people do in the worlds that have rooms. Mostly they know which rooms they are in and what they have said: they take it
// from the ledger. Now and then they try what they may not do.

func roomsFeature() world.Feature {
	return world.Feature{
		Name:       "rooms",
		Mix:        addRooms,
		FinalReads: everyRoom,
		Ops: []world.Operation{
			{Kind: plan.DoRoomSend, Do: sendToRoom},
			{Kind: plan.DoRoom, Do: changeRoom},
			{Kind: plan.DoRoomRead, Do: readRoom},
			{Kind: plan.DoEdit, Do: edit},
			{Kind: plan.DoMarkRead, Do: markRead},
		},
	}
}

func roomOpKinds() []plan.OpKind {
	return []plan.OpKind{plan.DoRoomSend, plan.DoRoom, plan.DoRoomRead, plan.DoEdit, plan.DoMarkRead}
}

// addRooms replaces half of the ops, in two fifths of the plans.
func addRooms(p *plan.Plan, r *plan.Roll) {
	if !r.Ppm(400_000) {
		return
	}
	kinds := append(roomOpKinds(), plan.DoRoomSend, plan.DoRoom, plan.DoRoom, plan.DoRoomRead)
	for i := range p.Ops {
		if r.Ppm(500_000) {
			p.Ops[i].Kind = kinds[r.UpTo(len(kinds))]
		}
	}
	addLimits(p, r)
}

func drawRoomName(r *plan.Roll) string {
	return []string{"#a", "#A", "#b", "#c", "#d", chat.General}[r.UpTo(6)]
}

// someConversation is mostly one of the person's live rooms, or direct conversations if these are wanted. Before the cluster has
// any, it is made up.
func someConversation(c *world.Client, r *plan.Roll, direct bool) *check.Conversation {
	anyRoom := r.UpTo(6) == 0
	list := slices.DeleteFunc(slices.Clone(c.World.Checks.Rooms.Conversations), func(v *check.Conversation) bool {
		return v.IsDirect() != direct || !anyRoom && (v.Archived || v.Member(c.UID()) == nil)
	})
	if len(list) == 0 {
		return &check.Conversation{Name: drawRoomName(r)}
	}
	return list[max(r.UpTo(len(list)), r.UpTo(len(list)))]
}

// where names a conversation by its id or by a name.
func where(c *world.Client, r *plan.Roll, v *check.Conversation) chat.Where {
	switch {
	case v.ID != 0 && r.UpTo(3) == 0:
		return chat.Where{ID: v.ID}
	case !v.IsDirect():
		return chat.Where{Name: v.Name}
	case v.Members[0].UID == c.UID():
		return chat.Where{Name: v.Members[len(v.Members)-1].Name}
	}
	return chat.Where{Name: v.Members[0].Name}
}

func sendToRoom(c *world.Client, r *plan.Roll, op plan.Op) {
	if op.Kind == plan.DoRoomSend && aroundBlock(c, r, op) {
		return
	}
	v := someConversation(c, r, false)
	for i := range 1 + r.UpTo(min(6, c.World.Plan.Knobs.Window)) {
		cmd := chat.Send{To: v.Name, Body: fmt.Sprintf("m%d.%d.%d", c.Number, op.ID, i)}
		switch r.UpTo(6) {
		case 0, 1:
			cmd.Body += " @" + world.AccountName(op.To)
		case 2:
			cmd.ToUID, cmd.ReplyTo = chat.UID(v.ID), v.Last()
		}
		c.Send(cmd)
	}
}

func changeRoom(c *world.Client, r *plan.Roll, op plan.Op) {
	ops := []chat.RoomOp{chat.CreateRoom, chat.CreateRoom, chat.JoinRoom, chat.JoinRoom, chat.LeaveRoom,
		chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.RemoveMember, chat.RemoveMember,
		chat.SetMemberRole, chat.SetTopic, chat.ArchiveRoom}
	v := someConversation(c, r, false)
	cmd := chat.ChangeRoom{Op: ops[r.UpTo(len(ops))], Room: where(c, r, v)}
	switch guided := r.UpTo(3) > 0; { // even a short world is to see members come and go
	case guided && v.Name == chat.General:
		cmd.Op = chat.CreateRoom
	case guided && len(v.Present()) == 1:
		cmd.Op, op.To = chat.InviteMember, r.UpTo(c.World.Plan.Clients)
	case guided && v.Member(c.UID()) != nil && v.Member(c.UID()).Owner:
		cmd.Op = chat.RemoveMember
	}
	switch cmd.Op {
	case chat.CreateRoom:
		cmd.Room, cmd.Private = chat.Where{Name: drawRoomName(r)}, r.UpTo(3) > 0
	case chat.JoinRoom:
		cmd.Room = chat.Where{Name: drawRoomName(r)}
	case chat.SetTopic:
		cmd.Topic = fmt.Sprint("t", op.ID)
	case chat.InviteMember, chat.RemoveMember, chat.SetMemberRole:
		cmd.User, cmd.Owner = world.AccountName(op.To), cmd.Op == chat.SetMemberRole && r.UpTo(3) > 0
		if cmd.Op != chat.InviteMember && len(v.Members) > 0 {
			cmd.User = v.Members[len(v.Members)-r.LogUpTo(len(v.Members))].Name
		}
	}
	c.Send(cmd)
	if cmd.User != "" && c.World.Plan.Knobs.Window > 1 { // right behind the change
		c.Send(chat.Send{To: v.Name, Body: fmt.Sprintf("m%d.%d.0", c.Number, op.ID)})
	}
}

// edit changes one message once or twice: mostly the person's last one before some number.
func edit(c *world.Client, r *plan.Roll, op plan.Op) {
	if aroundBlock(c, r, op) {
		return
	}
	v := someConversation(c, r, r.UpTo(3) == 0)
	seq := v.Last() + 2 - uint64(r.LogUpTo(int(v.Last())+1))
	if r.UpTo(4) == 0 {
		seq = 1 + r.Next()%seq
	}
	for own := r.UpTo(6) > 0; own && seq > 1 && (seq > v.Last() || v.Messages[seq-1].Author != c.UID()); {
		seq--
	}
	if seq == 1 && !v.IsDirect() && r.UpTo(4) > 0 { // nothing to edit yet
		sendToRoom(c, r, op)
		return
	}
	for i := range 1 + r.UpTo(min(3, c.World.Plan.Knobs.Window)) {
		body := fmt.Sprintf("e%d.%d.%d", c.Number, op.ID, i) + []string{"", "", " @" + world.AccountName(op.To)}[r.UpTo(3)]
		var cmd chat.Command = chat.Edit{In: where(c, r, v), Seq: seq, Body: body}
		if r.UpTo(3) == 0 {
			cmd = chat.Unsend{In: where(c, r, v), Seq: seq}
		}
		c.Send(cmd)
	}
}

func markRead(c *world.Client, r *plan.Roll, _ plan.Op) {
	if markBeforeOwn(c, r) {
		return
	}
	v := someConversation(c, r, r.UpTo(3) == 0)
	cmd := chat.MarkRead{In: where(c, r, v), Seq: r.Next() % (v.Last() + 2), Back: r.UpTo(3) == 0}
	if r.UpTo(4) == 0 {
		cmd.Seq = ^uint64(0)
	}
	c.Send(cmd)
}

func readRoom(c *world.Client, r *plan.Roll, _ plan.Op) {
	v := someConversation(c, r, r.UpTo(4) == 0)
	in := where(c, r, v)
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: 1 + r.UpTo(c.World.Plan.Knobs.Page)}
	switch kind := r.UpTo(8); {
	case c.Missed.Conversation != 0:
		c.Read(replica.History{Conversation: c.Missed.Conversation, After: c.Missed.From - 1, Limit: page.Limit})
		c.Missed = chat.Event{}
	case kind < 3:
		page.After = uint64(r.UpTo(2)) * (r.Next() % (v.Last() + 1))
		c.Read(page)
	case kind == 3:
		page.Before = r.Next() % (v.Last() + 2)
		page.Latest = page.Before == 0
		c.Read(page)
	case kind < 6:
		c.Read(replica.ListConversations{Only: in})
	case kind == 6 && !v.IsDirect():
		c.Read(replica.ListMembers{Room: in})
	default:
		c.Read([]replica.Query{replica.ListConversations{}, replica.ListRooms{}}[r.UpTo(2)])
	}
}

// everyRoom lists the reads that show all rooms that the person has been in, and all unread counts.
func everyRoom(c *world.Client) (list []replica.Query) {
	for _, v := range c.World.Checks.Rooms.Conversations {
		if !v.IsDirect() && slices.ContainsFunc(v.Members, func(m *check.Member) bool { return m.UID == c.UID() }) {
			list = append(list, replica.History{Conversation: v.ID, Limit: 500}, replica.ListConversations{Only: chat.Where{ID: v.ID}})
		}
	}
	if len(list) > 0 {
		list = append(list, replica.ListConversations{})
	}
	return list
}

// aroundBlock takes the next step of a story that chance would rarely tell: somebody blocks a partner, the partner edits, and the
// first one reads the feed again. It says false if there is none to take.
func aroundBlock(c *world.Client, r *plan.Roll, op plan.Op) bool {
	k, me := c.World.Checks, c.UID()
	for _, v := range k.Rooms.Conversations {
		if !v.IsDirect() || v.Member(me) == nil || len(v.Present()) != 2 {
			continue
		}
		mine, other := v.Member(me), v.Members[slices.IndexFunc(v.Members, func(m *check.Member) bool { return m.UID != me })]
		said := func(uid chat.UID) int {
			return slices.IndexFunc(v.Messages, func(m check.Message) bool { return m.Author == uid })
		}
		editedBehind := func(author, reader chat.UID) bool {
			return said(author) >= 0 && slices.ContainsFunc(k.Rooms.Edits[uint64(v.Messages[said(author)].At)],
				func(r chat.Revision) bool { return r.Body == "" || k.HiddenByBlock(r.Index, reader) })
		}
		switch {
		case other.Blocks[me] && said(me) >= 0 && !editedBehind(me, other.UID):
			c.Send(chat.Edit{In: chat.Where{ID: v.ID}, Seq: uint64(said(me)) + 1, Body: fmt.Sprintf("e%d.%d.0", c.Number, op.ID)})
			return true
		case mine.Blocks[other.UID] && editedBehind(other.UID, me) && c.Placed:
			c.EndSecondFeed()
			c.BeginSecondFeed(r.UpTo(len(c.World.Servers)), 0)
			return false
		case op.Kind == plan.DoEdit && len(mine.Blocks) == 0 && said(other.UID) >= 0 && r.UpTo(6) == 0:
			c.Send(chat.Block{Name: other.Name})
			return true
		}
	}
	return false
}

// markBeforeOwn has somebody mark a conversation as unread before own messages that are not kept, if there is one.
func markBeforeOwn(c *world.Client, r *plan.Roll) bool {
	for _, v := range c.World.Checks.Rooms.Conversations {
		m := v.Member(c.UID())
		if m == nil || m.Older > 0 {
			continue
		}
		first := slices.IndexFunc(v.Messages, func(said check.Message) bool { return said.Author == m.UID })
		if first >= int(m.Hidden) && !slices.Contains(m.Own, uint64(first)+1) {
			c.Send(chat.MarkRead{In: chat.Where{ID: v.ID}, Seq: uint64(r.UpTo(first + 1)), Back: true})
			return true
		}
	}
	return false
}
