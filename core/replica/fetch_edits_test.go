package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// A feed that is read late shows the present text, but none that was written after a block. Taking back always shows.
func TestFeedShowsNoEditFromAfterABlock(t *testing.T) {
	edit := func(body string) chat.Command { return chat.Edit{In: chat.Where{Name: "bob"}, Seq: 1, Body: body} }
	block := chat.Block{Name: "ada"}
	unblock := chat.Unblock{Name: "ada"}
	const erased = chat.ReplacedBody
	unsend := chat.Unsend{In: chat.Where{Name: "bob"}, Seq: 1}
	for _, test := range []struct {
		commands    []chat.Command
		want, want1 string // with this version's client, and with one of version 0.1
	}{
		{[]chat.Command{edit("new")}, "new|new", "new|ada edited a message: new"},
		{[]chat.Command{block, edit("rude")}, erased, erased},
		{[]chat.Command{edit("new"), block}, erased + "|new", erased + "|ada edited a message: new"},
		{[]chat.Command{edit("new"), block, edit("rude")}, erased + "|" + erased, erased + "|ada edited a message"},
		{[]chat.Command{block, edit("rude"), chat.DeleteAccount{}}, erased, erased},
		{[]chat.Command{block, edit("sorry"), unblock}, "sorry", "sorry"},
		{[]chat.Command{block, unsend}, "", ""},
	} {
		a := start(t, nil)
		a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
		ada := a.signup(1, "ada")
		bob := a.signup(2, "bob")
		a.apply(ada, chat.Send{To: "bob", Body: "hi"})
		for _, cmd := range test.commands {
			if cmd == chat.Command(block) || cmd == chat.Command(unblock) {
				a.apply(bob, cmd)
			} else {
				a.apply(ada, cmd)
			}
		}
		a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Rooms: true})
		a.wantBodies(a.pushedMessages(), test.want)
		a.pushes = nil
		a.step(replica.Attach{Conn: 10, Sub: 1, Device: bob.dev, Token: bob.tok})
		if len(a.pushedMessages()) > 1 {
			test.want1 += " [upgrade parley to use rooms and edits]"
		}
		a.wantBodies(a.pushedMessages(), test.want1)
	}
}

// The leader counts own messages wherever they are: in the store, in memory, or both.
func TestLeaderCountsOwnMessagesForAMark(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	for i := range 200 { // messages 2 to 201; ada writes 2, 6, 10, …
		if i == 130 {
			a.wait(5 * time.Second)
		}
		a.apply([]*person{ada, bob, bob, bob}[i%4], toOps(fmt.Sprint(i)))
	}
	for _, test := range []struct {
		mark   chat.MarkRead
		unread uint64
	}{{chat.MarkRead{Back: true}, 50}, {chat.MarkRead{Seq: 41}, 40}, {chat.MarkRead{Seq: 201}, 0},
		{chat.MarkRead{Seq: 81, Back: true}, 30}} {
		test.mark.In = ops
		a.want(a.do(bob, test.mark), session.Applied, "")
		if got := a.ask(bob, replica.ListConversations{Only: ops}).Listing.Conversations[0]; got.Unread != test.unread {
			t.Errorf("after %+v: %+v, want %d unread", test.mark, got, test.unread)
		}
	}
}

// The store may answer from a snapshot before it says that it has installed it. Messages that are erased there are no
// sign of damage.
func TestRowsOfASnapshotThatIsNotToldYet(t *testing.T) {
	a := start(t, nil)
	ada := newest(a)
	a.apply(ada, chat.Send{To: "bob", Body: "soon erased"})
	a.settle()
	var held []replica.Fetch
	a.held = &held
	a.replies = nil
	a.step(replica.Calls{
		List: []replica.Call{{Conn: 1, ID: 99, Device: ada.dev, Token: ada.tok, Query: replica.History{With: "bob"}}},
	})
	rows := store.Rows{Index: a.m.Status().Applied + 10, Sets: make([][]row.Row, len(held[0].Ranges))}
	a.step(replica.Fetched{ID: held[0].ID, Rows: rows})
	want(t, "replies", len(a.replies), 0)
}

// readUpTo begins to read the first three messages of the room, and stops when the store is asked for rows of a table.
func (a *alone) readUpTo(p *person, table string) (finish func() []chat.Message) {
	held := new([]replica.Fetch)
	a.held = held
	a.step(replica.Calls{
		List: []replica.Call{
			{Conn: 7, ID: 99, Device: p.dev, Token: p.tok, Query: replica.History{With: ops.Name, Limit: 3}},
		},
	})
	for !slices.ContainsFunc((*held)[0].Ranges, func(r row.Range) bool { return r.Table.Name == table }) {
		a.held = nil
		answer := a.perform(&replica.Output{Fetches: *held})[0]
		*held = nil
		a.held = held
		a.step(answer)
	}
	a.held = nil
	return func() []chat.Message {
		a.held = held
		a.answerHeld()
		return a.answered(7, 99).Thread.Messages
	}
}

// A page shows a removal that was applied while its edits were being read.
func TestRemovalDuringARead(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	seq := a.apply(bob, toOps("rude")).Seq
	a.apply(bob, chat.Edit{In: ops, Seq: seq, Body: "ruder"})
	a.settle()
	finish := a.readUpTo(ada, "edit")
	a.apply(ada, chat.RemoveMessage{In: ops, Seq: seq})
	messages := finish()
	want(t, "removed by", messages[len(messages)-1].RemovedBy, "ada")
}

// An erasure moves a page that is being read to a later position. The page must then show the
// conversation's first edit, too.
func TestFirstEditAndAnErasureDuringARead(t *testing.T) {
	a, ada, bob, _ := withAdmin(t)
	seq := a.apply(ada, toOps("first")).Seq
	a.apply(bob, toOps("of bob"), chat.React{In: ops, Seq: seq, Emoji: "👍"})
	a.settle()
	finish := a.readUpTo(ada, "activity")
	a.apply(ada, chat.Edit{In: ops, Seq: seq, Body: "second"})
	a.apply(bob, chat.DeleteAccount{Erase: true})
	a.wantBodies(finish(), "created the room|second|")
}

// Whom a root names follows its thread, on all replicas. So a leader that has lost the root's edit stops,
// and proposes no reply.
func TestReplyToARootWhoseEditIsLost(t *testing.T) {
	a, people := inTeam(t, "ada", "bob")
	a.apply(people[0], chat.Send{To: chat.General, Body: "look"}, chat.Edit{In: general, Seq: 1, Body: "@bob look"})
	a.settle()
	if out := a.callWithLostRow(
		"edit", people[0].command(replyTo(chat.General, 1, "reply")),
	); !strings.Contains(out.Fatal, "the edit of message 1") {
		t.Errorf("fatal %q, want the missing edit", out.Fatal)
	}
}

// An edit that waits for another edit and a vote is compared with the text that was voted on, and not with the text
// that the leader read when the edit arrived.
func TestWaitingEditKeepsTheMeaningOfAVote(t *testing.T) {
	const poll = "Poll: Lunch?\n1. Pizza\n2. "
	a, people := inTeam(t, "ada", "bob")
	ada := people[0]
	a.apply(ada, chat.Send{To: chat.General, Body: poll + "Sushi"})
	a.replies = nil
	a.step(replica.Calls{List: []replica.Call{
		ada.command(chat.Edit{In: general, Seq: 1, Body: poll + "Tacos"}),
		people[1].command(chat.React{In: general, Seq: 1, Emoji: "2️⃣"}),
		ada.command(chat.Edit{In: general, Seq: 1, Body: poll + "Sushi"}),
	}})
	a.wait(time.Second)
	var codes []string
	for _, r := range a.replies {
		codes = append(codes, r.Code)
	}
	want(t, "error codes", strings.Join(codes, ","), ",,"+string(chat.PollHasVotes))
}
