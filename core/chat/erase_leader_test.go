package chat

import (
	"slices"

	"parley/core/row"
)

// testLeader does the leader's part of erasure against a world's rows. Its steps may wait, and may come twice.
type testLeader struct {
	w       *world
	draw    func(n int) int
	walked  SweepBatch
	waiting []Command
}

// storedMessages reads the messages from…to as a replica does, by their places.
func storedMessages(t failer, s *State, rows sortedRows, id ConversationID, from, to uint64) (list []Message) {
	t.Helper()
	places := s.Places(id, from, to)
	if stored := to - uint64(len(places)); stored >= from {
		older, err := PlacesOf(rows.read(ThreadRange(id, from, stored)), id, from, stored)
		if err != nil {
			t.Fatalf("messages %d to %d of conversation %d: %v", from, to, id, err)
		}
		places = append(older, places...)
	}
	for i, index := range places {
		at, found := slices.BinarySearchFunc(rows[messageTable], index, func(r row.Row, index uint64) int {
			return int(r.Values[0].Int>>placeBits) - int(index)
		})
		if !found {
			t.Fatalf("message %d of conversation %d, of entry %d, is not there", from+uint64(i), id, index)
		}
		msg, err := MessageOf(rows[messageTable][at])
		if err != nil || msg.Conversation != id || msg.Seq != from+uint64(i) {
			t.Fatalf("%+v stands where message %d of conversation %d belongs: %v", msg, from+uint64(i), id, err)
		}
		list = append(list, msg)
	}
	return list
}

// expiries looks up what is too old now.
func (l *testLeader) expiries() (c ExpireMessages) {
	s := l.w.s
	rows := l.w.store.sorted()
	for _, a := range s.erasure.Aging(l.w.at.Time) {
		for _, msg := range slices.Backward(
			storedMessages(l.w.t, s, rows, a.Conversation, s.erasure.ErasedThrough(a.Conversation)+1, a.Last),
		) {
			if msg.Time <= a.Cutoff {
				c.Items = append(c.Items, Expiry{a.Conversation, msg.Seq, msg.Time})
				break
			}
		}
	}
	return c
}

func (l *testLeader) isDue() bool {
	toDelete, walking := l.w.s.erasure.PendingSweeps()
	return toDelete > 0 || walking
}

// prepare reads the next piece of a sweep, and lets its step wait.
func (l *testLeader) prepare(size uint64) {
	s := l.w.s
	rows := l.w.store.sorted()
	p := s.erasure.NextSweepBatch(l.walked, size)
	if p.Conversation == 0 {
		l.waiting = append(l.waiting, BlankErased{Walk: p.PassStartIndex})
		return
	}
	messages := storedMessages(l.w.t, s, rows, p.Conversation, p.From, p.To)
	others := rows.read(s.erasure.SweepRanges(p)...)
	var step Command
	var err error
	if p.PassStartIndex == 0 {
		for p.SkipReferences(messages, others) {
			others = rows.read(s.erasure.SweepRanges(p)...)
		}
		step, err = BuildDeleteErased(p, messages, others)
	} else {
		step, err = s.erasure.BuildBlankErased(p, messages, others)
	}
	if err == nil {
		step, err = DecodeCommand(EncodeCommand(step))
	}
	if err != nil {
		l.w.t.Fatalf("the step for %+v: %v", p, err)
	}
	if c, walks := step.(BlankErased); walks && len(c.Messages) == 0 && l.draw(4) > 0 {
		l.walked = p
		return
	}
	l.waiting = append(l.waiting, step)
}

// take gives a waiting step, or nil. Like a replica it gives none with an activity that has changed since it was read.
func (l *testLeader) take() Command {
	l.waiting = slices.DeleteFunc(l.waiting, func(step Command) bool {
		c, _ := step.(BlankErased)
		return slices.ContainsFunc(c.Messages, func(b Blanked) bool {
			key := storeKey(numberRow(activityTable, uint64(b.Message.Conversation), b.Message.Seq))
			return b.Activity != "" && (l.w.store[key].Table == nil || l.w.store[key].Values[3].Str != b.Activity)
		})
	})
	if len(l.waiting) == 0 {
		return nil
	}
	i := l.draw(len(l.waiting))
	step := l.waiting[i]
	if l.draw(4) > 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
	return step
}

// finish sweeps until nothing is due. applied is called after each step.
func (l *testLeader) finish(applied func()) {
	for steps := 0; l.isDue(); steps++ {
		if steps == 10_000 {
			l.w.t.Fatalf("the sweeps do not end: %+v", l.w.s.erasure.walk)
		}
		l.prepare(64)
		for step := l.take(); step != nil; step = l.take() {
			l.w.internal(step)
			applied()
		}
	}
}
