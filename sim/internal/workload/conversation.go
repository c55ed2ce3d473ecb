package workload

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Operations on reactions, pins, threads, lists and room settings. Users concentrate on the same few messages, so that
// their changes race at the leader.

const (
	doReact      plan.OpKind = "react"       // react to or pin a message, several times concurrently
	doReply      plan.OpKind = "reply"       // reply to, follow, unfollow or mark a thread
	doThreadRead plan.OpKind = "thread-read" // read a thread, a history page without replies, or a list
	// doConfigure renames or unarchives a room, frees a name, shares or hides history, or invites a new member.
	doConfigure plan.OpKind = "configure"
)

func conversationFeature() world.Feature {
	return world.Feature{
		Name:       "conversation",
		Mix:        addConversation,
		FinalReads: finalListReads,
		Ops: []world.Operation{
			{Kind: doReact, Do: react},
			{Kind: doReply, Do: reply},
			{Kind: doThreadRead, Do: readThread},
			{Kind: doConfigure, Do: configureRoom},
		},
	}
}

// addConversation replaces half of the operations in three fifths of the plans with rooms.
func addConversation(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(600_000) {
		return
	}
	kinds := []plan.OpKind{doReact, doReact, doReply, doReply, doReply, doThreadRead, doThreadRead, doConfigure,
		doConfigure}
	for i := range p.Ops {
		if r.Ppm(500_000) && p.Ops[i].Kind != doChatFuzz {
			p.Ops[i].Kind = kinds[r.UpTo(len(kinds))]
		}
	}
}

func chatModel(c *client.Client) *chatmodel.Model { return c.Cluster.Checks.Ledger.Model }

func pick[T any](r *plan.Roll, list ...T) T { return list[r.UpTo(len(list))] }

// burstSize returns a random number of commands to send concurrently.
func burstSize(c *client.Client, r *plan.Roll) int {
	return 1 + r.UpTo(min(4, c.Cluster.Plan.Knobs.Window))
}

// pickHotMessage returns a conversation and a message sequence number on which users are likely to collide. It prefers
// the user's largest conversation or a private room.
func pickHotMessage(c *client.Client, r *plan.Roll) (*chatmodel.Conversation, uint64) {
	v := someConversation(c, r, r.UpTo(4) == 0)
	kind := r.UpTo(5)
	if c.Pool.Focused(chatfuzz.OneMessage, r) {
		return v, focusedMessage(v)
	}
	for _, other := range allConversations(c) {
		isPreferred := (kind < 2 && len(other.Members) > len(v.Members)) || (kind == 2 && other.Private)
		if isPreferred && clientMembership(c, other) != nil && other.Active(chatmodel.Now) && other.Last() > 0 {
			v = other
		}
	}
	return v, pickActiveMessage(r, v)
}

// pickActiveMessage usually returns the newest message with reactions, replies or other activity, regardless of who may
// read it.
func pickActiveMessage(r *plan.Roll, v *chatmodel.Conversation) uint64 {
	if r.UpTo(12) == 0 {
		return r.Next() % (v.Last() + 2)
	}
	fresh := r.UpTo(6) == 0
	newest := uint64(0)
	for _, msg := range slices.Backward(v.Messages) {
		if msg.Placement != chat.InConversation {
			continue
		}
		newest = max(newest, msg.Seq)
		if fresh || (msg.HasActivity() && r.UpTo(5) > 0) {
			return msg.Seq
		}
	}
	return newest
}

// conversationName returns a name that resolves to a conversation. For a room, it may be a former name.
func conversationName(c *client.Client, r *plan.Roll, v *chatmodel.Conversation) string {
	if v.IsDirect() {
		return v.Partner(clientAccount(c)).Name
	}
	return pick(r, append(v.OldNames(chatmodel.Now), v.Name)...)
}

// referToByAnyName is like referTo, but may use a room's former name.
func referToByAnyName(c *client.Client, r *plan.Roll, v *chatmodel.Conversation) chat.Where {
	if in := referTo(c, r, v); in.ID != 0 {
		return in
	}
	return chat.Where{Name: conversationName(c, r, v)}
}

// uniqueText returns a unique message body, often with a mention.
func uniqueText(c *client.Client, r *plan.Roll, op plan.Op, i int) string {
	other := " @" + client.AccountName(op.To)
	return fmt.Sprintf("m%d.%d.%d", c.Number, op.ID, i) + pick(r, "", "", "", "", other, other, " @here", " @channel")
}

func react(c *client.Client, r *plan.Roll, op plan.Op) {
	v, seq := pickHotMessage(c, r)
	if v.Last() == 0 {
		c.Send(chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, 0)})
		return
	}
	if r.UpTo(24) == 0 {
		c.Pool.AskServer(r, chat.Set{Name: "max-reactions", Value: pick(r, "1", "2", "50")})
	}
	for range burstSize(c, r) {
		if in := referToByAnyName(c, r, v); r.UpTo(4) == 0 {
			c.Send(chat.Pin{In: in, Seq: seq, Remove: r.UpTo(4) == 0})
		} else {
			c.Send(chat.React{In: in, Seq: seq, Emoji: pick(r, chatmodel.Emoji()[:5]...), Remove: r.UpTo(3) == 0})
		}
	}
	c.QueryAsync(r, threadQuery(c, r, v, seq))
}

func reply(c *client.Client, r *plan.Roll, op plan.Op) {
	v, root := pickHotMessage(c, r)
	for i := range burstSize(c, r) {
		switch kind, in := r.UpTo(10), referToByAnyName(c, r, v); {
		case kind == 0 || v.Last() == 0:
			c.Send(chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, i)})
		case kind < 3:
			c.Send(chat.Follow{In: in, Seq: root, Stop: r.UpTo(2) == 0})
		case kind == 3:
			c.Send(chat.MarkThread{In: in, Root: root, Seq: v.Last() + 2 - uint64(r.LogUpTo(int(v.Last())))})
		default:
			c.Send(chat.Send{To: conversationName(c, r, v), Body: uniqueText(c, r, op, i), ReplyTo: root,
				Placement: pick(r, chat.InThread, chat.InThread, chat.InThread, chat.InBoth)})
		}
	}
	c.QueryAsync(r, replica.Typing{In: referToByAnyName(c, r, v), Root: root})
}

func readThread(c *client.Client, r *plan.Roll, _ plan.Op) {
	v, root := pickHotMessage(c, r)
	c.QueryAsync(r, threadQuery(c, r, v, root))
	c.Read(threadQuery(c, r, v, root))
}

// threadQuery returns a random query for a thread page, a history page with or without replies, or a message list.
func threadQuery(c *client.Client, r *plan.Roll, v *chatmodel.Conversation, root uint64) replica.Query {
	in := referToByAnyName(c, r, v)
	kind := r.UpTo(10)
	if kind < 3 {
		q := replica.ListMessages{Kind: replica.ListKind(1 + kind), In: in, Limit: pick(r, 0, 1, 2)}
		if v.Last() > 0 && r.UpTo(3) == 0 {
			if msg := pick(r, v.Messages...); q.Kind == replica.Pins {
				q.Before = msg.Seq
			} else {
				q.Before = msg.Index
			}
		}
		return q
	}
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: 1 + r.UpTo(c.Cluster.Plan.Knobs.Page),
		WithoutReplies: kind > 6}
	if kind > 3 && kind <= 6 {
		page.Root = root
	}
	switch r.UpTo(4) {
	case 0:
		page.Latest = true
	case 1:
		page.Before = 1 + r.Next()%(v.Last()+2)
	case 2:
		page.After = r.Next() % (v.Last() + 1)
	}
	return page
}

// configureRoom changes the settings of a room, usually one that the user owns. A user who owns none usually creates
// one.
func configureRoom(c *client.Client, r *plan.Roll, op plan.Op) {
	owned := slices.DeleteFunc(slices.Clone(allConversations(c)), func(v *chatmodel.Conversation) bool {
		return clientMembership(c, v) == nil || !clientMembership(c, v).Owner()
	})
	v := someConversation(c, r, false)
	if len(owned) == 0 && r.UpTo(4) > 0 {
		c.Send(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: drawNewName(r)}, Private: r.UpTo(4) > 0})
		return
	}
	if len(owned) > 0 && r.UpTo(6) > 0 {
		v = pick(r, owned...)
	}
	cmd := chat.ConfigureRoom{Room: referToByAnyName(c, r, v)}
	switch kind := r.UpTo(10); {
	case v.ID != 0 && !v.Active(chatmodel.Now):
		cmd.Op = chat.UnarchiveRoom
		cmd.Room = chat.Where{ID: v.ID}
	case kind < 3:
		inviteBetweenPinAndReply(c, r, op, v)
		return
	case kind == 3:
		c.Send(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: cmd.Room})
		return
	case kind == 4:
		cmd.Op = chat.FreeRoomName
		cmd.Name = conversationName(c, r, v)
	case kind < 7:
		cmd.Op = chat.RenameRoom
		cmd.Name = drawNewName(r)
	default:
		cmd.Op = pick(r, chat.ShareHistory, chat.ShareHistory, chat.HideHistory)
	}
	c.Send(cmd)
	if c.Cluster.Plan.Knobs.Window > 1 { // send a message immediately after the change
		c.Send(chat.Send{To: v.Name, Body: uniqueText(c, r, op, 0)})
	}
}

func drawNewName(r *plan.Roll) string {
	return pick(r, drawRoomName(r), "#e", "#f", "#ärger", "#日本")
}

// inviteBetweenPinAndReply pins a message, invites a user and replies to the message, without waiting for responses.
func inviteBetweenPinAndReply(c *client.Client, r *plan.Roll, op plan.Op, v *chatmodel.Conversation) {
	in := referToByAnyName(c, r, v)
	root := pickActiveMessage(r, v)
	steps := []chat.Command{
		chat.Pin{In: in, Seq: root},
		chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: client.AccountName(r.UpTo(c.Cluster.Plan.Clients))},
		chat.Send{To: v.Name, Body: uniqueText(c, r, op, 0), ReplyTo: root, Placement: chat.InThread},
	}
	for _, cmd := range steps[:min(len(steps), c.Cluster.Plan.Knobs.Window)] {
		c.Send(cmd)
	}
}

// finalListReads returns the queries that read back the user's mentions, threads and groups.
func finalListReads(c *client.Client) []replica.Query {
	if !slices.ContainsFunc(c.Cluster.Plan.Ops, func(op plan.Op) bool { return op.Kind == doReply }) {
		return nil
	}
	return []replica.Query{replica.ListMessages{Kind: replica.Mentions, Limit: 100},
		replica.ListMessages{Kind: replica.FollowedThreads, Limit: 100},
		replica.ListMessages{Kind: replica.FollowedThreads, Limit: 100, Unread: true},
		replica.ListConversations{Groups: true}}
}

// drawGroupDMName returns a group name made of the first three accounts in varying order, with or without the caller,
// and occasionally one more.
func drawGroupDMName(c *client.Client, r *plan.Roll, op plan.Op) string {
	var names []string
	for i, start := 0, r.UpTo(3); i < 3; i++ {
		if n := (start + i) % 3; n != c.Account || r.UpTo(2) == 0 {
			names = append(names, client.AccountName(n))
		}
	}
	if r.UpTo(4) == 0 {
		names = append(names, "U"+client.AccountName(op.To)[1:]) // the same name in different case
	}
	return strings.Join(names, ",")
}
