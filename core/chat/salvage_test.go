package chat

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/core/row"
	"parley/internal/testing/tier"
)

// Whichever rows of a store are damaged, what is made of the others loads, points at nothing that is missing, and has
// every row that can stand, as it was.
func TestSoundRowsStand(t *testing.T) { rapid.Check(t, soundRowsStand(false)) }

// The same holds with rooms, read marks and edits. The cases are always the same, unless -rapid.seed names others.
func TestSoundRoomsStand(t *testing.T) {
	tier.Slow(t)
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" {
		_ = seed.Set("1")
		defer seed.Set("0")
	}
	rapid.Check(t, soundRowsStand(true))
}

func soundRowsStand(rooms bool) func(*rapid.T) {
	return func(t *rapid.T) {
		w, said := spoken(t, true, rooms)
		all := w.store.all()
		gone := map[string]bool{}
		share := rapid.SampledFrom([]int{0, 1, 5, 50, 95}).Draw(t, "percent gone")
		left := SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index}
		for _, r := range all {
			if rapid.IntRange(0, 99).Draw(t, "row") < share {
				gone[storeKey(r)] = true
			} else {
				left.Rows = append(left.Rows, r)
			}
		}
		if rapid.Bool().Draw(t, "the log is there") {
			left.LoggedMessages = said
		}
		if len(gone) > 0 && rapid.Bool().Draw(t, "nothing says how far it was applied") {
			if left.Applied = MinAppliedIndex(left.Rows); left.Applied > w.at.Index {
				t.Fatalf("applied up to %d, and taken for %d", w.at.Index, left.Applied)
			}
		}
		rows, lost := Salvage(left)
		for _, r := range rows { // the next entry may make an account, too, and messages
			if (r.Table == accountTable && uint64(r.Values[0].Int) > left.Applied) ||
				(r.Table == messageTable && uint64(r.Values[0].Int)>>placeBits > left.Applied) {
				t.Fatalf("%s is of an entry behind %d", storeKey(r), left.Applied)
			}
		}
		if len(gone) == 0 && (len(lost) > 0 || !slices.EqualFunc(rows, all, same)) {
			t.Fatalf("nothing was damaged, and %v is lost", lost)
		}
		got := stands(t, rows)
		for _, r := range left.Rows {
			if now, ok := got[storeKey(r)]; (!ok || !same(now, r)) && mustStand(r, gone) {
				t.Fatalf("%s was sound, and is now %v, there: %t\nlost: %v", storeKey(r), now.Values, ok, lost)
			}
		}
	}
}

// When nothing records which entry sent a lost message, it must not get the text of another conversation.
func TestSoundKeepsConversationsApart(t *testing.T) {
	w := newWorld(t)
	w.signup("ada", "bob", "eve")
	left := SurvivingRows{Settings: w.s.Settings(), LoggedMessages: map[uint64]LoggedMessage{}}
	for _, cmd := range []Send{{To: "bob", Body: "one"}, {To: "eve", Body: "secret"}, {To: "bob", Body: "two"},
		{To: "bob", Body: "three"}} {
		w.must(dev("ada"), cmd)
		left.LoggedMessages[w.at.Index] = LoggedMessage{Device: dev("ada"), Send: cmd, Date: -1}
	}
	w.flush()
	left.Applied = w.at.Index
	left.Rows = slices.Concat(w.store.rows(accountTable), w.store.rows(deviceTable))
	for _, r := range w.store.rows(messageTable) {
		if msg, _ := MessageOf(r); msg.Body == "one" || msg.Body == "three" {
			left.Rows = append(left.Rows, r)
		}
	}
	rows, _ := Salvage(left)
	var bodies []string
	for _, r := range stands(t, rows).sorted()[messageTable] {
		msg, _ := MessageOf(r)
		bodies = append(bodies, msg.Body)
		equal(t, "the date comes from the log", msg.Date == -1, false)
	}
	equal(t, "the salvaged messages", strings.Join(bodies, ", "), "one, "+lostBody+", three")
}

// A lost message may be given the index of a message in another conversation. Reports and mentions of that index are
// dropped, so that they don't point at the wrong message.
func TestSoundDropsRowsOfGuessedIndexes(t *testing.T) {
	w := withLimits(t)
	w.send("ada", "eve", "first")
	w.inRoom("ada", "#a", CreateRoom, InviteMember)
	w.send("ada", "eve", "before")
	inRoom := w.send("ada", "#a", "@bob lost")
	guessed := w.at.Index
	direct := w.send("ada", "eve", "lost")
	w.send("ada", "eve", "after")
	kept := w.send("ada", "#a", "@bob kept")
	keptIndex := w.at.Index
	for _, sent := range []Result{inRoom, kept} {
		w.must(dev("bob"), ReportMessage{In: Where{Name: "#a"}, Seq: sent.Seq})
	}
	left := slices.Concat(w.store.rows(accountTable), w.store.rows(reportTable), w.store.rows(mentionTable))
	for _, r := range w.store.rows(messageTable) {
		if msg, _ := MessageOf(r); !strings.HasSuffix(msg.Body, "lost") {
			left = append(left, r)
		}
	}
	rows, _ := Salvage(SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index, Rows: left})
	salvaged := stands(t, rows)
	isMisplaced := slices.ContainsFunc(salvaged.rows(messageTable), func(r row.Row) bool {
		msg, _ := MessageOf(r)
		return msg.Index == guessed && msg.Conversation == direct.Conversation
	})
	equal(t, "the lost direct message has the index of the lost room message", isMisplaced, true)

	for _, table := range []*row.Table{reportTable, mentionTable} {
		column := slices.IndexFunc(table.Columns, func(c row.Column) bool { return c.Name == "message" })
		indexes := func(st store) (list []uint64) {
			for _, r := range st.rows(table) {
				list = append(list, uint64(r.Values[column].Int))
			}
			return list
		}
		t.Run(table.Name, func(t *testing.T) {
			equal(t, "before", fmt.Sprint(indexes(w.store)), fmt.Sprint([]uint64{guessed, keptIndex}))
			equal(t, "after", fmt.Sprint(indexes(salvaged)), fmt.Sprint([]uint64{keptIndex}))
		})
	}
}

// spoken is a world in which people have said something, and may leave.
func spoken(t *rapid.T, leave, rooms bool) (*world, map[uint64]LoggedMessage) {
	w := newWorld(t, func(s *Settings) {
		s.MultiLogin = rapid.Bool().Draw(t, "multi")
		s.MaxQueue = rapid.SampledFrom([]int{3, 40, 100_000}).Draw(t, "queue")
	})
	said := map[uint64]LoggedMessage{}
	people := []string{"ada", "bob", "eve"}
	w.signup(people...)
	if rooms {
		w.raiseToRooms()
	}
	for range rapid.IntRange(0, 150).Draw(t, "commands") {
		from, to := rapid.SampledFrom(people).Draw(t, "from"), rapid.SampledFrom(people).Draw(t, "to")
		if rooms {
			w.do(dev(from), randomRoomCommand(w.s, func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "room") }))
			to = rapid.SampledFrom([]string{to, General}).Draw(t, "in")
		}
		switch rapid.IntRange(0, 19).Draw(t, "command") {
		case 0:
			w.heard(dev(from), rapid.Uint64Range(0, 300).Draw(t, "cursor"))
		case 1:
			if leave && from == "eve" {
				w.do(dev(from), DeleteAccount{})
			}
		default:
			cmd := Send{To: to, Body: fmt.Sprint("word ", w.at.Index)}
			if w.do(dev(from), cmd).Code == OK {
				said[w.at.Index] = LoggedMessage{Device: dev(from), Send: cmd, Time: w.at.Time, Date: w.at.Date}
			}
		}
	}
	w.flush()
	return w, said
}

// randomRoomCommand draws a command that has a fair chance; draw(n) is below n.
func randomRoomCommand(s *State, draw func(n int) int) Command {
	in := Where{Name: []string{"#a", "#A", "#b"}[draw(3)]}
	if n := len(s.rooms.all) - 1; n > 0 && draw(6) == 0 { // all but #general
		in.ID = s.rooms.all[1+draw(n)].thread.id
	}
	seq := uint64(0)
	user := []string{"ada", "bob", "eve", "nobody"}[draw(4)]
	if r := s.rooms.find(in); r != nil {
		seq = uint64(max(int(r.thread.last)+1-draw(5), 0))
	}
	switch draw(10) {
	case 0, 1, 2:
		return Send{To: in.Name, Body: "@" + user, ReplyTo: seq * bit(draw(4) == 0)}
	case 3:
		return Edit{In: in, Seq: seq, Body: "edited"}
	case 4:
		return Unsend{In: in, Seq: seq}
	case 5:
		return MarkRead{In: in, Seq: seq, Back: draw(2) == 0}
	case 6:
		return ChangeRoom{Op: InviteMember, Room: in, User: user}
	}
	return ChangeRoom{Op: RoomOp(1 + draw(8)), Room: in, User: user, Private: draw(2) == 0, Owner: draw(2) == 0}
}

func (st store) all() (list []row.Row) {
	for _, t := range Tables() {
		list = append(list, st.rows(t)...)
	}
	return list
}

func same(a, b row.Row) bool { return a.Table == b.Table && slices.Equal(a.Values, b.Values) }

// stands loads rows, and follows everything that points at a message.
func stands(t rapid.TB, rows []row.Row) store {
	s := New(Settings{})
	st := store{}
	messages := map[uint64]row.Row{}
	for _, r := range rows {
		if _, twice := st[storeKey(r)]; twice {
			t.Fatalf("%s is there twice", storeKey(r))
		}
		st[storeKey(r)] = r
		if r.Table == messageTable {
			messages[uint64(r.Values[0].Int)>>placeBits] = r
		}
	}
	if err := s.Load(st.hot()); err != nil {
		t.Fatal(err)
	}
	message := func(index uint64, id ConversationID, seq uint64) {
		r, ok := messages[index]
		if !ok {
			t.Fatalf("message %d of %d, of entry %d, is not there", seq, id, index)
		}
		if msg, err := MessageOf(r); err != nil || msg.Conversation != id || msg.Seq != seq {
			t.Fatalf("%+v stands where message %d of %d belongs: %v", msg, seq, id, err)
		}
	}
	threads := slices.Clone(s.conversations)
	for _, r := range s.rooms.all {
		threads = append(threads, &r.thread)
	}
	byKey := st.sorted()
	for _, c := range threads {
		storedMessages(t, s, byKey, c.id, c.erasedPart().swept+1, c.last)
	}
	for _, a := range s.byKey {
		events, err := keptEvents(s, st, a)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			if s.threadOf(e.Conversation) == nil {
				t.Fatalf("event %+v of an unknown conversation", e)
			}
			if e.MessageIndex() != 0 && e.From > s.erasure.ErasedThrough(e.Conversation) {
				message(e.MessageIndex(), e.Conversation, e.From)
			}
		}
	}
	return st
}

// mustStand says whether nothing that r depends on is gone.
func mustStand(r row.Row, gone map[string]bool) bool {
	if r.Table == editedTable { // it goes with its edit
		r.Table = editTable
		return !gone[storeKey(r)]
	}
	lacks := func(table string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(gone)), func(key string) bool {
			return strings.HasPrefix(key, table+" ")
		})
	}
	switch r.Table {
	case threadTable: // if the end is not known, the last places move into the row that is made anew
		return !lacks("room") && !lacks("conversation")
	case membershipTable:
		return !lacks("account") && !lacks("mailbox") && !lacks("feed")
	case readMarkerTable:
		return !lacks("account") && !lacks("membership") && !lacks("room") && !lacks("conversation")
	case settingTable:
		return !lacks("setting")
	case mailboxTable: // its leases name devices
		return !lacks("account") && !lacks("mailbox") && !lacks("feed") && !lacks("device")
	case feedTable, deviceTable, conversationTable: // what is deferred is announced when a feed begins anew
		return !lacks("account") && !lacks("mailbox") && !lacks("feed")
	}
	return true
}

// A message that is lost from the rows, and not from the log, is there as it was, if its author's device is.
func TestTheLogHasLostMessages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, said := spoken(t, false, false)
		all := w.store.all()
		left := SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index, LoggedMessages: said}
		for _, r := range all {
			if r.Table != messageTable {
				left.Rows = append(left.Rows, r)
			}
		}
		rows, lost := Salvage(left)
		for i, r := range all {
			if i >= len(rows) || !same(r, rows[i]) {
				t.Fatalf("%s is another; lost: %v", storeKey(r), lost)
			}
		}
	})
}

// A bot's message whose row is lost comes back from the log, also if it was a command inside a post.
func TestSoundFindsCarriedMessageInTheLog(t *testing.T) {
	w := atNewest(t)
	w.signup("ada")
	w.operated(CreateBot{"ci", botHash}, OK)
	post := Post{Hash: botHash, Date: 7, Command: string(EncodeCommand(Send{To: "ada", Body: "deployed"}))}
	w.operated(post, OK)
	w.flush()
	said, _ := LoggedMessageOf(post, DeviceID{}, w.at.Time, w.at.Date)
	rows, lost := Salvage(SurvivingRows{Applied: w.at.Index, LoggedMessages: map[uint64]LoggedMessage{w.at.Index: said},
		Rows: slices.DeleteFunc(w.store.all(), func(r row.Row) bool { return r.Table == messageTable })})
	equal(t, "losses", len(lost), 0)
	equal(t, "the row is as it was",
		slices.EqualFunc(stands(t, rows).rows(messageTable), w.store.rows(messageTable), sameRow), true)
}
