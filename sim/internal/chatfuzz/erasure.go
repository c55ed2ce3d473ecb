package chatfuzz

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file has the commands, queries and scenarios for docs/internals/rules/erasure.md.

// addErasureCommand adds a random moderation, erasure or retention command to the round, with related queries.
func (c *fuzzer) addErasureCommand(name string) {
	v := c.pickConversation(name, c.oneIn(4))
	admin := pick(c, name, c.names[0], c.names[0], c.names[0])
	in := c.referTo(name, v)
	seq := c.pickThreadRoot(name, v)
	if reported := c.model.ReportedMessages(); len(reported) > 0 && c.oneIn(2) {
		msg := pick(c, reported...)
		in = chat.Where{ID: msg.Conversation}
		seq = msg.Seq
	}
	switch n := c.randIntn(20); {
	case n < 6:
		c.sendAs(name, chat.ReportMessage{In: in, Seq: seq,
			Reason: pick(c, "", c.randomProfileValue(250), strings.Repeat("r", 500+c.randIntn(2)))})
	case n < 12:
		c.sendAs(pick(c, name, admin), chat.RemoveMessage{In: in, Seq: seq})
	case n < 14:
		c.sendAs(admin, chat.DismissReport{In: in, Seq: seq})
	case n < 16 && v != nil:
		c.sendAs(admin, chat.DeleteRoom{Room: v.ID, Name: pick(c, c.varyCase(cmp.Or(v.Name, "#")), c.roomName())})
	case n < 17:
		a := pick(c, c.model.Accounts()...)
		c.sendAs(admin, pick[chat.Command](c, chat.EraseUser{Name: pick(c, c.varyCase(a.Name), c.anyName()), UID: a.UID},
			chat.DeleteAccount{Erase: true}))
	case n < 19 && v != nil:
		c.sendAs(admin, chat.SetRetention{Cluster: c.oneIn(3), Room: pick(c, 0, v.ID, v.ID), Seconds: c.anyRetention()})
	default:
		c.sendAs(admin, chat.Set{Name: "take-back", Value: "always"})
	}
	c.queryAs(admin, c.erasureQuery(v))
	c.queryAs(c.pickMemberName(v), c.randomQueryAbout(name, v))
}

// anyRetention returns a random retention period in seconds, which is occasionally invalid.
func (c *fuzzer) anyRetention() int64 {
	return pick(c, 0, 0, 1, 1, 2, 3600, chat.KeepForever, -2, chat.MaxRetentionSec, chat.MaxRetentionSec+1)
}

// erasureQuery returns a random query about erasure. v may be nil.
func (c *fuzzer) erasureQuery(v *chatmodel.Conversation) replica.Query {
	room := c.roomName()
	past := uint64(0)
	if v != nil && v.Last() > 0 {
		room = fmt.Sprint("#any:", v.ID)
		past = pick(c, 0, pick(c, v.Messages...).Index)
	}
	return pick[replica.Query](c, replica.ListErased{After: raft.Index(past)}, replica.ListReports{After: past},
		replica.ListActions{Before: past, Limit: pick(c, 0, 3)}, replica.ListAllRooms{},
		replica.PreviewErasure{Kind: replica.PreviewRoom, Name: room},
		replica.PreviewErasure{Kind: replica.PreviewRetention, Name: pick(c, "", room), Seconds: c.anyRetention()},
		replica.PreviewErasure{Kind: replica.PreviewAccount, Name: c.anyName(), Deleted: c.oneIn(2)})
}

func (c *fuzzer) runErasureScenario() {
	c.runOneOf(&c.unusedErasureScenarios, c.erasureScenarios()...)
}

func (c *fuzzer) erasureScenarios() []func() {
	return []func(){c.expiringRoomScenario, c.expiringRoomScenario, c.erasedAuthorScenario, c.raceErasureSweep,
		c.raceErasureSweep, c.editAndDeleteLate, c.catchUpDuringErasure}
}

// createBusyRoom creates a room with threads, reactions, pins, mentions and edits. It returns nil if the room was
// rejected.
func (c *fuzzer) createBusyRoom(a, b string, messages int) *chatmodel.Conversation {
	v := c.newRoom(a, c.oneIn(2), b, c.anyUserName())
	if v != nil {
		c.sendTexts(a, v.Name, messages)
		for range 3 {
			c.addActivity(v, a, b, b)
			c.sendAs(a, c.randomEdit(chat.Where{ID: v.ID}, c.ownSeq(a, v)))
			c.commitRound()
		}
	}
	return v
}

// addActivity has users react to, pin or reply to a conversation's messages, and read it.
func (c *fuzzer) addActivity(v *chatmodel.Conversation, names ...string) {
	for _, name := range names {
		root := c.pickThreadRoot(name, v)
		c.sendAs(name, c.activityCommand(name, v, root))
		c.queryAs(name, c.threadQuery(name, v, root), c.randomQueryAbout(name, v))
	}
}

// expiringRoomScenario expires a room's oldest messages, or deletes the room, while it is in use.
func (c *fuzzer) expiringRoomScenario() {
	a, b := c.twoUsers()
	v := c.createBusyRoom(a, b, pick(c, 3, 3, 70))
	if v == nil {
		return
	}
	c.cluster.AdvanceTime(2 * time.Second)
	c.signInAll()
	admin := c.administrator()
	c.addActivity(v, a, b, b)
	c.queryAs(admin, replica.PreviewErasure{Kind: replica.PreviewRetention, Name: v.Name, Seconds: 2, Pins: true})
	c.sendAs(admin, pick[chat.Command](c, chat.SetRetention{Room: v.ID, Seconds: 2},
		chat.SetRetention{Cluster: true, Seconds: 2}, chat.DeleteRoom{Room: v.ID, Name: v.Name}))
	if c.oneIn(3) {
		c.commitRound()
		c.sendAs(admin, chat.SetRetention{Room: v.ID, Seconds: 3600})
	}
	for range 4 {
		c.addActivity(v, a, b)
		c.sendAs(b, chat.MarkRead{In: chat.Where{ID: v.ID}, Seq: c.anySeq(b, v), Back: true})
		c.commitRound()
	}
	c.readEveryWay(b, chat.Where{ID: v.ID})
	c.sendAs(admin, chat.SetRetention{Cluster: true})
}

// erasedAuthorScenario erases one of the users in a busy room.
func (c *fuzzer) erasedAuthorScenario() {
	a, b := c.twoUsers()
	v := c.createBusyRoom(a, b, 2)
	gone := c.account(pick(c, a, b))
	if v == nil || gone == nil {
		return
	}
	c.addCommand(Request{Query: replica.Operate{Command: chat.EraseUser{Name: gone.Name, UID: gone.UID}}})
	for range 4 {
		c.addActivity(v, a, b)
		c.commitRound()
	}
	c.readEveryWay(c.pickMemberName(v), chat.Where{ID: v.ID})
}

// raceErasureSweep races new reactions against the erasure sweep, which is reading the same messages' reactions. Only
// the first command on a message after the erasure leaves the sweep anything to rewrite, so each reaction goes to a
// different message. The scenario uses #general because the sweep starts with the oldest room.
func (c *fuzzer) raceErasureSweep() {
	const messages = 12
	a, b := c.twoUsers()
	in := chat.Where{Name: chat.General}
	gone := c.account(b)
	c.sendAs(a, chat.ChangeRoom{Op: chat.JoinRoom, Room: in})
	c.sendAs(b, chat.ChangeRoom{Op: chat.JoinRoom, Room: in})
	last := c.sendTexts(a, in.Name, messages)
	if gone == nil || last < messages {
		return
	}
	for i := range uint64(messages) {
		c.sendAs(b, chat.React{In: in, Seq: last - i, Emoji: chatmodel.Emoji()[2]})
	}
	c.commitRound()
	c.commitAsOperator(chat.EraseUser{Name: gone.Name, UID: gone.UID})
	for i := range uint64(messages) {
		c.sendAs(a, chat.React{In: in, Seq: last - i, Emoji: chatmodel.Emoji()[4]})
		c.commitRound()
	}
	c.readEveryWay(a, in)
}

// editAndDeleteLate edits and deletes messages before and after the 24-hour window, with either value of the take-back
// setting.
func (c *fuzzer) editAndDeleteLate() {
	a, b := c.twoUsers()
	in := chat.Where{Name: b}
	seq := c.sendTexts(a, b, 2)
	c.commitAsOperator(chat.Set{Name: "take-back", Value: pick(c, "always", "always", "day")})
	c.sendAs(a, chat.Unsend{In: in, Seq: seq - 1})
	c.commitRound()
	c.cluster.AdvanceTime(25 * time.Hour)
	c.signInAll()
	c.sendAs(a, c.randomEdit(in, seq), chat.Unsend{In: in, Seq: seq}, chat.Unsend{In: in, Seq: seq - 1},
		chat.Pin{In: in, Seq: seq - 1})
	c.readEveryWay(b, chat.Where{Name: a})
}

// catchUpDuringErasure has a server catch up while a message is edited continuously.
func (c *fuzzer) catchUpDuringErasure() {
	a, b := c.twoUsers()
	seq := c.sendTexts(a, b, 1)
	c.cluster.CatchUp(func() {
		c.sendAs(a, c.randomEdit(chat.Where{Name: b}, seq))
		c.commitRound()
	})
}
