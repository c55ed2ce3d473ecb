package workload

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/crowd"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Reactions, pins, threads, lists and the settings of rooms. People gather at the same few messages, so that their
// changes meet at the leader. people.go has guests, groups and profiles.

const (
	doReact      plan.OpKind = "react"       // or pin, several times at once
	doReply      plan.OpKind = "reply"       // or follow, stop or mark the thread
	doThreadRead plan.OpKind = "thread-read" // a thread, a page without replies, or a list
	// rename, free a name, unarchive, share or hide a history, or bring a newcomer
	doConfigure plan.OpKind = "configure"
)

func conversationFeature() world.Feature {
	return world.Feature{
		Name:       "conversation",
		Mix:        addConversation,
		FinalReads: everyList,
		Ops: []world.Operation{
			{Kind: doReact, Do: atLevelTeams(react)},
			{Kind: doReply, Do: atLevelTeams(reply)},
			{Kind: doThreadRead, Do: readThread},
			{Kind: doConfigure, Do: atLevelTeams(configure)},
		},
	}
}

// addConversation replaces half of the ops, in three fifths of the plans that have rooms. Half of these have guests.
func addConversation(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(600_000) {
		return
	}
	kinds := []plan.OpKind{doReact, doReact, doReply, doReply, doReply, doThreadRead, doThreadRead, doConfigure,
		doConfigure, doGroup, doPresence}
	if r.UpTo(2) == 0 {
		kinds = append(kinds, doGuest, doGuest)
	}
	for i := range p.Ops {
		if r.Ppm(500_000) && p.Ops[i].Kind != doCrowd {
			p.Ops[i].Kind = kinds[r.UpTo(len(kinds))]
		}
	}
}

// atLevelTeams has an operation wait for its feature level, and seldom asks for that. Now and then the command goes out
// too early, and must be refused. A real client knows from a server's hello that it is of the version before, and sends
// it no such command.
func atLevelTeams(do func(*world.Client, *plan.Roll, plan.Op)) func(*world.Client, *plan.Roll, plan.Op) {
	return func(c *world.Client, r *plan.Roll, op plan.Op) {
		switch w := c.World; {
		case model(c).Level() >= chat.Teams, len(w.Plan.Older) == 0 && r.UpTo(8) == 0:
			do(c, r, op)
		case r.UpTo(4) == 0:
			askUpgrade(w, r)
		default:
			sendToRoom(c, r, op)
		}
	}
}

func model(c *world.Client) *chatmodel.Model { return c.World.Checks.Ledger.Model }

func pick[T any](r *plan.Roll, list ...T) T { return list[r.UpTo(len(list))] }

// burst is how many commands a client gives at once.
func burst(c *world.Client, r *plan.Roll) int { return 1 + r.UpTo(min(4, c.World.Plan.Knobs.Window)) }

// meetingPlace is mostly the person's conversation with the most members, or a private room. It also
// gives a number there.
func meetingPlace(c *world.Client, r *plan.Roll) (*chatmodel.Conversation, uint64) {
	v := someConversation(c, r, r.UpTo(4) == 0)
	kind := r.UpTo(5)
	if c.World.Focused(crowd.OneMessage, r) {
		return v, theMessage(v)
	}
	for _, other := range conversations(c) {
		isPreferred := (kind < 2 && len(other.Members) > len(v.Members)) || (kind == 2 && other.Private)
		if isPreferred && member(c, other) != nil && other.Active(chatmodel.Now) && other.Last() > 0 {
			v = other
		}
	}
	return v, busyMessage(r, v)
}

// busyMessage is mostly the newest message with an activity, whoever may read it.
func busyMessage(r *plan.Roll, v *chatmodel.Conversation) uint64 {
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

// address is a name that leads to a conversation: for a room it may be an old one.
func address(c *world.Client, r *plan.Roll, v *chatmodel.Conversation) string {
	if v.IsDirect() {
		return v.Partner(account(c)).Name
	}
	return pick(r, append(v.OldNames(chatmodel.Now), v.Name)...)
}

// whereOrOld is where with old names.
func whereOrOld(c *world.Client, r *plan.Roll, v *chatmodel.Conversation) chat.Where {
	if in := where(c, r, v); in.ID != 0 {
		return in
	}
	return chat.Where{Name: address(c, r, v)}
}

// text is unique, and often mentions somebody.
func text(c *world.Client, r *plan.Roll, op plan.Op, i int) string {
	other := " @" + world.AccountName(op.To)
	return fmt.Sprintf("m%d.%d.%d", c.Number, op.ID, i) + pick(r, "", "", "", "", other, other, " @here", " @channel")
}

func react(c *world.Client, r *plan.Roll, op plan.Op) {
	v, seq := meetingPlace(c, r)
	if v.Last() == 0 {
		c.Send(chat.Send{To: address(c, r, v), Body: text(c, r, op, 0)})
		return
	}
	if r.UpTo(24) == 0 {
		c.World.AskServer(r, chat.Set{Name: "max-reactions", Value: pick(r, "1", "2", "50")})
	}
	for range burst(c, r) {
		if in := whereOrOld(c, r, v); r.UpTo(4) == 0 {
			c.Send(chat.Pin{In: in, Seq: seq, Remove: r.UpTo(4) == 0})
		} else {
			c.Send(chat.React{In: in, Seq: seq, Emoji: pick(r, chatmodel.Emoji()[:5]...), Remove: r.UpTo(3) == 0})
		}
	}
	c.AskAside(r, threadQuery(c, r, v, seq))
}

func reply(c *world.Client, r *plan.Roll, op plan.Op) {
	v, root := meetingPlace(c, r)
	for i := range burst(c, r) {
		switch kind, in := r.UpTo(10), whereOrOld(c, r, v); {
		case kind == 0 || v.Last() == 0:
			c.Send(chat.Send{To: address(c, r, v), Body: text(c, r, op, i)})
		case kind < 3:
			c.Send(chat.Follow{In: in, Seq: root, Stop: r.UpTo(2) == 0})
		case kind == 3:
			c.Send(chat.MarkThread{In: in, Root: root, Seq: v.Last() + 2 - uint64(r.LogUpTo(int(v.Last())))})
		default:
			c.Send(chat.Send{To: address(c, r, v), Body: text(c, r, op, i), ReplyTo: root,
				Placement: pick(r, chat.InThread, chat.InThread, chat.InThread, chat.InBoth)})
		}
	}
	c.AskAside(r, replica.Typing{In: whereOrOld(c, r, v), Root: root})
}

func readThread(c *world.Client, r *plan.Roll, _ plan.Op) {
	v, root := meetingPlace(c, r)
	c.AskAside(r, threadQuery(c, r, v, root))
	c.Read(threadQuery(c, r, v, root))
}

// threadQuery is a page of a thread, a page with or without replies, or a list.
func threadQuery(c *world.Client, r *plan.Roll, v *chatmodel.Conversation, root uint64) replica.Query {
	in := whereOrOld(c, r, v)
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
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: 1 + r.UpTo(c.World.Plan.Knobs.Page),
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

// configure is mostly for a room that the person owns. Who owns none creates one.
func configure(c *world.Client, r *plan.Roll, op plan.Op) {
	owned := slices.DeleteFunc(slices.Clone(conversations(c)), func(v *chatmodel.Conversation) bool {
		return member(c, v) == nil || !member(c, v).Owner()
	})
	v := someConversation(c, r, false)
	if len(owned) == 0 && r.UpTo(4) > 0 {
		c.Send(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: drawNewName(r)}, Private: r.UpTo(4) > 0})
		return
	}
	if len(owned) > 0 && r.UpTo(6) > 0 {
		v = pick(r, owned...)
	}
	cmd := chat.ConfigureRoom{Room: whereOrOld(c, r, v)}
	switch kind := r.UpTo(10); {
	case v.ID != 0 && !v.Active(chatmodel.Now):
		cmd.Op = chat.UnarchiveRoom
		cmd.Room = chat.Where{ID: v.ID}
	case kind < 3:
		bringNewcomer(c, r, op, v)
		return
	case kind == 3:
		c.Send(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: cmd.Room})
		return
	case kind == 4:
		cmd.Op = chat.FreeRoomName
		cmd.Name = address(c, r, v)
	case kind < 7:
		cmd.Op = chat.RenameRoom
		cmd.Name = drawNewName(r)
	default:
		cmd.Op = pick(r, chat.ShareHistory, chat.ShareHistory, chat.HideHistory)
	}
	c.Send(cmd)
	if c.World.Plan.Knobs.Window > 1 { // right behind the change
		c.Send(chat.Send{To: v.Name, Body: text(c, r, op, 0)})
	}
}

func drawNewName(r *plan.Roll) string {
	return pick(r, drawRoomName(r), "#e", "#f", "#ärger", "#日本")
}

// bringNewcomer pins a message, invites somebody, and replies to that message, all without waiting.
func bringNewcomer(c *world.Client, r *plan.Roll, op plan.Op, v *chatmodel.Conversation) {
	in := whereOrOld(c, r, v)
	root := busyMessage(r, v)
	steps := []chat.Command{
		chat.Pin{In: in, Seq: root},
		chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: world.AccountName(r.UpTo(c.World.Plan.Clients))},
		chat.Send{To: v.Name, Body: text(c, r, op, 0), ReplyTo: root, Placement: chat.InThread},
	}
	for _, cmd := range steps[:min(len(steps), c.World.Plan.Knobs.Window)] {
		c.Send(cmd)
	}
}

// everyList lists the reads that show the person's mentions, threads and groups.
func everyList(c *world.Client) []replica.Query {
	if !slices.ContainsFunc(c.World.Plan.Ops, func(op plan.Op) bool { return op.Kind == doReply }) {
		return nil
	}
	return []replica.Query{replica.ListMessages{Kind: replica.Mentions, Limit: 100},
		replica.ListMessages{Kind: replica.FollowedThreads, Limit: 100},
		replica.ListMessages{Kind: replica.FollowedThreads, Limit: 100, Unread: true},
		replica.ListConversations{Groups: true}}
}
