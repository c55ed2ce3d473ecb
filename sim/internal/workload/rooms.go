package workload

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// roomsFeature defines the room operations. Users mostly act on their real memberships and messages, which they look up
// in the ledger, but occasionally attempt something forbidden.

func roomsFeature() world.Feature {
	return world.Feature{
		Name:       "rooms",
		Mix:        addRooms,
		FinalReads: finalRoomReads,
		Ops: []world.Operation{
			{Kind: plan.DoRoomSend, Do: sendToRoom},
			{Kind: plan.DoRoom, Do: changeRoom},
			{Kind: plan.DoRoomRead, Do: readRoom},
			{Kind: plan.DoEdit, Do: editMessage},
			{Kind: plan.DoMarkRead, Do: markRead},
		},
	}
}

func roomOpKinds() []plan.OpKind {
	return []plan.OpKind{plan.DoRoomSend, plan.DoRoom, plan.DoRoomRead, plan.DoEdit, plan.DoMarkRead}
}

// addRooms replaces half of the operations in two fifths of the plans.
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
}

// allConversations returns a copy of the list of all conversations.
func allConversations(c *client.Client) []*chatmodel.Conversation {
	return slices.Clone(chatModel(c).Conversations())
}

// clientAccount returns the account of the client's device, or nil.
func clientAccount(c *client.Client) *chatmodel.Account {
	return c.Cluster.Checks.Ledger.Model.Account(c.UID())
}

func clientMembership(c *client.Client, v *chatmodel.Conversation) *chatmodel.Membership {
	return v.Member(clientAccount(c), chatmodel.Now)
}

func drawRoomName(r *plan.Roll) string {
	return []string{"#a", "#A", "#b", "#c", "#d", chat.General}[r.UpTo(6)]
}

// someConversation usually returns one of the user's active rooms, or a direct conversation if direct is set. If there
// is none, it returns a placeholder with a random room name.
func someConversation(c *client.Client, r *plan.Roll, direct bool) *chatmodel.Conversation {
	if !direct && c.Pool.Focused(chatfuzz.OneRoom, r) {
		if v := focusedRoom(c); v != nil && (clientMembership(c, v) != nil || r.UpTo(4) == 0) {
			return v
		}
	}
	anyRoom := r.UpTo(6) == 0
	list := slices.DeleteFunc(slices.Clone(allConversations(c)), func(v *chatmodel.Conversation) bool {
		isArchived := !v.IsDirect() && !v.Active(chatmodel.Now)
		return v.IsDirect() != direct || (!anyRoom && (isArchived || clientMembership(c, v) == nil))
	})
	if len(list) == 0 {
		return &chatmodel.Conversation{Name: drawRoomName(r)}
	}
	return list[max(r.UpTo(len(list)), r.UpTo(len(list)))]
}

// referTo refers to a conversation by either its ID or its name.
func referTo(c *client.Client, r *plan.Roll, v *chatmodel.Conversation) chat.Where {
	switch {
	case v.ID != 0 && r.UpTo(3) == 0:
		return chat.Where{ID: v.ID}
	case !v.IsDirect():
		return chat.Where{Name: v.Name}
	}
	return chat.Where{Name: v.Partner(clientAccount(c)).Name}
}

func sendToRoom(c *client.Client, r *plan.Roll, op plan.Op) {
	if op.Kind == plan.DoRoomSend && stepHiddenEditScenario(c, r, op) {
		return
	}
	v := someConversation(c, r, false)
	for i := range 1 + r.UpTo(min(6, c.Cluster.Plan.Knobs.Window)) {
		cmd := chat.Send{To: v.Name, Body: fmt.Sprintf("m%d.%d.%d", c.Number, op.ID, i)}
		switch r.UpTo(6) {
		case 0, 1:
			cmd.Body += " @" + client.AccountName(op.To)
		case 2:
			cmd.ToUID = chat.UID(v.ID)
			cmd.ReplyTo = v.Last()
		}
		c.Send(cmd)
	}
}

func changeRoom(c *client.Client, r *plan.Roll, op plan.Op) {
	ops := []chat.RoomOp{chat.CreateRoom, chat.CreateRoom, chat.JoinRoom, chat.JoinRoom, chat.LeaveRoom,
		chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.InviteMember,
		chat.RemoveMember, chat.RemoveMember,
		chat.SetMemberRole, chat.SetTopic, chat.ArchiveRoom}
	v := someConversation(c, r, false)
	cmd := chat.ChangeRoom{Op: ops[r.UpTo(len(ops))], Room: referTo(c, r, v)}
	switch guided := r.UpTo(3) > 0; { // choose useful operations, so that even a short run sees members join and leave
	case guided && v.Name == chat.General:
		cmd.Op = chat.CreateRoom
	case guided && len(v.Members) == 1:
		cmd.Op = chat.InviteMember
		op.To = r.UpTo(c.Cluster.Plan.Clients)
	case guided && clientMembership(c, v) != nil && clientMembership(c, v).Owner():
		cmd.Op = chat.RemoveMember
	}
	switch cmd.Op {
	case chat.CreateRoom:
		cmd.Room = chat.Where{Name: drawRoomName(r)}
		cmd.Private = r.UpTo(3) > 0
	case chat.JoinRoom:
		cmd.Room = chat.Where{Name: drawRoomName(r)}
		if c.Pool.Focused(chatfuzz.OneRoom, r) && focusedRoom(c) != nil {
			cmd.Room.Name = focusedRoom(c).Name
		}
	case chat.SetTopic:
		cmd.Topic = fmt.Sprint("t", op.ID)
	case chat.InviteMember, chat.RemoveMember, chat.SetMemberRole:
		cmd.User = client.AccountName(op.To)
		cmd.Owner = cmd.Op == chat.SetMemberRole && r.UpTo(3) > 0
		if cmd.Op != chat.InviteMember && len(v.Members) > 0 {
			cmd.User = v.Members[len(v.Members)-r.LogUpTo(len(v.Members))].Account.Name
		}
	}
	c.Send(cmd)
	if cmd.User != "" && c.Cluster.Plan.Knobs.Window > 1 { // send a message immediately after the change
		c.Send(chat.Send{To: v.Name, Body: fmt.Sprintf("m%d.%d.0", c.Number, op.ID)})
	}
}

// editMessage edits or deletes a message up to three times. It usually picks the user's last message before a random
// sequence number.
func editMessage(c *client.Client, r *plan.Roll, op plan.Op) {
	if stepHiddenEditScenario(c, r, op) {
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
	if c.Pool.Focused(chatfuzz.OneMessage, r) && v.Last() > 0 && v.Messages[focusedMessage(v)-1].Author == c.UID() {
		seq = focusedMessage(v)
	}
	if seq == 1 && !v.IsDirect() && r.UpTo(4) > 0 { // nothing to edit yet
		sendToRoom(c, r, op)
		return
	}
	for i := range 1 + r.UpTo(min(3, c.Cluster.Plan.Knobs.Window)) {
		body := fmt.Sprintf("e%d.%d.%d", c.Number, op.ID, i) +
			[]string{"", "", " @" + client.AccountName(op.To)}[r.UpTo(3)]
		var cmd chat.Command = chat.Edit{In: referTo(c, r, v), Seq: seq, Body: body}
		if r.UpTo(3) == 0 {
			cmd = chat.Unsend{In: referTo(c, r, v), Seq: seq}
		}
		c.Send(cmd)
	}
}

func markRead(c *client.Client, r *plan.Roll, _ plan.Op) {
	if markUnreadBeforeOwnMessages(c, r) {
		return
	}
	v := someConversation(c, r, r.UpTo(3) == 0)
	cmd := chat.MarkRead{In: referTo(c, r, v), Seq: r.Next() % (v.Last() + 2), Back: r.UpTo(3) == 0}
	if r.UpTo(4) == 0 {
		cmd.Seq = ^uint64(0)
	}
	c.Send(cmd)
}

func readRoom(c *client.Client, r *plan.Roll, _ plan.Op) {
	v := someConversation(c, r, r.UpTo(4) == 0)
	in := referTo(c, r, v)
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: 1 + r.UpTo(c.Cluster.Plan.Knobs.Page)}
	switch kind := r.UpTo(8); {
	case slices.Contains(allConversations(c), chatModel(c).Conversation(c.Missed.Conversation)):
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

// finalRoomReads returns the queries that read back every room that the user has been in, and all unread counts.
func finalRoomReads(c *client.Client) (list []replica.Query) {
	if !c.Cluster.Plan.HasRooms() {
		return nil
	}
	for _, v := range allConversations(c) {
		if !v.IsDirect() && v.WasMember(clientAccount(c)) {
			list = append(list, replica.History{Conversation: v.ID, Limit: 500},
				replica.ListConversations{Only: chat.Where{ID: v.ID}})
		}
	}
	if len(list) > 0 {
		list = append(list, replica.ListConversations{})
	}
	return list
}

// stepHiddenEditScenario advances a scenario that would rarely occur by chance: a message is edited after a reader has
// blocked its author or left the room, and that reader then rereads its feed. It returns false if the caller should
// still perform op.
func stepHiddenEditScenario(c *client.Client, r *plan.Roll, op plan.Op) bool {
	me := clientAccount(c)
	if me == nil || r.UpTo(2) == 0 {
		return false
	}
	for _, v := range slices.Backward(allConversations(c)) {
		if (!v.IsDirect() && !v.Private) || !v.WasMember(me) {
			continue
		}
		for _, message := range v.Messages[max(0, len(v.Messages)-8):] {
			author := c.Cluster.Checks.Ledger.Model.Account(message.Author)
			switch {
			case message.Notice || author == nil:
			case author == me && len(message.Edits) == 0 && anyReaderLostAccess(c, v, message):
				c.Send(chat.Edit{In: chat.Where{ID: v.ID}, Seq: message.Seq,
					Body: fmt.Sprintf("e%d.%d.0", c.Number, op.ID)})
				return true
			case len(message.Edits) > 0 && hasLostAccess(me, author, v, message) && c.Placed:
				c.EndSecondFeed()
				c.BeginSecondFeed(r.UpTo(len(c.Cluster.Servers)), max(me.Length(message.Index), 1)-1)
				return false
			case author != me && v.IsDirect() && op.Kind == plan.DoEdit && r.UpTo(32) == 0:
				c.Send(chat.Block{Name: author.Name})
				return true
			}
		}
	}
	return false
}

// hasLostAccess reports whether a reader received a message but may no longer see its edits.
func hasLostAccess(reader, author *chatmodel.Account, v *chatmodel.Conversation, message *chatmodel.Message) bool {
	if v.Member(reader, message.Index) == nil || !reader.Exists() {
		return false
	}
	return message.Seq < v.FirstReadableSeq(reader, chatmodel.Now) ||
		(v.IsDirect() && reader.Blocks(author, chatmodel.Now))
}

func anyReaderLostAccess(c *client.Client, v *chatmodel.Conversation, message *chatmodel.Message) bool {
	return slices.ContainsFunc(c.Cluster.Checks.Ledger.Model.Accounts(), func(a *chatmodel.Account) bool {
		return hasLostAccess(a, clientAccount(c), v, message)
	})
}

// markUnreadBeforeOwnMessages marks a conversation as unread from before the user's own messages whose sequence numbers
// the server no longer tracks. It reports whether there is such a conversation.
func markUnreadBeforeOwnMessages(c *client.Client, r *plan.Roll) bool {
	for _, v := range allConversations(c) {
		m := clientMembership(c, v)
		if m == nil || m.HasUntrackedOwnMessages() {
			continue
		}
		first := uint64(1 + slices.IndexFunc(v.Messages, func(message *chatmodel.Message) bool {
			return message.Author == c.UID()
		}))
		if first >= v.FirstReadableSeq(m.Account, chatmodel.Now) && !m.TracksOwnMessage(first) {
			c.Send(chat.MarkRead{In: chat.Where{ID: v.ID}, Seq: r.Next() % first, Back: true})
			return true
		}
	}
	return false
}
