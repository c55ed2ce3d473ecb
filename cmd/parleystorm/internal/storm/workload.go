//go:build linux

package storm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/realnet/client"
)

// operation is one kind of user action. do reports whether it succeeded, which must happen at least once per run. It
// may send requests that get rejected, which the linearizability checker verifies to have no effect. do must itself
// check anything that the checker does not model, using failf.
type operation struct {
	name   string
	weight int
	do     func(*person) bool
}

var workload = []operation{
	{"direct", 40, func(p *person) bool { return p.send(p.randomUser(), p.uniqueText()) }},
	{"room", 50, func(p *person) bool { return p.send(p.room().Name, p.uniqueText()) }},
	{"long", 6, func(p *person) bool {
		return p.send(p.randomConversation().Name, p.uniqueText()+strings.Repeat(" löng", p.random.IntN(2500)))
	}},
	{"burst", 4, (*person).sendBurst},
	{"impatient", 6, (*person).abandonSend},
	{"edit", 16, func(p *person) bool {
		m := p.message()
		return p.do(chat.Edit{In: m.in, Seq: m.seq, Body: p.uniqueText()})
	}},
	{"unsend", 6, func(p *person) bool {
		m := p.message()
		// Don't delete firstOfGeneral, which may have this user's attachments (see deleteSharedMessage).
		return len(p.sentMessages) > 0 && p.do(chat.Unsend{In: m.in, Seq: m.seq})
	}},
	{"mark-read", 10, func(p *person) bool { m := p.message(); return p.do(chat.MarkRead{In: m.in, Seq: m.seq}) }},
	{"mark-unread", 3, func(p *person) bool {
		m := p.message()
		return p.do(chat.MarkRead{In: m.in, Seq: m.seq - 1, Back: true})
	}},
	{"history", 16, func(p *person) bool {
		m := p.message()
		return p.ask(replica.History{Conversation: m.in.ID, With: m.in.Name, After: m.seq - 1, Limit: 20})
	}},
	{"unread", 10, func(p *person) bool { return p.ask(replica.ListConversations{Only: p.randomConversation()}) }},
	{"members", 4, func(p *person) bool { return p.ask(replica.ListMembers{Room: p.room()}) }},
	{"search", 2, (*person).search},
	{"create", 1, func(p *person) bool { return p.replaceOwnRoom(false) }},
	{"create-private", 1, func(p *person) bool { return p.replaceOwnRoom(true) }},
	{"join", 8, func(p *person) bool { return p.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: p.room()}) }},
	{"invite", 8, func(p *person) bool {
		return p.do(chat.ChangeRoom{Op: chat.InviteMember, Room: p.room(), User: p.randomUser()})
	}},
	{"leave", 3, func(p *person) bool {
		room := p.room() // every name of a room contains its owner's name
		return !strings.Contains(room.Name, p.name) && p.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: room})
	}},
	{"remove", 4, func(p *person) bool {
		who := p.randomUser()
		return who != p.name && p.changeOwnRoom(chat.ChangeRoom{Op: chat.RemoveMember, User: who})
	}},
	{"topic", 2, func(p *person) bool {
		return p.changeOwnRoom(chat.ChangeRoom{Op: chat.SetTopic, Topic: p.uniqueText()})
	}},
}

// chatWorkload returns the operations of every user.
func chatWorkload() []operation {
	return slices.Concat(workload, teamsWorkload, upkeepWorkload)
}

// teamsWorkload has the operations for threads, reactions and other team features.
var teamsWorkload = []operation{
	{"reply", 20, func(p *person) bool { return p.changeActivity(p.reply(p.pickTargetMessage())) }},
	{"react", 20, func(p *person) bool { return p.changeActivity(p.reaction(p.pickTargetMessage())) }},
	{"pin", 4, func(p *person) bool {
		m := p.pickTargetMessage()
		return p.changeActivity(chat.Pin{In: m.in, Seq: m.seq, Remove: p.random.IntN(3) == 0})
	}},
	{"attach-burst", 4, (*person).changeActivityBurst},
	{"follow", 3, func(p *person) bool {
		m := p.pickTargetMessage()
		return p.do(chat.Follow{In: m.in, Seq: m.seq, Stop: p.random.IntN(3) == 0})
	}},
	{"mark-thread", 3, func(p *person) bool {
		m := p.pickTargetMessage()
		return p.do(chat.MarkThread{In: m.in, Root: m.seq, Seq: m.seq + p.random.Uint64N(50)})
	}},
	{"thread", 8, func(p *person) bool {
		m := p.pickTargetMessage()
		return p.ask(replica.History{Conversation: m.in.ID, With: m.in.Name, Root: m.seq,
			Latest: p.random.IntN(2) == 0, Limit: 5})
	}},
	{"without-replies", 8, func(p *person) bool {
		m := p.pickTargetMessage()
		return p.ask(replica.History{Conversation: m.in.ID, With: m.in.Name, WithoutReplies: true, After: m.seq - 1,
			Latest: p.random.IntN(2) == 0, Limit: 10})
	}},
	{"group", 10, func(p *person) bool {
		return p.send(p.randomUser()+","+p.randomUser()+","+p.name+","+p.randomUser(), p.uniqueText())
	}},
	{"notify-level", 3, func(p *person) bool {
		return p.do(chat.SetNotifyLevel{In: p.randomConversation(), Level: chat.NotifyLevel(p.random.IntN(4))})
	}},
	{"notify-settings", 2, func(p *person) bool {
		return p.do(chat.SetNotify{Parts: chat.NotifyText,
			Settings: chat.NotifySettings{HideText: p.random.IntN(2) == 0}})
	}},
	{"rename", 2, (*person).renameOwnRoom},
	{"unarchive", 1, func(p *person) bool {
		r := p.request(client.Request{
			Command: chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{Name: cmp.Or(p.ownRoom, "#none")}},
		})
		return r.Code == "" &&
			p.do(chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: chat.Where{ID: r.Result.Conversation}})
	}},
	{"share-history", 3, func(p *person) bool { return p.configureOwnRoom(chat.ConfigureRoom{Op: chat.ShareHistory}) }},
	{"hide-history", 2, func(p *person) bool { return p.configureOwnRoom(chat.ConfigureRoom{Op: chat.HideHistory}) }},
}

// upkeepWorkload has the operations for room options and preferences.
var upkeepWorkload = []operation{
	{"room-option", 2, func(p *person) bool {
		return p.do(chat.SetRoomOption{Room: chat.Where{Name: cmp.Or(p.ownRoom, "#none")},
			Option: chat.RoomOption(1 + p.random.IntN(2)), On: p.random.IntN(3) == 0})
	}},
	{"choice", 2, func(p *person) bool {
		return p.do(chat.SetChoice{Key: "star:" + p.randomUser(), Value: "1"[:p.random.IntN(2)]})
	}},
}

// expectedEvents lists the event kinds that must arrive in every run.
var expectedEvents = []string{lin.PushMessage, lin.PushEdit, lin.PushRoomMessage, lin.PushRoomEdit,
	lin.PushJoined, lin.PushLeft}

func chooseOperation(workload []operation, random *rand.Rand) operation {
	var chosen operation
	total := 0
	for _, op := range workload {
		if total += op.weight; random.IntN(total) < op.weight {
			chosen = op
		}
	}
	return chosen
}

// do submits a command, and ask runs a query. Both report whether the request succeeded.
func (p *person) do(c chat.Command) bool   { return p.request(client.Request{Command: c}).Code == "" }
func (p *person) ask(q replica.Query) bool { return p.request(client.Request{Query: q}).Code == "" }

// uniqueText returns a word that is unique in this run.
func (p *person) uniqueText() string {
	p.textCount++
	return fmt.Sprintf("%s%dx", p.name, p.textCount)
}

func (p *person) randomUser() string { return names[p.random.IntN(len(names))] }

// room returns one of the newest rooms. The user might not be a member.
func (p *person) room() chat.Where {
	p.mu.Lock()
	defer p.mu.Unlock()
	return chat.Where{Name: p.rooms[p.random.IntN(len(p.rooms))]}
}

func (p *person) randomConversation() chat.Where {
	if p.random.IntN(2) == 0 {
		return p.room()
	}
	return chat.Where{Name: p.randomUser()}
}

// message returns one of the user's recent messages.
func (p *person) message() message {
	if len(p.sentMessages) == 0 {
		return firstOfGeneral
	}
	return p.sentMessages[p.random.IntN(len(p.sentMessages))]
}

func (p *person) send(to, text string) bool {
	r := p.request(client.Request{Command: chat.Send{To: to, Body: text}})
	if r.Code != "" {
		return false
	}
	m := message{chat.Where{ID: r.Result.Conversation}, r.Result.Seq, to}
	p.sentMessages = append(p.sentMessages[max(0, len(p.sentMessages)-10):], m)
	if (chat.IsRoom(to) || chat.IsGroup(to)) && p.random.IntN(8) == 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.popularMessages = append(p.popularMessages[max(0, len(p.popularMessages)-3):], m)
	}
	return true
}

// sendBurst sends several messages concurrently.
func (p *person) sendBurst() (succeeded bool) {
	var waits []func() replica.Reply
	for range 2 + p.random.IntN(20) {
		waits = append(waits, p.start(client.Request{Command: chat.Send{To: p.randomConversation().Name,
			Body: p.uniqueText()}}))
	}
	for _, wait := range waits {
		succeeded = wait().Code == "" || succeeded
	}
	return succeeded
}

// abandonSend sends a message with a very short timeout, and sometimes voids it afterwards. It succeeds if the outcome
// was unknown.
func (p *person) abandonSend() bool {
	ctx, cancel := context.WithTimeout(p.ctx, 100*time.Microsecond<<p.random.IntN(12))
	defer cancel()
	_, err := p.client.Do(ctx, chat.Send{To: p.randomUser(), Body: p.uniqueText()})
	unknown, ok := errors.AsType[*client.UnknownError](err)
	if ok && p.random.IntN(2) == 0 {
		_, _ = p.client.Void(p.ctx, unknown.DSeq) // the outcome is checked from the history
	}
	return ok
}

// search sends a message and searches for it. The index may lag, but the response must then say so.
func (p *person) search() bool {
	word := p.uniqueText()
	sent := p.request(client.Request{Command: chat.Send{To: p.name, Body: word}})
	if sent.Code != "" {
		return false
	}
	for range 5 {
		found := p.request(client.Request{Query: replica.Search{Words: word}}).Found
		if found != nil && found.Indexed >= sent.Pos.Index {
			if len(found.Hits) != 1 || found.Hits[0].Message.Body != word {
				p.failf("%q is at position %d, and a search of an index up to %d finds %+v",
					word, sent.Pos.Index, found.Indexed, found.Hits)
			}
			return true
		}
		p.sleep(100 * time.Millisecond)
	}
	return false
}

// replaceOwnRoom archives the user's room, and creates a new one with a few members.
func (p *person) replaceOwnRoom(private bool) bool {
	p.changeOwnRoom(chat.ChangeRoom{Op: chat.ArchiveRoom})
	p.ownRoom = "#" + p.uniqueText()
	if !p.changeOwnRoom(chat.ChangeRoom{Op: chat.CreateRoom, Private: private}) {
		return false
	}
	for range 3 {
		p.changeOwnRoom(chat.ChangeRoom{Op: chat.InviteMember, User: p.randomUser()})
	}
	p.publishRoom()
	return true
}

// publishRoom adds the user's room, under its current name, to the rooms that everyone posts in.
func (p *person) publishRoom() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rooms = append(p.rooms, p.ownRoom); len(p.rooms) > 5 {
		p.rooms = append(p.rooms[:1], p.rooms[2:]...) // keep #general
	}
}

// renameOwnRoom gives the user's room a name that the server must normalise. Other users keep using the old name for a
// while.
func (p *person) renameOwnRoom() bool {
	name := "#A\u0308" + p.uniqueText()
	if !p.configureOwnRoom(chat.ConfigureRoom{Op: chat.RenameRoom, Name: name}) {
		return false
	}
	p.ownRoom = name
	p.publishRoom()
	return true
}

// changeOwnRoom and configureOwnRoom apply a command to the user's own room.
func (p *person) changeOwnRoom(c chat.ChangeRoom) bool {
	c.Room = chat.Where{Name: p.ownRoom}
	return p.ownRoom != "" && p.do(c)
}

func (p *person) configureOwnRoom(c chat.ConfigureRoom) bool {
	c.Room = chat.Where{Name: p.ownRoom}
	return p.ownRoom != "" && p.do(c)
}
