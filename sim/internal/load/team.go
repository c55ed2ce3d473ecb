package load

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/webfailover"
	"parley/sim/plan"
)

// roomKinds lists each room size and its share of the messages. The team resembles that of parleybench people. Every
// user is in one room of each kind, and only visible tabs generate activity.
var roomKinds = [...]struct{ members, percent int }{{20, 71}, {100, 22}, {1000, 7}}

const (
	visibleEvery = 5
	setupConn    = replica.Conn(plan.MaxVoters + 1)
)

type room struct {
	id      chat.ConversationID
	name    string
	members []*browserTab
	sent    uint64 // number of acknowledged messages
}

func (c *Cluster) roomNamed(name string) *room {
	return c.rooms[slices.IndexFunc(c.rooms, func(r *room) bool { return r.name == name })]
}

// setUp starts the servers, signs up all users and opens their tabs. It reports whether all tabs are online in time.
func (c *Cluster) setUp() bool {
	for _, s := range c.servers {
		s.start()
	}
	c.waitUntil(time.Second)
	if c.leader() == nil || !c.signUp() || !c.makeRooms() {
		return false
	}
	c.waitUntil(plan.LoadStart / 2)
	for _, p := range c.tabs {
		p.step(webfailover.Connect{})
	}
	c.waitUntil(plan.LoadStart)
	return !slices.ContainsFunc(c.tabs, func(p *browserTab) bool { return p.feedServer == nil })
}

func (c *Cluster) waitUntil(at time.Duration) {
	reached := false
	c.host.After(max(0, at-c.now()), "wait", 0, func() { reached = true })
	c.host.RunUntil(at, func() bool { return reached })
}

func (c *Cluster) signUp() bool {
	var calls []replica.Call
	for _, p := range c.tabs {
		name := fmt.Sprint("p", p.number)
		signup := chat.Signup{Name: name, Token: chat.Token(p.token)}
		calls = append(calls, replica.Call{Device: p.device, Token: p.token, Origin: name, DSeq: 1, Command: signup})
	}
	results, ok := c.callLeader(calls, 256)
	for i, r := range results {
		c.tabs[i].uid = r.UID
	}
	return ok
}

// makeRooms creates the rooms by importing them, because a thousand users joining one by one would cause half a million
// events.
func (c *Cluster) makeRooms() bool {
	var calls []replica.Call
	for kind, k := range roomKinds {
		for members := range slices.Chunk(c.tabs, k.members) {
			r := &room{name: fmt.Sprint("#r", len(c.rooms)), members: members}
			c.rooms = append(c.rooms, r)
			calls = append(calls,
				replica.Call{Query: replica.Operate{Command: chat.BeginImport{Source: r.name, Name: r.name}}})
			for _, p := range members {
				p.rooms[kind] = r
			}
		}
	}
	results, ok := c.callLeader(calls, 1) // an operator can have only one command open
	if !ok {
		return false
	}
	for i, r := range c.rooms {
		r.id = results[i].Conversation
		finish := chat.FinishImport{Conversation: r.id, Name: r.name}
		for _, p := range r.members {
			finish.Members = append(finish.Members, p.uid)
		}
		calls[i].Query = replica.Operate{Command: finish}
	}
	_, ok = c.callLeader(calls, 1)
	return ok
}

// callLeader makes calls that must succeed, at most atOnce at a time, and returns their results in order.
func (c *Cluster) callLeader(calls []replica.Call, atOnce int) (results []chat.Result, ok bool) {
	for some := range slices.Chunk(calls, atOnce) {
		for _, call := range some {
			call.Conn = setupConn
			call.ID = c.newID()
			c.leader().process.call(call)
		}
		if !c.host.RunUntil(time.Second, func() bool { return len(c.setupReplies) == len(some) }) {
			return nil, false
		}
		slices.SortFunc(c.setupReplies, func(a, b replica.Reply) int { return cmp.Compare(a.ID, b.ID) })
		for _, r := range c.setupReplies {
			if r.Code != "" {
				c.fail("a request that sets up the team should have succeeded, but was rejected with %s", r.Code)
				return nil, false
			}
			results = append(results, r.Result)
		}
		c.setupReplies = nil
	}
	return results, true
}

func (c *Cluster) startWorkload() {
	load := c.plan.Load
	c.repeat(c.newRandom(workloadStream, 0), load.Messages, func(r *plan.Roll) {
		c.pickVisibleTab(r, load.Pages).write(drawRoomKind(r))
	})
	c.repeat(c.newRandom(workloadStream, 1), load.Messages/2, func(r *plan.Roll) {
		c.pickVisibleTab(r, load.Pages).scroll(drawRoomKind(r))
	})
	c.repeat(c.newRandom(workloadStream, 2), load.BusyRoom, func(r *plan.Roll) {
		c.pickVisibleTab(r, min(load.Pages, roomKinds[busyRoomKind].members)).write(busyRoomKind)
	})
}

// busyRoomKind is the index in roomKinds of the room that plan.Load.BusyRoom applies to.
const busyRoomKind = 0

// repeat calls do at random intervals, perSecond times a second on average, regardless of how slowly the servers
// respond.
func (c *Cluster) repeat(r *plan.Roll, perSecond int, do func(*plan.Roll)) {
	if perSecond == 0 {
		return
	}
	c.host.After(r.Between(0, 2*time.Second/time.Duration(perSecond)), "habit", 0, func() {
		if c.phase == working {
			do(r)
			c.repeat(r, perSecond, do)
		}
	})
}

func (c *Cluster) pickVisibleTab(r *plan.Roll, among int) *browserTab {
	return c.tabs[r.UpTo(among)/visibleEvery*visibleEvery]
}

func drawRoomKind(r *plan.Roll) (kind int) {
	for n := r.UpTo(100); n >= roomKinds[kind].percent; kind++ {
		n -= roomKinds[kind].percent
	}
	return kind
}
