//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/realnet/client"
)

// operation is one thing that people do. do says whether it succeeded, which it must at least once in every storm. It need not be
// careful: the judge decides refusals too. What the judge has no word for, do checks itself, with failf.
type operation struct {
	name   string
	weight int
	do     func(*person) bool
}

var workload = []operation{
	{"direct", 40, func(p *person) bool { return p.send(p.somebody(), p.text()) }},
	{"room", 50, func(p *person) bool { return p.send(p.room().Name, p.text()) }},
	{"long", 6, func(p *person) bool {
		return p.send(p.anywhere().Name, p.text()+strings.Repeat(" löng", p.random.IntN(2500)))
	}},
	{"burst", 4, (*person).burst},
	{"impatient", 6, (*person).giveUp},
	{"edit", 16, func(p *person) bool { m := p.message(); return p.do(chat.Edit{In: m.in, Seq: m.seq, Body: p.text()}) }},
	{"unsend", 6, func(p *person) bool { m := p.message(); return p.do(chat.Unsend{In: m.in, Seq: m.seq}) }},
	{"mark-read", 10, func(p *person) bool { m := p.message(); return p.do(chat.MarkRead{In: m.in, Seq: m.seq}) }},
	{"mark-unread", 3, func(p *person) bool {
		m := p.message()
		return p.do(chat.MarkRead{In: m.in, Seq: m.seq - 1, Back: true})
	}},
	{"history", 16, func(p *person) bool {
		m := p.message()
		return p.ask(replica.History{Conversation: m.in.ID, With: m.in.Name, After: m.seq - 1, Limit: 20})
	}},
	{"unread", 10, func(p *person) bool { return p.ask(replica.ListConversations{Only: p.anywhere()}) }},
	{"members", 4, func(p *person) bool { return p.ask(replica.ListMembers{Room: p.room()}) }},
	{"search", 2, (*person).search},
	{"create", 1, func(p *person) bool { return p.create(false) }},
	{"create-private", 1, func(p *person) bool { return p.create(true) }},
	{"join", 8, func(p *person) bool { return p.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: p.room()}) }},
	{"invite", 8, func(p *person) bool {
		return p.do(chat.ChangeRoom{Op: chat.InviteMember, Room: p.room(), User: p.somebody()})
	}},
	{"leave", 3, func(p *person) bool {
		room := p.room()
		return room.Name != p.ownRoom && p.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: room})
	}},
	{"remove", 4, func(p *person) bool {
		who := p.somebody()
		return who != p.name && p.manage(chat.ChangeRoom{Op: chat.RemoveMember, User: who})
	}},
	{"topic", 2, func(p *person) bool { return p.manage(chat.ChangeRoom{Op: chat.SetTopic, Topic: p.text()}) }},
}

// expectedEvents are the kinds that feeds must bring in every storm.
var expectedEvents = []string{lin.PushMessage, lin.PushEdit, lin.PushRoomMessage, lin.PushRoomEdit, lin.PushJoined, lin.PushLeft}

func chooseOperation(random *rand.Rand) operation {
	var chosen operation
	total := 0
	for _, op := range workload {
		if total += op.weight; random.IntN(total) < op.weight {
			chosen = op
		}
	}
	return chosen
}

// do gives a command, and ask reads. Both say whether the cluster agreed.
func (p *person) do(c chat.Command) bool   { return p.request(client.Request{Command: c}).Code == "" }
func (p *person) ask(q replica.Query) bool { return p.request(client.Request{Query: q}).Code == "" }

// text returns one word that nobody has said before.
func (p *person) text() string {
	p.said++
	return fmt.Sprintf("%s%dx", p.name, p.said)
}

func (p *person) somebody() string { return names[p.random.IntN(len(names))] }

// room returns one of the newest rooms. The person may be no member of it.
func (p *person) room() chat.Where {
	p.mu.Lock()
	defer p.mu.Unlock()
	return chat.Where{Name: p.rooms[p.random.IntN(len(p.rooms))]}
}

func (p *person) anywhere() chat.Where {
	if p.random.IntN(2) == 0 {
		return p.room()
	}
	return chat.Where{Name: p.somebody()}
}

// message returns one of the person's last messages.
func (p *person) message() message {
	if len(p.sent) == 0 {
		return message{chat.Where{Name: "#general"}, 1}
	}
	return p.sent[p.random.IntN(len(p.sent))]
}

func (p *person) send(to, text string) bool {
	r := p.request(client.Request{Command: chat.Send{To: to, Body: text}})
	if r.Code == "" {
		p.sent = append(p.sent[max(0, len(p.sent)-10):], message{chat.Where{ID: r.Result.Conversation}, r.Result.Seq})
	}
	return r.Code == ""
}

// burst has several commands in flight at once.
func (p *person) burst() (succeeded bool) {
	var waits []func() replica.Reply
	for range 2 + p.random.IntN(20) {
		waits = append(waits, p.start(client.Request{Command: chat.Send{To: p.anywhere().Name, Body: p.text()}}))
	}
	for _, wait := range waits {
		succeeded = wait().Code == "" || succeeded
	}
	return succeeded
}

// giveUp stops waiting for a message, and then may cancel it. It succeeds if the outcome was unknown.
func (p *person) giveUp() bool {
	ctx, cancel := context.WithTimeout(p.ctx, 100*time.Microsecond<<p.random.IntN(12))
	defer cancel()
	_, err := p.client.Do(ctx, chat.Send{To: p.somebody(), Body: p.text()})
	unknown, ok := errors.AsType[*client.UnknownError](err)
	if ok && p.random.IntN(2) == 0 {
		_, _ = p.client.Void(p.ctx, unknown.DSeq) // the history has whatever comes of it
	}
	return ok
}

// search looks for a message of the person's own. The index may lag, but then it must say so.
func (p *person) search() bool {
	word := p.text()
	sent := p.request(client.Request{Command: chat.Send{To: p.name, Body: word}})
	if sent.Code != "" {
		return false
	}
	for range 5 {
		found := p.request(client.Request{Query: replica.Search{Words: word}}).Found
		if found != nil && found.Indexed >= sent.Pos.Index {
			if len(found.Hits) != 1 || found.Hits[0].Message.Body != word {
				p.failf("%q is at position %d, and a search of an index up to %d finds %+v", word, sent.Pos.Index, found.Indexed, found.Hits)
			}
			return true
		}
		p.sleep(100 * time.Millisecond)
	}
	return false
}

// create archives the person's room, and makes a new one with some members.
func (p *person) create(private bool) bool {
	p.manage(chat.ChangeRoom{Op: chat.ArchiveRoom})
	p.ownRoom = "#" + p.text()
	if !p.manage(chat.ChangeRoom{Op: chat.CreateRoom, Private: private}) {
		return false
	}
	for range 3 {
		p.manage(chat.ChangeRoom{Op: chat.InviteMember, User: p.somebody()})
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rooms = append(p.rooms, p.ownRoom); len(p.rooms) > 5 {
		p.rooms = append(p.rooms[:1], p.rooms[2:]...) // #general stays
	}
	return true
}

// manage changes the person's own room.
func (p *person) manage(c chat.ChangeRoom) bool {
	c.Room = chat.Where{Name: p.ownRoom}
	return p.ownRoom != "" && p.do(c)
}
