package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

var ops = chat.Where{Name: "#ops"}

// inRoom starts a replica with the private room #ops. Ada made it, and invited bob after its first message.
// That happened at feature level 12, which posted no notice about him, so the next message is number 2.
func inRoom(t *testing.T, alter func(*chat.Settings)) (a *alone, ada, bob *person) {
	a = start(t, alter)
	ada = a.signup(1, "ada")
	bob = a.signup(2, "bob")
	a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true},
		chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"})
	a.upgradeFrom(chat.Level12)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	return a, ada, bob
}

func (a *alone) apply(p *person, commands ...chat.Command) (last chat.Result) {
	a.t.Helper()
	for _, cmd := range commands {
		r := a.do(p, cmd)
		a.want(r, session.Applied, "")
		last = r.Result
	}
	return last
}

// answerHeld lets the store answer again.
func (a *alone) answerHeld() {
	held := *a.held
	a.held = nil
	for _, in := range a.perform(&replica.Output{Fetches: held}) {
		a.step(in)
	}
}

func (a *alone) wantBodies(messages []chat.Message, want string) {
	a.t.Helper()
	var got []string
	for _, m := range messages {
		got = append(got, m.Body)
	}
	if strings.Join(got, "|") != want {
		a.t.Errorf("got %q, want %q", got, want)
	}
}

func (a *alone) pushedMessages() (list []chat.Message) {
	for _, p := range a.pushes {
		if p.Message != nil {
			list = append(list, *p.Message)
		}
	}
	return list
}

func toOps(body string) chat.Send { return chat.Send{To: "#ops", Body: body} }

// Neither history nor feed shows a private room's text from before a join or after leaving, not even as an edit.
func TestPrivateRoomShowsOnlyTheMembership(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	id := a.apply(ada, toOps("during")).Conversation
	for _, q := range []replica.History{
		{With: "#OPS", Limit: 1}, {With: "#ops", Latest: true}, {Conversation: id, Before: 9},
	} {
		a.wantBodies(a.ask(bob, q).Thread.Messages, "during")
	}
	a.apply(ada, chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "bob"}, toOps("after"),
		chat.Edit{In: ops, Seq: 2, Body: "secret"})
	for _, q := range []replica.Query{replica.History{With: "#ops"}, replica.ListMembers{Room: ops},
		replica.ListConversations{Only: chat.Where{ID: id}}} {
		a.want(a.ask(bob, q), session.Rejected, string(chat.NoSuchRoom))
	}
	if late := a.ask(bob, replica.History{Conversation: id}).Thread; late.Room != "" || late.Last != 0 ||
		len(late.Messages) > 0 {
		t.Errorf("a late catch-up shows %+v", late)
	}
	a.apply(ada, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, toOps("again"))
	a.wantBodies(a.ask(bob, replica.History{With: "#ops"}).Thread.Messages, "added bob|again")
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Rooms: true})
	a.wantBodies(a.pushedMessages(), chat.ReplacedBody+"|added bob|again")
}

// While the leader reads the message of an edit, later commands of that device wait, and those of others do not.
func TestEditKeepsItsPlaceAmongCommands(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	for i := range 40 { // the place of the first is in a stored block
		a.apply(ada, toOps(fmt.Sprint(i)))
	}
	a.wait(5 * time.Second)
	a.held = new([]replica.Fetch)
	a.replies = nil
	for i, cmd := range []chat.Command{
		chat.Edit{In: ops, Seq: 2, Body: "zero"}, chat.Unsend{In: ops, Seq: 3}, toOps("last"),
	} {
		a.step(replica.Calls{List: []replica.Call{
			{Conn: 2, ID: uint64(i), Device: ada.dev, Token: ada.tok, DSeq: ada.next + uint64(i), Command: cmd},
		}})
	}
	a.apply(bob, toOps("meanwhile"))
	a.answerHeld()
	for _, r := range a.replies {
		a.want(r, session.Applied, "")
	}
	a.wantBodies(a.ask(bob, replica.History{With: "#ops", Limit: 3}).Thread.Messages, "zero||2")
	a.wantBodies(a.ask(bob, replica.History{With: "#ops", Latest: true, Limit: 2}).Thread.Messages, "meanwhile|last")
}

// A page shows the conversation at one position, also if a message is edited while the page is read.
func TestHistoryIsReadAgainAfterAnEdit(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.apply(ada, chat.Send{To: "bob", Body: "old"})
	a.wait(5 * time.Second)
	held := new([]replica.Fetch)
	a.held = held
	a.step(replica.Calls{
		List: []replica.Call{{Conn: 2, ID: 1, Device: bob.dev, Token: bob.tok, Query: replica.History{With: "ada"}}},
	})
	a.held = nil
	a.apply(ada, chat.Send{To: "bob", Body: "second"}, chat.Edit{In: chat.Where{Name: "bob"}, Seq: 1, Body: "new"})
	a.held = held
	a.replies = nil
	a.answerHeld()
	a.wantBodies(a.replies[0].Thread.Messages, "new|second")
}

// Devices that ask for it are told when a read mark or a count changes. That takes no number of the feed.
func TestReadMarksArePushedAsState(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.step(replica.Attach{Conn: 8, Sub: 1, Device: bob.dev, Token: bob.tok, Rooms: true})
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Rooms: true, Reads: true})
	a.apply(ada, toOps("@bob?"))
	a.apply(bob, chat.MarkRead{In: ops, Seq: 2}, chat.MarkRead{In: ops, Back: true})
	got := ""
	for _, p := range a.pushes {
		if p.Read != nil {
			got += fmt.Sprintf("%d:%d,%d,%d ", p.Conn, p.Read.Read, p.Read.Unread, p.Read.Mentions)
		}
	}
	if queued := a.ask(bob, replica.Whoami{}).Identity.Queued; got != "9:1,1,1 9:2,0,0 9:1,1,1 " || queued != 2 {
		t.Errorf("pushed %q with %d events", got, queued)
	}
}

// A device that knows no rooms gets each of their events under its number, as a message that says to upgrade.
func TestOlderDevicesGetRoomsAsMessages(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok})
	a.apply(ada, toOps("hi"), chat.Send{To: "bob", Body: "direct"}, chat.Unsend{In: chat.Where{Name: "bob"}, Seq: 1})
	const upgrade = " [upgrade parley to use rooms and edits]"
	a.wantBodies(a.pushedMessages(),
		"you are a member now"+upgrade+"|ada: hi"+upgrade+"|direct|ada took back a message"+upgrade)
	for i, p := range a.pushes {
		if p.Event.Kind != chat.MessageEvent || p.Event.N != uint64(i+1) {
			t.Errorf("push %d: %+v", i+1, p.Event)
		}
	}
}

// A device gets the events of the level that it names, in the words of any version, also of a later one.
func TestDevicesGetTheEventsOfTheirLevel(t *testing.T) {
	for _, c := range []struct {
		attach replica.Attach
		want   chat.EventKind
	}{
		{replica.Attach{Level: chat.Rooms - 1}, chat.MessageEvent},
		{replica.Attach{Level: chat.Rooms}, chat.JoinedEvent},
		{replica.Attach{Level: chat.NewestLevel + 1}, chat.JoinedEvent},
		{replica.Attach{Rooms: true}, chat.JoinedEvent},
	} {
		a, _, bob := inRoom(t, nil)
		in := c.attach
		in.Conn = 9
		in.Sub = 1
		in.Device = bob.dev
		in.Token = bob.tok
		a.step(in)
		if len(a.pushes) != 1 || a.pushes[0].Event.Kind != c.want {
			t.Errorf("level %d, rooms %t: pushed %+v, want one event of kind %d", in.Level, in.Rooms, a.pushes, c.want)
		}
	}
}

// A reader that keeps up gets a burst as single events, without waiting for the next report of acknowledgements.
func TestBusyRoomDefersNothingForAFastReader(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Rooms: true})
	for range 2 * chat.RoomQueue {
		a.apply(ada, toOps("x"))
		a.step(replica.Ack{Conn: 9, Sub: 1, N: uint64(len(a.pushes))})
	}
	if got := len(a.pushedMessages()); got != 2*chat.RoomQueue {
		t.Errorf("%d messages were pushed, want %d", got, 2*chat.RoomQueue)
	}
}

// Edits and changes of rooms count against the rate of messages. Read marks have a rate of their own.
func TestRoomCommandsAreRateLimited(t *testing.T) {
	a, ada, _ := inRoom(t, func(s *chat.Settings) {
		s.SendPerSec = 1
		s.SendBurst = 2
	})
	a.apply(ada, toOps("uses"), toOps("the burst"))
	for _, cmd := range []chat.Command{
		toOps("x"), chat.Edit{In: ops}, chat.Unsend{In: ops}, chat.ChangeRoom{Op: chat.SetTopic, Room: ops},
	} {
		a.want(a.do(ada, cmd), session.NotApplied, string(replica.Rate))
	}
	for range 4 * (2 + 2) { // for the burst, and for her two rooms
		a.apply(ada, chat.MarkRead{In: ops})
	}
	a.want(a.do(ada, chat.MarkRead{In: ops}), session.NotApplied, string(replica.Rate))
}

// To a device that knows no rooms, its account's messages and edits are its own: else a program that answers each
// message would answer itself for ever.
func TestOlderDevicesKnowTheirOwnMessages(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok})
	a.apply(ada, toOps("ping"))
	a.apply(bob, toOps("pong"), chat.Unsend{In: ops, Seq: 3})
	for i, want := range []bool{false, false, true, true} {
		if p := a.pushes[i]; (p.Message.Author == p.Event.Account) != want {
			t.Errorf("%q: own is %t", p.Message.Body, !want)
		}
	}
}

// A page is answered, and as of one position, although one of its messages is edited during each read of the store.
func TestEditsDoNotStarveHistory(t *testing.T) {
	for _, q := range []replica.History{{With: "#ops", Latest: true}, {With: "#ops", Limit: 1}} {
		a, ada, bob := inRoom(t, nil)
		last := a.apply(ada, toOps("status")).Seq
		a.wait(5 * time.Second)
		held := new([]replica.Fetch)
		a.held = held
		a.replies = nil
		a.step(replica.Calls{List: []replica.Call{{Conn: 2, ID: 1, Device: bob.dev, Token: bob.tok, Query: q}}})
		edits := 0
		for len(a.replies) == 0 {
			if edits++; edits > 10 {
				t.Fatalf("%+v gets no answer", q)
			}
			a.held = nil
			if !q.Latest {
				last = a.apply(ada, toOps("on the next page")).Seq
			}
			a.apply(ada, chat.Edit{In: ops, Seq: 2, Body: fmt.Sprint(edits)})
			answers := a.perform(&replica.Output{Fetches: *held})
			*held = nil
			a.held = held
			a.replies = nil
			for _, in := range answers {
				a.step(in)
			}
		}
		r := a.replies[0]
		a.wantBodies(r.Thread.Messages, fmt.Sprint(edits))
		if r.Thread.Last != last || r.Thread.Messages[0].Edited > uint64(r.Pos.Index) {
			t.Errorf("at %d with %d messages: %+v", r.Pos.Index, last, r.Thread)
		}
	}
}

// Who is removed while a page is read gets no later edit, even if invited again.
func TestHistoryShowsNoEditFromAfterRemoval(t *testing.T) {
	for then, shown := range map[chat.RoomOp]string{chat.SetTopic: "", chat.InviteMember: "added bob"} {
		a, ada, bob := inRoom(t, nil)
		id := a.apply(ada, toOps("old")).Conversation
		a.wait(5 * time.Second)
		held := new([]replica.Fetch)
		a.held = held
		a.step(replica.Calls{List: []replica.Call{
			{Conn: 2, ID: 1, Device: bob.dev, Token: bob.tok, Query: replica.History{Conversation: id, Limit: 1}},
		}})
		a.held = nil
		a.apply(ada, chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "bob"},
			chat.Edit{In: ops, Seq: 2, Body: "secret"},
			chat.ChangeRoom{Op: then, Room: ops, User: "bob"})
		a.held = held
		a.replies = nil
		a.answerHeld()
		a.wantBodies(a.replies[0].Thread.Messages, shown)
	}
}

// A server whose store has lost an edit stops. It does not show the text that was replaced.
func TestLostEditIsNoticed(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.apply(ada, toOps("old"), chat.Edit{In: ops, Seq: 2, Body: "new"})
	a.wait(5 * time.Second)
	a.held = new([]replica.Fetch)
	a.step(replica.Calls{
		List: []replica.Call{{Conn: 2, ID: 1, Device: bob.dev, Token: bob.tok, Query: replica.History{With: "#ops"}}},
	})
	out := replica.Output{Fetches: *a.held}
	for a.held = nil; len(out.Fetches) > 0; {
		in := a.perform(&replica.Output{Fetches: out.Fetches})[0].(replica.Fetched)
		if out.Fetches[0].Ranges[0].Table.Name == "edit" {
			in.Rows.Sets[0] = nil
		}
		out = replica.Output{}
		a.m.Step(a.now, in, &out)
	}
	if !strings.Contains(out.Fatal, "the edit of message 2") || len(out.Replies) > 0 {
		t.Errorf("fatal %q and %d replies, want the lost edit named and none", out.Fatal, len(out.Replies))
	}
}
