package chat

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func (w *world) raiseToCounts() {
	w.internal(Raise{Level: Teams})
	w.at.Level = Teams
}

// counted gathers the evidence of a MarkRead as the leader does. mine says of each message whether the caller wrote it.
func (w *world) counted(name string, c MarkRead, mine []bool) Evidence {
	own := w.s.OwnCountRange(w.uid(name), c)
	for _, is := range mine[own.After:own.To] {
		own.Own += bit(is)
	}
	ev, err := DecodeEvidence(AppendEvidence(nil, Evidence{Own: own}))
	if err != nil {
		w.t.Fatalf("decode %+v: %v", own, err)
	}
	return ev
}

// Unread are exactly the messages of others behind the mark, wherever it is put: before more own messages than are
// kept, before a join, and before there were read marks.
func TestOwnMessagesAreNeverUnread(t *testing.T) {
	for _, to := range [][2]string{{General, General}, {"bob", "ada"}} {
		w := newWorld(t)
		in := Where{Name: to[0]}
		draw := rand.New(rand.NewPCG(3, 4)).IntN
		w.signup(people...)
		var mine []bool
		if !IsRoom(to[0]) {
			w.send("ada", "bob", "old")
			mine = append(mine, true)
		}
		w.raiseToRooms()
		w.raiseToCounts()
		for step := range 600 {
			switch n := draw(40); {
			case n == 0 && IsRoom(to[0]):
				w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: in})
				w.must(dev("ada"), ChangeRoom{Op: JoinRoom, Room: in})
			case n == 1:
				w.s = w.reload().Clone()
			case n < 8 && step > 5:
				c := MarkRead{In: in, Seq: uint64(draw(len(mine) + 1)), Back: draw(2) == 0}
				before := w.summary("ada", in).Read
				want := max(before, c.Seq)
				if c.Back {
					want = min(before, c.Seq)
				}
				equal(t, fmt.Sprintf("%+v", c), w.try(dev("ada"), c, w.counted("ada", c, mine)).Seq, want)
			default:
				who := draw(3) / 2
				w.send(people[who], to[who], "x")
				mine = append(mine, who == 0)
			}
			got, want := w.summary("ada", in), uint64(0)
			for _, is := range mine[got.Read:] {
				want += bit(!is)
			}
			equal(t, fmt.Sprintf("unread of %s in step %d", to[0], step), got.Unread, want)
		}
	}
}

// A count holds while the mark keeps all own messages that came after it. Without one that holds, the mark stays.
func TestMarkNeedsACountThatHolds(t *testing.T) {
	w := withRooms(t)
	back := MarkRead{In: general, Back: true}
	w.raiseToCounts()
	w.send("bob", General, "question")
	mine := []bool{false}
	write := func(n int) {
		for range n {
			w.send("ada", General, "answer")
			mine = append(mine, true)
		}
	}
	write(40)
	equal(t, "without evidence", w.try(dev("ada"), back, Evidence{}).Code, Retry)
	ev := w.counted("ada", back, mine)
	write(MaxRememberedSeqs + 1)
	equal(t, "with old evidence", w.try(dev("ada"), back, ev).Code, Retry)
	ev = w.counted("ada", back, mine)
	write(MaxRememberedSeqs)
	equal(t, "with evidence", w.try(dev("ada"), back, ev).Code, OK)
	write(1)
	got := w.summary("ada", general)
	equal(t, "mark and unread", [2]uint64{got.Read, got.Unread}, [2]uint64{0, 1})
}

// The leader reads at most maxCountedMessages messages. The mark stops there only if it needs the count.
func TestMarkStopsWhereCountingDoes(t *testing.T) {
	s, ids, at := town(2, 0)
	var out Outcome
	at.Index++
	at.Level = Teams
	s.ApplyInternal(at, Raise{Level: Teams}, &out)
	do := func(who int, cmd Command, ev Evidence) Result {
		at.Index++
		out.Reset()
		s.Apply(at, ids[who], cmd, ev, &out)
		return out.Result
	}
	for range maxCountedMessages + 5 {
		do(0, Send{To: General, Body: "x"}, Evidence{})
	}
	back := MarkRead{In: general, Back: true}
	for who, want := range [][2]uint64{{5, 0}, {0, maxCountedMessages + 5}} {
		uid := s.Whoami(ids[who]).UID
		do(who, MarkRead{In: general, Seq: maxCountedMessages + 5}, Evidence{})
		own := s.OwnCountRange(uid, back)
		equal(t, "messages to read", own.To-own.After, maxCountedMessages)
		own.Own = maxCountedMessages * bit(who == 0)
		do(who, back, Evidence{Own: own})
		got, _ := s.Find(uid, general)
		equal(t, "mark and unread", [2]uint64{got.Read, got.Unread}, want)
	}
}

// Mentions follow edits, and taking back many does not hide earlier ones. Below level Teams only taking
// back counts, among 32.
func TestMentionsFollowEdits(t *testing.T) {
	for level, want := range map[uint8][4]uint64{Rooms: {0, 0, 0, 0}, Teams: {8, 7, 8, 8}} {
		w := withRooms(t)
		if level == Teams {
			w.raiseToCounts()
		}
		var got [4]uint64
		for range 40 {
			w.send("ada", General, "@bob")
		}
		for seq := range uint64(MaxRememberedSeqs) {
			w.must(dev("ada"), Unsend{In: general, Seq: 9 + seq})
		}
		got[0] = w.summary("bob", general).Mentions
		w.must(dev("ada"), Edit{In: general, Seq: 1, Body: "@eve"})
		got[1] = w.summary("bob", general).Mentions
		w.must(dev("ada"), Edit{In: general, Seq: 1, Body: "@eve @bob @bob"})
		got[2] = w.summary("bob", general).Mentions
		w.must(dev("bob"), Block{"eve"})
		w.must(dev("eve"), Edit{In: general, Seq: w.send("eve", General, "hi").Seq, Body: "@bob"})
		w.s = w.reload()
		got[3] = w.summary("bob", general).Mentions
		equal(t, fmt.Sprint("mentions at level ", level), got, want)
	}
}
