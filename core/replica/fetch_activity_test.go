package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

var general = chat.Where{Name: chat.General}

// inTeam starts a replica at the newest level, with an account for each name.
func inTeam(t *testing.T, names ...string) (*alone, []*person) {
	a := start(t, nil)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.call(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
	var people []*person
	for i, name := range names {
		people = append(people, a.signup(byte(i+1), name))
	}
	return a, people
}

// settle lets all that was applied reach the store.
func (a *alone) settle() {
	a.t.Helper()
	for range 10 {
		a.wait(time.Second)
		if a.m.Status().Durable == a.m.Status().Applied {
			return
		}
	}
	a.t.Fatalf("%d entries are stored, of %d", a.m.Status().Durable, a.m.Status().Applied)
}

// watch attaches a device of the newest level, which wants all pushes.
func (a *alone) watch(conn replica.Conn, p *person) { a.step(p.watching(conn)) }

func (p *person) watching(conn replica.Conn) replica.Attach {
	return replica.Attach{Conn: conn, Sub: 1, Device: p.dev, Token: p.tok, Level: chat.NewestLevel,
		Reads: true, Live: true}
}

// command makes a call with the device's next number.
func (p *person) command(cmd chat.Command) replica.Call {
	p.next++
	return replica.Call{Conn: replica.Conn(100 + p.dev[0]), ID: p.next, Device: p.dev, Token: p.tok,
		DSeq: p.next - 1, Command: cmd}
}

func (p *person) query(q replica.Query) replica.Call {
	return replica.Call{Conn: 99, Device: p.dev, Token: p.tok, Query: q}
}

// changes are the activities that were pushed to a connection.
func changes(pushes []replica.Push, conn replica.Conn) (list []replica.ActivityChange) {
	for _, p := range pushes {
		if p.Conn == conn && p.Activity != nil {
			list = append(list, *p.Activity)
		}
	}
	return list
}

func replyTo(to string, root uint64, body string) chat.Send {
	return chat.Send{To: to, Body: body, ReplyTo: root, Placement: chat.InThread}
}

// list reads all pages of a list.
func (a *alone) list(p *person, q replica.ListMessages) (list []chat.Message) {
	a.t.Helper()
	for range 100 {
		r := a.ask(p, q)
		if r.Found == nil {
			a.t.Fatalf("%+v: %s", q, r.Code)
		}
		for _, hit := range r.Found.Hits {
			list = append(list, hit.Message)
		}
		if q.Before = r.Found.Next; q.Before == 0 {
			return list
		}
	}
	a.t.Fatalf("%+v has no last page", q)
	return nil
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// team is a trio at the newest level with stores, and an account for each name.
type team struct {
	*trio
	leader int
	people []*person
}

func newTeam(t *testing.T, names ...string) *team {
	c := &team{trio: newTrio(t, 0)}
	c.stored = true
	for i := range 9 {
		c.step(i/3, replica.Knows{Member: raft.ID(i%3 + 1), Level: chat.NewestLevel})
	}
	c.leader = c.lead()
	c.call(c.leader, replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
	c.pass(2 * time.Second)
	for i, name := range names {
		p := device(byte(i + 1))
		c.people = append(c.people, p)
		c.call(c.leader, p.command(chat.Signup{Name: name, Token: chat.Token(p.tok)}))
	}
	return c
}

func (c *team) call(at int, calls ...replica.Call) []replica.Reply {
	c.step(at, replica.Calls{List: calls})
	return slices.Clone(c.replies)
}

// Many people react to one message at once, each twice, and some pin it or reply to it. Each reaction counts once, and
// no change undoes another.
func TestReactionCountsOnce(t *testing.T) {
	names := strings.Fields("a b c d e f g h i j k l m n o p q r s t u v w x") // more than the leader looks up at once
	burst := func(people []*person) (calls []replica.Call) {
		react := chat.React{In: general, Seq: 1, Emoji: "👍"}
		for i, p := range people {
			other := []chat.Command{chat.Pin{In: general, Seq: 1}, replyTo(chat.General, 1, "yes"),
				chat.Follow{In: general, Seq: 1}}[i%3]
			calls = append(calls, p.command(react), p.command(other), p.command(react))
		}
		return calls
	}
	first := replica.History{With: chat.General, Limit: 1}
	check := func(t *testing.T, replies []replica.Reply, page *replica.Thread) {
		t.Helper()
		applied := 0
		for _, r := range replies {
			if r.Class == session.Applied {
				applied++
			}
		}
		a := page.Messages[0].Activity
		want(t, "applied, reactions, replies, pinned",
			fmt.Sprint(applied, len(a.Reactions), a.Reactions[0].Count, a.Replies, a.PinnedBy != ""), "72 1 24 8 true")
	}

	t.Run("in one batch", func(t *testing.T) {
		a, people := inTeam(t, names...)
		a.apply(people[0], chat.Send{To: chat.General, Body: "lunch?"})
		a.replies = nil
		a.step(replica.Calls{List: burst(people)})
		a.wait(time.Second)
		replies := a.replies
		check(t, replies, a.ask(people[0], first).Thread)
	})

	// The store reads at once, but each answer arrives after later changes were applied and stored.
	t.Run("with a slow store", func(t *testing.T) {
		a, people := inTeam(t, names...)
		for range 40 { // the place of the first is in a stored block
			a.apply(people[0], chat.Send{To: chat.General, Body: "lunch?"})
		}
		a.settle()
		held := new([]replica.Fetch)
		a.held = held
		a.replies = nil
		a.step(replica.Calls{List: burst(people)})
		var late []replica.Input
		for i := 0; len(*held)+len(late) > 0; i++ {
			a.held = nil
			late = append(late, a.perform(&replica.Output{Fetches: *held})...)
			*held = nil
			a.held = held
			next := i * 7 % len(late)
			in := late[next]
			late = slices.Delete(late, next, next+1)
			a.step(in)
			if i%10 == 0 {
				a.settle()
			}
		}
		a.held = nil
		a.wait(time.Second)
		replies := a.replies
		check(t, replies, a.ask(people[0], first).Thread)
	})

	// The leader is cut off in the middle, and everybody asks the next one again.
	t.Run("across a failover", func(t *testing.T) {
		c := newTeam(t, names...)
		c.call(c.leader, c.people[0].command(chat.Send{To: chat.General, Body: "lunch?"}))
		c.pass(time.Second)
		calls := burst(c.people)
		old := raft.ID(c.leader + 1)
		sent := 0
		c.loses = func(m *replica.PeerMessage) bool {
			if m.From == old && m.Raft != nil && len(m.Raft.Entries) > 0 {
				sent++
			}
			return sent > 40 && (m.From == old || m.To == old)
		}
		if n := len(c.call(c.leader, calls...)); n == 0 || n == len(calls) {
			t.Fatalf("the first leader has answered %d of %d calls", n, len(calls))
		}
		c.pass(5 * time.Second)
		c.loses = nil
		c.pass(time.Second)
		next := c.lead()
		want(t, "another server leads", next != c.leader, true)
		replies := c.call(next, calls...)
		c.pass(time.Second)
		for at := range c.machines {
			check(t, replies, c.call(at, c.people[0].query(first))[0].Thread)
		}
	})
}

// The root's author, those who are named and those who reply follow a thread. They hear of each reply at once, and find
// it in their lists later. Other members see the thread grow, and have nothing unread in it.
func TestFollowersHearOfEveryReply(t *testing.T) {
	a, people := inTeam(t, "ada", "bob", "cy", "dee", "eve")
	ada := people[0]
	bob := people[1]
	cy := people[2]
	dee := people[3]
	eve := people[4]
	for i, p := range people {
		a.watch(replica.Conn(10+i), p)
	}
	a.apply(ada, chat.Send{To: chat.General, Body: "@bob lunch?"}, chat.Send{To: chat.General, Body: "other"})
	a.apply(cy, replyTo(chat.General, 1, "me too"), replyTo(chat.General, 1, "@dee @channel"))
	a.apply(bob, chat.Follow{In: general, Seq: 1, Stop: true})
	a.apply(ada, chat.MarkThread{In: general, Root: 1, Seq: 4})
	a.apply(dee, replyTo(chat.General, 1, "coming"))
	for i, unread := range []string{"1 2 0 1", "1 2 - -", "0 0 1", "- 1 1", "- - -"} {
		var got []string
		for _, c := range changes(a.pushes, replica.Conn(10+i)) {
			got = append(got, map[bool]string{true: fmt.Sprint(c.Activity.Unread), false: "-"}[c.Activity.Following])
		}
		want(t, fmt.Sprint("unread replies in the pushes to person ", i), strings.Join(got, " "), unread)
	}

	followed := replica.ListMessages{Kind: replica.FollowedThreads}
	a.apply(eve, replyTo(chat.General, 2, "newer"))
	a.wantBodies(a.list(ada, followed), "other|@bob lunch?")
	a.apply(cy, replyTo(chat.General, 1, "newest"))
	a.settle()
	a.site.Crash()
	a.open()
	threads := a.list(ada, followed)
	a.wantBodies(threads, "@bob lunch?|other")
	want(t, "replies, unread", fmt.Sprint(threads[0].Activity.Replies, threads[0].Activity.Unread), "4 2")
	a.wantBodies(a.list(bob, followed), "")
	a.apply(dee, chat.ChangeRoom{Op: chat.LeaveRoom, Room: general})
	a.wantBodies(a.list(dee, followed), "")
}

// A newcomer to a private room finds nothing from before the join in a thread, a list or a push, unless
// the history is shared.
func TestNewcomerReadsNoPastThroughThreadsOrPins(t *testing.T) {
	a, people := inTeam(t, "ada", "bob")
	ada := people[0]
	bob := people[1]
	invite := chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}
	a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true}, invite,
		toOps("root @bob"), replyTo("#ops", 3, "early"), chat.Pin{In: ops, Seq: 3},
		chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "bob"}, invite) // so he has old entries in his lists
	a.watch(9, bob)
	reads := func(thread, shown, pins, mentions, followed string) {
		t.Helper()
		a.wantBodies(a.ask(bob, replica.History{With: "#ops", Root: 3}).Thread.Messages, thread)
		a.wantBodies(a.ask(bob, replica.History{With: "#ops", Root: 3, Latest: true}).Thread.Messages, thread)
		a.wantBodies(slices.DeleteFunc(a.ask(bob,
			replica.History{With: "#ops", WithoutReplies: true, Latest: true}).Thread.Messages,
			func(m chat.Message) bool { return m.Notice }), shown)
		a.wantBodies(a.list(bob, replica.ListMessages{Kind: replica.Pins, In: ops}), pins)
		a.wantBodies(a.list(bob, replica.ListMessages{Kind: replica.Mentions}), mentions)
		a.wantBodies(a.list(bob, replica.ListMessages{Kind: replica.FollowedThreads}), followed)
	}
	reads("", "", "", "", "")
	a.apply(ada, replyTo("#ops", 3, "late @bob"), chat.React{In: ops, Seq: 3, Emoji: "👍"})
	reads("late @bob", "", "", "late @bob", "")
	want(t, "pushed activities", len(changes(a.pushes, 9)), 0)
	for _, cmd := range []chat.Command{replyTo("#ops", 3, "me"), chat.Follow{In: ops, Seq: 3},
		chat.MarkThread{In: ops, Root: 3},
		chat.Pin{In: ops, Seq: 3, Remove: true}, chat.React{In: ops, Seq: 4, Emoji: "👍"}} {
		a.want(a.do(bob, cmd), session.Rejected, string(chat.NoSuchMessage))
	}

	a.apply(ada, chat.ConfigureRoom{Op: chat.ShareHistory, Room: ops})
	a.apply(bob, chat.Follow{In: ops, Seq: 3})
	reads("root @bob|early|late @bob", "root @bob", "root @bob", "late @bob|root @bob", "root @bob")
	a.apply(ada, chat.ConfigureRoom{Op: chat.HideHistory, Room: ops})
	reads("late @bob", "", "", "late @bob", "")
}

// Who is removed while a page or a list is read gets no reaction from after that.
func TestNoActivityFromAfterRemoval(t *testing.T) {
	for _, q := range []replica.Query{replica.History{With: "#ops"}, replica.History{With: "#ops", Root: 3},
		replica.ListMessages{Kind: replica.Mentions}} {
		a, people := inTeam(t, "ada", "bob")
		a.apply(people[0], chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true},
			chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, toOps("@bob"))
		a.settle()
		held := new([]replica.Fetch)
		a.held = held
		a.step(replica.Calls{List: []replica.Call{people[1].query(q)}})
		a.held = nil
		a.apply(people[0], chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "bob"},
			chat.React{In: ops, Seq: 3, Emoji: "👍"})
		a.held = held
		a.replies = nil
		a.answerHeld()
		if r := a.replies[0]; r.Thread != nil || (r.Found != nil && len(r.Found.Hits) > 0) {
			t.Errorf("%+v is answered with %+v %+v", q, r.Thread, r.Found)
		}
	}
}

// A deleted message loses its reactions, its pin and its mentions. Its thread stays, and counts the replies that remain.
func TestUnsentMessageKeepsOnlyItsThread(t *testing.T) {
	a, people := inTeam(t, "ada", "bob")
	ada := people[0]
	bob := people[1]
	a.apply(ada, chat.Send{To: chat.General, Body: "@bob"}, chat.React{In: general, Seq: 1, Emoji: "👍"},
		chat.Pin{In: general, Seq: 1},
		replyTo(chat.General, 1, "one"), replyTo(chat.General, 1, "two"), chat.Unsend{In: general, Seq: 1},
		chat.Unsend{In: general, Seq: 2})
	a.settle()
	thread := a.ask(bob, replica.History{With: chat.General, Root: 1}).Thread.Messages
	a.wantBodies(thread, "||two")
	want(t, "reactions, pin, replies",
		fmt.Sprintf("%v %q %d", thread[0].Activity.Reactions, thread[0].Activity.PinnedBy, thread[0].Activity.Replies),
		`[] "" 1`)
	want(t, "placement of a reply that was taken back", thread[1].Placement, chat.InThread)
	want(t, "pins", len(a.list(bob, replica.ListMessages{Kind: replica.Pins, In: general})), 0)
	want(t, "mentions", len(a.list(bob, replica.ListMessages{Kind: replica.Mentions})), 0)
}

// The pages of a list have each message once and in order, also while the store still has rows that were
// deleted or moved.
func TestListsArePagedPastDeletedRows(t *testing.T) {
	a, people := inTeam(t, "ada", "bob")
	ada := people[0]
	bob := people[1]
	for seq := uint64(1); seq <= 9; seq++ {
		a.apply(ada, chat.Send{To: chat.General, Body: fmt.Sprint(seq, " @bob")}, chat.Pin{In: general, Seq: seq})
		a.apply(bob, chat.Follow{In: general, Seq: seq})
	}
	a.settle()
	for _, seq := range []uint64{9, 8, 7, 4} {
		a.apply(ada, chat.Edit{In: general, Seq: seq, Body: "edited"}, chat.Pin{In: general, Seq: seq, Remove: true})
		a.apply(bob, chat.Follow{In: general, Seq: seq, Stop: true})
	}
	a.apply(ada, replyTo(chat.General, 2, "10 @bob"), chat.Pin{In: general, Seq: 10})
	for _, stored := range []bool{false, true} {
		want(t, "all is stored", a.m.Status().Durable == a.m.Status().Applied, stored)
		for kind, numbers := range map[replica.ListKind]string{
			replica.Pins: "[10 6 5 3 2 1]", replica.Mentions: "[10 6 5 3 2 1]", replica.FollowedThreads: "[2 6 5 3 1]",
		} {
			for limit := 1; limit <= 10; limit++ {
				got := seqs(a.list(bob, replica.ListMessages{Kind: kind, In: general, Limit: limit}))
				want(t, fmt.Sprintf("list %d in pages of %d", kind, limit), fmt.Sprint(got), numbers)
			}
		}
		a.settle()
	}
}

// callWithLostRow makes a call while the store leaves a row of a table out of its answers. It gives what the last
// answer leads to.
func (a *alone) callWithLostRow(table string, call replica.Call) replica.Output {
	a.held = new([]replica.Fetch)
	a.step(replica.Calls{List: []replica.Call{call}})
	out := replica.Output{Fetches: *a.held}
	for a.held = nil; len(out.Fetches) > 0; {
		in := a.perform(&replica.Output{Fetches: out.Fetches})[0].(replica.Fetched)
		for i, set := range in.Rows.Sets {
			if len(set) > 0 && set[0].Table.Name == table {
				in.Rows.Sets[i] = slices.Delete(slices.Clone(set), len(set)/2, len(set)/2+1)
			}
		}
		out = replica.Output{}
		a.m.Step(a.now, in, &out)
	}
	return out
}

// A server whose store has lost an activity, a reply or a run of replies stops. It does not answer without them.
func TestLostActivityIsNoticed(t *testing.T) {
	for table, q := range map[string]replica.History{
		"activity": {}, "reply": {Root: 1}, "reply_run": {WithoutReplies: true},
	} {
		a, people := inTeam(t, "ada")
		reply := replyTo(chat.General, 1, "reply")
		a.apply(people[0], chat.Send{To: chat.General, Body: "root"}, reply, reply, reply)
		a.settle()
		q.With = chat.General
		out := a.callWithLostRow(table, people[0].query(q))
		if out.Fatal == "" || len(out.Replies) > 0 {
			t.Errorf("without a row of %s: fatal %q and %d replies", table, out.Fatal, len(out.Replies))
		}
	}
}

// A client of an older level gets no push that it has not asked for, replies as messages, and groups only as texts that
// say to upgrade.
func TestOlderClientsAndNewFeatures(t *testing.T) {
	for level, bodies := range map[uint8]string{
		chat.FirstLevel: "root|reply|ada: all three [upgrade parley to see this]",
		chat.Rooms:      "root|reply|ada: all three [upgrade parley to see this]",
		chat.Teams:      "root|reply|all three",
	} {
		a, people := inTeam(t, "ada", "bob", "cy")
		ada := people[0]
		bob := people[1]
		in := chat.Where{Name: "bob"}
		a.watch(8, ada)
		a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Level: level, Reads: true})
		a.apply(ada, chat.Send{To: "bob", Body: "root"}, replyTo("bob", 1, "reply"),
			chat.React{In: in, Seq: 1, Emoji: "👍"}, chat.Pin{In: in, Seq: 1},
			chat.Send{To: "bob,cy", Body: "all three"})
		a.apply(bob, chat.MarkRead{In: chat.Where{Name: "ada,cy"}, Seq: 1})
		a.ask(ada, replica.Typing{In: in})
		want(t, "activities pushed to the newer client", len(changes(a.pushes, 8)), 3)
		a.pushes = slices.DeleteFunc(a.pushes, func(p replica.Push) bool { return p.Conn != 9 })
		a.wantBodies(a.pushedMessages(), bodies)
		want(t, "what the reply quotes", a.pushedMessages()[1].ReplyTo, 1)
		for _, p := range a.pushes {
			needsTeams := p.Room != "" || (p.Read != nil && p.Read.Group)
			if p.Activity != nil || p.Typist != nil || (level < chat.Teams && needsTeams) {
				t.Errorf("level %d gets %+v", level, p)
			}
		}
		want(t, "queued events", a.ask(bob, replica.Whoami{}).Identity.Queued, 3)
		want(t, "conversations without and with groups",
			fmt.Sprint(len(a.ask(bob, replica.ListConversations{}).Listing.Conversations),
				len(a.ask(bob, replica.ListConversations{Groups: true}).Listing.Conversations),
				len(a.ask(bob, replica.ListRooms{}).Listing.Conversations)), "2 3 1")
	}
}

// A client of version 0.2 that watches a room by its name hears of a rename under that name.
func TestOlderClientHearsOfARename(t *testing.T) {
	for level, rooms := range map[uint8]string{chat.Rooms: "[#old #new]", chat.Teams: "[#new #new]"} {
		a, people := inTeam(t, "ada")
		ada := people[0]
		room := chat.Where{Name: "#old"}
		a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: room})
		a.step(replica.Attach{Conn: 9, Sub: 1, Device: ada.dev, Token: ada.tok, Level: level, After: 1})
		a.apply(ada, chat.ConfigureRoom{Op: chat.RenameRoom, Room: room, Name: "#new"},
			chat.Send{To: "#old", Body: "renamed the room from #a to #b"})
		var got []string
		for _, p := range a.pushes {
			got = append(got, p.Room)
		}
		want(t, "the rooms of the pushes", fmt.Sprint(got), rooms)
	}
}
