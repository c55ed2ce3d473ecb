package workload

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Erasure operations. Users remove and report messages, and administrators and operators delete rooms, erase accounts
// and set retention periods. Package world simulates purges and their faults.

const (
	doModerate plan.OpKind = "moderate" // report a message, remove one, or dismiss a report
	doErase    plan.OpKind = "erase"    // delete a room or erase an account
	// Set the retention of the cluster or a room, or the time limit for deleting messages.
	doRetention plan.OpKind = "retention"
	// Read the erasure list, the reports, the audit log, or the feed from its start.
	doErasedRead plan.OpKind = "erased-read"
)

func erasureFeature() world.Feature {
	return world.Feature{
		Name: "erasure",
		Mix:  addErasure,
		Ops: []world.Operation{
			{Kind: doModerate, Do: moderate},
			{Kind: doErase, Do: eraseAccountOrRoom},
			{Kind: doRetention, Do: setRetention},
			{Kind: doErasedRead, Do: readErased},
		},
	}
}

// addErasure replaces a quarter of the operations in two fifths of the plans with rooms. A third of those plans set no
// retention, which leaves more for the other kinds of erasure. A fifth end with doChatFuzz.
func addErasure(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !r.Ppm(400_000) {
		return
	}
	p.Knobs.PurgeAfter = plan.Span(pick(r, 200*time.Millisecond, 200*time.Millisecond, time.Second, 3*time.Second))
	kinds := []plan.OpKind{doModerate, doModerate, doModerate, doErase, doErase, doErasedRead, doErasedRead,
		plan.DoEdit, plan.DoSearch}
	if r.UpTo(3) > 0 {
		kinds = append(kinds, doRetention, doRetention)
	}
	for i := range p.Ops {
		if r.UpTo(4) == 0 && p.Ops[i].Kind != doChatFuzz {
			p.Ops[i].Kind = pick(r, kinds...)
		}
	}
	if r.UpTo(5) == 0 && !slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == doChatFuzz }) {
		p.Ops = append(p.Ops, plan.Op{ID: 1 << 29, Kind: doChatFuzz}, plan.Op{ID: 1<<29 + 1, Kind: doChatFuzz})
	}
}

// maybeRequestAdmin usually asks an operator to make the user an administrator, if it isn't one. It reports whether it
// asked.
func maybeRequestAdmin(c *client.Client, r *plan.Roll) bool {
	if isAdmin(c) || r.UpTo(12) == 0 {
		return false
	}
	c.Pool.AskServer(r, chat.SetRole{Name: client.AccountName(c.Account), Admin: true})
	return true
}

func moderate(c *client.Client, r *plan.Roll, _ plan.Op) {
	v, seq := pickHotMessage(c, r)
	in := referToByAnyName(c, r, v)
	reported := chatModel(c).ReportedMessages()
	switch kind := r.UpTo(6); {
	case kind < 3 && len(reported) > 0 && !maybeRequestAdmin(c, r):
		msg := pick(r, reported...)
		in = chat.Where{ID: msg.Conversation}
		seq = msg.Seq
		c.QueryAsync(r, replica.ListReports{})
		c.Send(pick[chat.Command](c.Roll("verdict", msg.Index), chat.RemoveMessage{In: in, Seq: seq},
			chat.DismissReport{In: in, Seq: seq}))
	case kind < 5:
		for seq = v.Last(); seq > 1 && v.Messages[seq-1].Author == c.UID(); {
			seq--
		}
		c.Send(chat.ReportMessage{In: in, Seq: seq, Reason: pick(r, "", "spam")})
	case (clientMembership(c, v) != nil && clientMembership(c, v).Owner()) || !maybeRequestAdmin(c, r):
		c.Send(chat.RemoveMessage{In: in, Seq: seq})
	}
	c.QueryAsync(r, threadQuery(c, r, v, seq))
}

// previewAndSend previews what a command would erase and then sends it, as an administrator or as an operator.
func previewAndSend(c *client.Client, r *plan.Roll, q replica.PreviewErasure, cmd chat.Command) {
	if isAdmin(c) && r.UpTo(3) > 0 {
		c.QueryAsync(r, q)
		c.Send(cmd)
		return
	}
	pick(r, c.Cluster.Servers...).Call(replica.Call{ID: r.Next(), Query: replica.PreviewForOperator{PreviewErasure: q}})
	c.Pool.AskServer(r, cmd)
}

// eraseAccountOrRoom erases an account, usually an already deleted one, or deletes a room. If the account was in use,
// its client signs up again.
func eraseAccountOrRoom(c *client.Client, r *plan.Roll, _ plan.Op) {
	accounts := chatModel(c).Accounts()
	if len(accounts) == 0 {
		return
	}
	switch a, kind := pick(r, accounts...), r.UpTo(8); {
	case kind == 0:
		c.Send(chat.DeleteAccount{Erase: true})
	case kind == 1, kind < 6 && !a.Exists() && !a.Erased(chatmodel.Now):
		previewAndSend(c, r, replica.PreviewErasure{Kind: replica.PreviewAccount, Name: a.Name, Deleted: !a.Exists()},
			chat.EraseUser{Name: a.Name, UID: a.UID})
	default:
		v := someConversation(c, r, false)
		if v.IsGeneral() && r.UpTo(4) > 0 {
			c.Send(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: drawRoomName(r)}})
			return
		}
		previewAndSend(c, r, replica.PreviewErasure{Kind: replica.PreviewRoom, Name: v.Name},
			chat.DeleteRoom{Room: v.ID, Name: v.Name})
	}
}

func setRetention(c *client.Client, r *plan.Roll, _ plan.Op) {
	q := replica.PreviewErasure{Kind: replica.PreviewRetention, Pins: true,
		Seconds: pick[int64](r, 0, 1, 1, 2, 2, 4, 3600)}
	switch v, kind := someConversation(c, r, false), r.UpTo(8); {
	case kind == 0:
		c.Pool.AskServer(r, chat.Set{Name: "take-back", Value: pick(r, "always", "always", "day")})
	case kind < 4 || v.ID == 0:
		previewAndSend(c, r, q, chat.SetRetention{Cluster: true, Seconds: q.Seconds})
	default:
		q.Name = v.Name
		q.Seconds = pick(r, q.Seconds, q.Seconds, q.Seconds, chat.KeepForever)
		previewAndSend(c, r, q, chat.SetRetention{Room: v.ID, Seconds: q.Seconds})
	}
}

func readErased(c *client.Client, r *plan.Roll, _ plan.Op) {
	past := r.UpTo(2) * r.UpTo(1+len(c.Cluster.Checks.Log))
	c.QueryAsync(r, replica.ListErased{After: raft.Index(past)})
	if isAdmin(c) {
		c.QueryAsync(r, pick[replica.Query](r, replica.ListReports{},
			replica.ListActions{Before: uint64(past), Limit: pick(r, 0, 2)}, replica.ListAllRooms{}))
	}
	if c.Placed {
		c.EndSecondFeed()
		c.BeginSecondFeed(r.UpTo(len(c.Cluster.Servers)), 0)
	}
}
