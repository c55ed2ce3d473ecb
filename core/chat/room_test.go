package chat

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"parley/core/row"
)

var (
	general = Where{Name: General}
	people  = []string{"ada", "bob", "eve"}
)

// withRooms is a world of ada, bob and eve, with rooms in force.
func withRooms(t failer, change ...func(*Settings)) *world {
	w := newWorld(t, change...)
	w.raiseToRooms()
	w.signup(people...)
	return w
}

func (w *world) raiseToRooms() {
	w.internal(Raise{Level: Rooms})
	w.at.Level = Rooms
}

// stored reads a message as the leader does for evidence.
func (w *world) stored(d DeviceID, in Where, seq uint64) *Message {
	id := w.s.ConversationToRead(w.s.Whoami(d).UID, in, seq)
	for _, r := range w.store {
		if r.Table == messageTable && r.Values[1].Int == int64(id) && r.Values[2].Int == int64(seq) {
			msg, _ := MessageOf(r)
			return &msg
		}
	}
	return nil
}

func (w *world) summary(name string, in Where) Summary {
	sum, _ := w.s.Find(w.uid(name), in)
	return sum
}

// crowd is a town with rooms in force, and a way to give commands without the checks of a world.
func crowd(n int) (*State, func(who int, cmd Command) *Outcome) {
	s, ids, at := town(n, 0)
	ids = append(ids, dev("newcomer"))
	var out Outcome
	at.Index++
	at.Level = Rooms
	s.ApplyInternal(at, Raise{Level: Rooms}, &out)
	return s, func(who int, cmd Command) *Outcome {
		at.Index++
		out.Reset()
		s.Apply(at, ids[who], cmd, Evidence{}, &out)
		return &out
	}
}

// Accounts from before rooms and new ones are in #general. Deleted ones leave it. Only an administrator
// can make it anew.
func TestGeneral(t *testing.T) {
	w := newWorld(t)
	w.signup("ada", "eve")
	w.raiseToRooms()
	w.signup("bob")
	equal(t, "events of a signup", len(w.out.Events), 0)
	w.send("eve", "#General", "bye")
	equal(t, "events", len(w.out.Events), 3)
	w.must(dev("eve"), DeleteAccount{})
	equal(t, "members", w.summary("bob", general).Members, 2)
	w.refused(dev("ada"), ChangeRoom{Op: ArchiveRoom, Room: general}, NotAllowed)
	w.internal(ByOperator{Seq: 1, Command: SetRole{Name: "ada", Admin: true}})
	w.must(dev("ada"), ChangeRoom{Op: ArchiveRoom, Room: general})
	w.refused(dev("bob"), ChangeRoom{Op: CreateRoom, Room: general}, NotAllowed)
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: general, Private: true})
	w.signup("cat")
	w.refused(dev("cat"), Send{To: General, Body: "hi"}, NoSuchRoom)
	w.reload()
}

// A full room refuses a join, but no signup. Memberships are bounded for an account and for the cluster.
func TestRoomLimits(t *testing.T) {
	s, do := crowd(MaxMembers)
	equal(t, "signup", do(MaxMembers, Signup{Name: "late"}).Result.Code, OK)
	equal(t, "join", do(MaxMembers, ChangeRoom{Op: JoinRoom, Room: general}).Result.Code, RoomFull)
	equal(t, "events", len(do(0, Send{To: General, Body: "hi"}).Events), MaxMembers)
	for i := 1; i < MaxRoomsPerAccount; i++ {
		equal(t, "create", do(0, ChangeRoom{Op: CreateRoom, Room: Where{Name: fmt.Sprint("#", i)}}).Result.Code, OK)
	}
	equal(t, "one more", do(0, ChangeRoom{Op: CreateRoom, Room: Where{Name: "#x"}}).Result.Code, TooManyRooms)
	equal(t, "check", s.Check(), nil)
	s.rooms.memberships = MaxMemberships
	equal(t, "in a full cluster", do(1, ChangeRoom{Op: JoinRoom, Room: Where{Name: "#1"}}).Result.Code, TooManyRooms)
}

// Names, topics and bodies are checked, and so is the id that a sender means.
func TestRoomRefusesBadInput(t *testing.T) {
	w := withRooms(t)
	for _, name := range []string{"", "#", "ops", "##ops", "#a b", "#" + strings.Repeat("x", 33)} {
		w.refused(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: name}}, BadName)
	}
	bob := Where{Name: "#bob"}
	w.refused(dev("ada"), ChangeRoom{Op: CreateRoom, Room: bob, Topic: "\xff"}, BadText)
	id := w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: bob}).Conversation
	w.refused(dev("ada"), ChangeRoom{Op: SetTopic, Room: bob, Topic: strings.Repeat("x", MaxTopic+1)}, TooLarge)
	w.refused(dev("ada"), Send{To: "#bob", ToUID: UID(id) + 1, Body: "hi"}, NoSuchRoom)
	w.refused(dev("ada"), Send{To: "#bob", ToUID: UID(id)}, Empty)
	w.refused(dev("ada"), Edit{In: bob, Seq: 1}, Empty)
}

// Neither talk in rooms nor invitations fill the queue of somebody who is away. One event then says what was missed.
func TestHolidayClosesNoInbox(t *testing.T) {
	w := withRooms(t, queue(600))
	trap := Where{Name: "#trap"}
	w.must(dev("eve"), ChangeRoom{Op: CreateRoom, Room: trap})
	for range 300 {
		w.send("ada", General, "hi")
	}
	for range 10 {
		w.must(dev("eve"), ChangeRoom{Op: InviteMember, Room: trap, User: "bob"})
		w.must(dev("eve"), ChangeRoom{Op: RemoveMember, Room: trap, User: "bob"})
	}
	w.send("ada", "bob", "direct")
	equal(t, "queued", w.s.Whoami(dev("bob")).Queued, RoomQueue+1)
	w.heard(dev("bob"), 2)
	e := w.out.Events[0]
	equal(t, "events", fmt.Sprint(len(w.out.Events), e.Kind, e.From, e.To), fmt.Sprint(1, CatchUpEvent, 257, 300))
}

// Who is blocked can neither invite nor mention, and does not notice.
func TestBlocksInRooms(t *testing.T) {
	w := withRooms(t)
	w.send("eve", "bob", "hi")
	w.must(dev("bob"), Block{"eve"})
	w.must(dev("eve"), Edit{In: Where{Name: "bob"}, Seq: 1, Body: "rude"})
	equal(t, "events of the edit", len(w.out.Events), 1)
	w.must(dev("eve"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#x"}})
	w.must(dev("eve"), ChangeRoom{Op: InviteMember, Room: Where{Name: "#x"}, User: "bob"})
	w.send("eve", General, "@bob")
	list, _ := w.s.Conversations(w.uid("bob"), 0, 10)
	equal(t, "listed", fmt.Sprintln(len(list), list[0].Name, list[0].Unread, list[0].Mentions), "1 #general 1 0\n")
}

// Lists come in pages, and leave out what the account may not read.
func TestListsOfConversations(t *testing.T) {
	w := withRooms(t)
	w.send("ada", "bob", "hi")
	others := w.send("ada", "eve", "hi").Conversation
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#hidden"}, Private: true})
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#Zoo"}})
	w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#bobs"}, Private: true})
	bob := w.uid("bob")
	names := ""
	for page, more := []Summary{{}}, true; more; names += page[0].Name + " " {
		page, more = w.s.Conversations(bob, page[0].ID, 1)
	}
	for page, more := []Summary{{}}, true; more; names += page[0].Name + " " {
		page, more = w.s.rooms.ListRooms(bob, page[0].Name, 1)
	}
	equal(t, "conversations, then rooms", names, "#general ada #bobs #bobs #general #Zoo ")
	equal(t, "a conversation of others", w.summary("bob", Where{ID: others}), Summary{})
}

// Unread are the messages of others behind the mark, in a room as in a direct conversation. The 33rd own message behind
// the mark moves it to the oldest.
func TestUnreadCounts(t *testing.T) {
	for _, to := range [][2]string{{General, General}, {"bob", "ada"}} {
		w := withRooms(t)
		in := Where{Name: to[0]}
		draw := rand.New(rand.NewPCG(1, 2)).IntN
		var read uint64
		var own []uint64 // behind the mark
		for last := uint64(1); last <= 400; last++ {
			who := draw(2)
			w.send(people[who], to[who], "x")
			if who == 0 {
				own = append(own, last)
			}
			if len(own) == 33 {
				read = own[0]
				own = own[1:]
			}
			got := w.summary("ada", in)
			equal(t, "mark, unread, position", [3]uint64{got.Read, got.Unread, got.LastIndex},
				[3]uint64{read, last - read - uint64(len(own)), w.at.Index})
			if last%150 == 0 {
				read = w.must(dev("ada"), MarkRead{In: in, Seq: math.MaxUint64}).Seq
				own = nil
				equal(t, "mark", read, last)
			}
			if last%23 == 0 {
				w.s = w.reload().Clone()
			}
		}
	}
}

// What was said before there were read marks counts as read. A direct message writes no row for them.
func TestDirectMessageWritesNoFurtherRow(t *testing.T) {
	w := newWorld(t)
	w.signup("ada", "bob")
	w.send("ada", "bob", "old")
	w.raiseToRooms()
	w.send("ada", "bob", "new")
	w.send("bob", "ada", "own")
	equal(t, "unread", w.summary("bob", Where{Name: "ada"}).Unread, 1)
	equal(t, "rows", len(w.store.rows(readMarkerTable)), 0)
}

// A mention is '@' and a whole name, and no part of an address. It counts once for each message.
func TestMentions(t *testing.T) {
	w := withRooms(t)
	for body, want := range map[string]bool{
		"@bob": true, "hi @BOB.": true, "(@bob), @bob": true, "你好@bob": true, "@@bob": true,
		"bob": false, "@bobby": false, "@bob.smith": false, "me@bob": false, "@": false,
	} {
		equal(t, body, Mentions(body, "Bob"), want)
		seq := w.send("ada", General, body).Seq
		equal(t, "count of "+body, w.summary("bob", general).Mentions, bit(want))
		w.must(dev("bob"), MarkRead{In: general, Seq: seq})
	}
}

// A message that is taken back leaves its chain value, and no text in any row. After a day memory forgets it.
func TestUnsendLeavesNoText(t *testing.T) {
	w := withRooms(t)
	in := Where{Name: "bob"}
	sent := w.send("ada", "bob", "secret")
	equal(t, "without evidence", w.try(dev("ada"), Unsend{In: in, Seq: 1}, Evidence{}).Code, Retry)
	w.refused(dev("bob"), Unsend{In: Where{Name: "ada"}, Seq: 1}, NotAllowed)
	w.must(dev("ada"), Edit{In: in, Seq: 1, Body: "another secret"})
	w.must(dev("ada"), Unsend{In: in, Seq: 1})
	equal(t, "events", len(w.out.Events), 2)
	equal(t, "text in rows", strings.Contains(string(packed(w.store.all())), "secret"), false)
	equal(t, "chain", w.stored(dev("ada"), in, 1).Chain, sent.Chain)
	w.s = w.reload()
	w.refused(dev("ada"), Edit{In: in, Seq: 1, Body: "back"}, Unsent)
	w.at.Time += EditWindowNs
	w.heard(dev("ada"), 0)
	equal(t, "remembered", len(w.store.rows(unsentTable)), 0)
	w.refused(dev("ada"), Edit{In: in, Seq: 1, Body: "back"}, TooLate)
}

// A device that was unused for 30 days gives its place to a new one.
func TestAbandonedDeviceGivesWay(t *testing.T) {
	w := withRooms(t, multi, devices(2))
	w.login(dev("phone"), "ada")
	w.refused(dev("tablet"), Login{Name: "ada"}, TooManyDevices)
	w.at.Time += abandonedNs
	w.must(dev("ada"), Void{})
	w.login(dev("tablet"), "ada")
	equal(t, "closed", w.closed(), "phone")
}

// busyRooms is a world with rows in all tables of rooms.
func busyRooms(t failer) *world {
	w := withRooms(t, queue(4))
	for _, to := range []string{General, "bob"} {
		w.send("ada", to, "@bob")
		w.send("ada", to, "@bob")
		w.must(dev("ada"), Unsend{In: Where{Name: to}, Seq: 1})
		w.must(dev("ada"), MarkRead{In: Where{Name: to}, Seq: 1})
	}
	return w
}

// Rows of rooms that Apply cannot have written do not load.
func TestLoadRefusesBadRoomRows(t *testing.T) {
	for _, c := range []struct {
		table  *row.Table
		column int
		value  row.Value
	}{
		{roomTable, 1, row.I(9)}, {roomTable, 2, row.I(2)}, {roomTable, 5, row.S("general")},
		{roomTable, 7, row.S("short")},
		{membershipTable, 1, row.I(1)}, {membershipTable, 2, row.I(9)}, {membershipTable, 3, row.I(9)},
		{membershipTable, 4, row.I(1)},
		{readMarkerTable, 1, row.I(1)}, {readMarkerTable, 2, row.I(9)}, {readMarkerTable, 3, row.S("\x01\x00")},
		{readMarkerTable, 4, row.S("\x09")},
	} {
		w := busyRooms(t)
		w.store.rows(c.table)[0].Values[c.column] = c.value
		if New(Settings{}).Load(w.store.hot()) == nil {
			t.Errorf("%s loads with %s = %v", c.table.Name, c.table.Columns[c.column].Name, c.value)
		}
	}
}

// The memory that a million memberships take, and the time to load and check them: just joined, and with as many own
// messages and mentions as are kept.
func BenchmarkMillionMemberships(b *testing.B) {
	for _, kept := range []int{0, MaxRememberedSeqs} {
		b.Run(fmt.Sprint("kept=", kept), func(b *testing.B) {
			s, do := crowd(MaxMembers)
			before := heapBytes()
			for i := 1; i < MaxRoomsPerAccount; i++ {
				in := Where{Name: fmt.Sprint("#", i)}
				do(0, ChangeRoom{Op: CreateRoom, Room: in})
				var seqs []uint64
				for range kept {
					seqs = append(seqs, do(0, Send{To: in.Name, Body: "x"}).Result.Seq)
				}
				for _, a := range s.accounts[1:] {
					m := s.rooms.join(s.rooms.find(in), a)
					m.ownSeqs = encodeNumberSet(seqs, kept)
					m.mentions = encodeNumberSet(seqs, kept)
				}
				s.Flush(nil)
			}
			memory := heapBytes() - before
			var rows []row.Row
			s.hotRows(func(r row.Row) { rows = append(rows, r) })
			rows = inOrder(rows)
			for b.Loop() {
				if err := s.Load(rows); err != nil || s.rooms.memberships != MaxMemberships {
					b.Fatal(s.rooms.memberships, err)
				}
			}
			b.ReportMetric(memory/1e6, "MB")
		})
	}
}

func heapBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
