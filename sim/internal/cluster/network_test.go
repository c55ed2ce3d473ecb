package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// sees is which servers one can talk with, itself included.
func (w *World) sees(id raft.ID) []raft.ID {
	var ids []raft.ID
	for _, s := range w.Servers {
		if s.ID == id || w.Open(id, s.ID) && w.Open(s.ID, id) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Every kind of partition looks as its name says, and is over when it should be.
func TestPartitionsLookAsTheyAreCalled(t *testing.T) {
	tier.Slow(t)
	const length = plan.Span(700 * time.Millisecond)
	shut := func(w *World) (n int) {
		w.everyLink(func(l *link) { n += min(1, l.shut) })
		return n
	}
	for _, c := range []struct {
		name   string
		voters int
		fault  plan.Fault
		looks  func(w *World) bool
	}{
		{"bridge", 5, plan.Fault{Kind: plan.Bridge, On: "n2"}, func(w *World) bool {
			ok := len(w.sees(2)) == 5
			for _, id := range []raft.ID{1, 3, 4, 5} {
				ok = ok && len(w.sees(id)) == 3 && slices.Contains(w.sees(id), 2)
			}
			return ok
		}},
		{"ring", 5, plan.Fault{Kind: plan.Ring}, func(w *World) bool {
			views := map[string]bool{}
			for id := raft.ID(1); id <= 5; id++ {
				views[string(proto5(w.sees(id)))] = len(w.sees(id)) == 3
			}
			return len(views) == 5
		}},
		{"three groups", 7, plan.Fault{Kind: plan.Groups}, func(w *World) bool {
			for id := raft.ID(1); id <= 7; id++ {
				for _, other := range w.sees(id) {
					if !slices.Equal(w.sees(id), w.sees(other)) {
						return false
					}
				}
			}
			return len(w.sees(1)) <= 3
		}},
		{"one way", 3, plan.Fault{Kind: plan.OneWay, On: "n3"}, func(w *World) bool {
			return !w.Open(3, 1) && !w.Open(3, 2) && w.Open(1, 3) && w.Open(2, 3)
		}},
		{"deaf", 3, plan.Fault{Kind: plan.Deaf, On: "n3"}, func(w *World) bool {
			return w.Open(3, 1) && w.Open(3, 2) && !w.Open(1, 3) && !w.Open(2, 3)
		}},
		{"half a link", 3, plan.Fault{Kind: plan.CutLink, On: "n1"}, func(w *World) bool { return shut(w) == 1 && !w.Open(1, 2) }},
		{"a link", 3, plan.Fault{Kind: plan.CutLink, On: "n1", Arg: 1}, func(w *World) bool {
			return shut(w) == 2 && !w.Open(1, 2) && !w.Open(2, 1)
		}},
		{"next in rank", 3, plan.Fault{Kind: plan.IsolateNext, On: plan.TheNext}, func(w *World) bool {
			return len(w.sees(w.next().ID)) == 1 && len(w.sees(w.Leader().ID)) == 2
		}},
	} {
		c.fault.For = length
		w := struck(t, c.voters, c.fault)
		if !c.looks(w) {
			t.Errorf("%s: it looks otherwise", c.name)
		}
		w.Run(w.now + time.Duration(length))
		if n := shut(w); n != 0 {
			t.Errorf("%s: %d links are shut when it is over", c.name, n)
		}
		w.finish(t)
	}
}

func proto5(ids []raft.ID) (b []byte) {
	for _, id := range ids {
		b = append(b, byte(id))
	}
	return b
}

// A flapping link is shut and open in turn, and open in the end.
func TestAFlappingLinkComesToRest(t *testing.T) {
	w := struck(t, 3, plan.Fault{Kind: plan.Flap, On: "n1", For: plan.Span(2 * time.Second)})
	turns, was := 0, true
	for range 400 {
		w.Run(w.now + 10*time.Millisecond)
		if open := w.Open(1, 2); open != was {
			turns, was = turns+1, open
		}
	}
	if turns < 6 || !was || w.Stats.Marks[coverage.FlapEnded] != 1 {
		t.Errorf("%d turns, open in the end: %t", turns, was)
	}
	w.finish(t)
}

// What a clogged link held comes all at once, and nothing of it is lost.
func TestAClogHoldsAndLetsGo(t *testing.T) {
	w := struck(t, 3, plan.Fault{Kind: plan.Clog, On: plan.TheLeader, Arg: 1, For: plan.Span(300 * time.Millisecond)})
	w.Run(w.now + 250*time.Millisecond)
	_, at := w.Pinned()[0].On.Place()
	held, lost := 0, w.Stats.Lost
	w.everyLink(func(l *link) {
		if len(l.held) > 0 && int(l.from) != at {
			t.Errorf("the link %d→%d holds %d packets", l.from, l.to, len(l.held))
		}
		held += len(l.held)
	})
	if held < 6 {
		t.Errorf("%d packets are held of a leader's heartbeats of a quarter of a second", held)
	}
	w.Run(w.now + 100*time.Millisecond)
	if w.Stats.Marks[coverage.ClogReleased] == 0 || w.Stats.Lost != lost {
		t.Errorf("released %d times, %d packets lost", w.Stats.Marks[coverage.ClogReleased], w.Stats.Lost-lost)
	}
	w.finish(t)
}

// A swizzle clogs one after the other, and the order of the releases is another.
func TestASwizzleEndsOtherwiseThanItBegan(t *testing.T) {
	w := struck(t, 5, plan.Fault{Kind: plan.Swizzle, For: plan.Span(2 * time.Second)})
	var begun, ended []raft.ID
	clogged := map[raft.ID]bool{}
	for range 500 {
		w.Run(w.now + 5*time.Millisecond)
		for _, s := range w.Servers {
			n := 0
			w.everyLink(func(l *link) {
				if l.from == s.ID && l.clogged > 0 {
					n++
				}
			})
			switch whole := n == 4; {
			case whole && !clogged[s.ID]:
				begun, clogged[s.ID] = append(begun, s.ID), true
			case !whole && clogged[s.ID]:
				ended, clogged[s.ID] = append(ended, s.ID), false
			}
		}
	}
	if len(begun) != 3 || len(ended) != 3 || slices.Equal(begun, ended) {
		t.Errorf("clogged in the order %v, released in %v", begun, ended)
	}
	w.finish(t)
}

// Datagrams overtake each other, packets of streams do not; and of a connection that breaks nothing
// that was under way arrives.
func TestStreamsKeepTheirOrder(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	overtaken := map[bool]int{}
	for seed := range uint64(12) {
		for _, streams := range []bool{false, true} {
			p := generate(seed, plan.Lite)
			p.Network.Streams, p.Network.Shape, p.Network.SlowPpm = streams, plan.Uniform, 20_000
			r := run(p)
			overtaken[streams] += r.Stats.Marks[coverage.Overtaken]
			if r.Failure != nil {
				t.Errorf("seed %d, streams %t: %v", seed, streams, r.Failure)
			}
		}
	}
	if overtaken[true] != 0 || overtaken[false] == 0 {
		t.Errorf("%d packets of streams were overtaken, %d datagrams", overtaken[true], overtaken[false])
	}
	p := calm(3)
	p.Network.Streams = true
	w := start(p)
	w.Run(2 * time.Second)
	l, old := w.Link(1, 2), *w.Link(1, 2)
	msg := &replica.PeerMessage{From: 1, To: 2, Raft: &raft.Message{From: 1, To: 2, Kind: raft.AppendReply, Term: 1}}
	w.send(msg)
	w.resetLink(l)
	arrived := l.latest
	w.Run(w.now + time.Duration(p.Network.DelayMax))
	if l.latest != arrived || l.conn == old.conn {
		t.Error("what was under way when the connection broke has arrived")
	}
	w.finish(t)
}

// A narrow link carries no more than it can, and what finds no room in its queue is lost.
func TestANarrowLinkCarriesWhatItCan(t *testing.T) {
	for _, any := range []bool{false, true} {
		p := calm(3)
		p.Network.Rate, p.Network.Queue, p.Network.DropAny = 4_000, 1_000, any
		p.Clients, p.Ops = 0, nil
		w := start(p)
		w.Run(time.Second)
		l := w.Link(2, 1)
		if !w.RunUntil(time.Second, func() bool { return !l.sending }) {
			t.Fatal("the link is never idle")
		}
		before, lost := l.latest, w.Stats.Lost
		var numbers []uint64
		for range 200 {
			w.send(&replica.PeerMessage{From: 2, To: 1, ChunkAck: &replica.ChunkAck{}})
		}
		for _, q := range l.queued {
			numbers = append(numbers, q.nth)
		}
		if got := w.Stats.Lost - lost; got != 200-1-uint64(len(l.queued)) || l.bytes > 1_000 || len(l.queued) < 10 {
			t.Errorf("any %t: %d of 200 packets lost, %d with %d bytes wait", any, got, len(l.queued), l.bytes)
		}
		if newest := numbers[0] == l.packets-uint64(len(numbers))+1; newest == any {
			t.Errorf("any %t: those that wait are %v of %d", any, numbers, l.packets)
		}
		w.Run(w.now + 100*time.Millisecond) // at 4 kB/s, six packets of 60 bytes
		if n := 16 - len(l.queued); l.latest == before || n < 4 || n > 8 {
			t.Errorf("any %t: %d left the queue in a tenth of a second", any, n)
		}
	}
}

// A leader that hears only the past goes on leading while another one is elected.
func TestLateAcknowledgementsCarryALeaderIntoThePast(t *testing.T) {
	w := struck(t, 3, plan.Fault{Kind: plan.LateAcks, On: plan.TheLeader, For: plan.Span(time.Second)})
	old := w.Leader()
	if !w.RunUntil(5*time.Second, func() bool { return w.Leader() != old }) {
		t.Fatal("nobody else leads")
	}
	if r := old.Status.Raft.Role; r.Kind != raft.Leader {
		t.Error("the old leader knows")
	}
	term := old.Status.Raft.Role.Term
	w.Run(w.now + 300*time.Millisecond) // longer than a leader lives that hears nobody
	if r := old.Status.Raft.Role; r.Kind != raft.Leader || r.Term != term {
		t.Error("a moment later the old leader knows")
	}
	w.finish(t)
}

// What crosses a link shares no memory with who sent it, whatever kind of message it is.
func TestWhatCrossesALinkIsACopy(t *testing.T) {
	w := start(calm(1))
	for _, msg := range []*replica.PeerMessage{
		{From: 1, To: 2, Raft: &raft.Message{Term: 3, Entries: []raft.Entry{{Index: 1, Data: []byte("a")}}, Order: []raft.ID{1, 2}}},
		{From: 1, To: 2, Chunk: &replica.Chunk{Snapshot: store.Snapshot{Size: 3}, Data: []byte("abc")}},
		{From: 1, To: 2, ChunkAck: &replica.ChunkAck{Next: 4}},
	} {
		c := w.copy(msg)
		was := fmt.Sprintf("%+v %+v %+v", c.Raft, c.Chunk, c.ChunkAck)
		switch {
		case msg.Raft != nil:
			msg.Raft.Term, msg.Raft.Entries[0].Data[0], msg.Raft.Order[0] = 9, 'z', 9
			msg.Raft.Entries[0].Index = 9
		case msg.Chunk != nil:
			msg.Chunk.Size, msg.Chunk.Data[0] = 9, 'z'
		case msg.ChunkAck != nil:
			msg.ChunkAck.Next = 9
		}
		if now := fmt.Sprintf("%+v %+v %+v", c.Raft, c.Chunk, c.ChunkAck); now != was {
			t.Errorf("the sender changed its message, and %s\nbecame %s", was, now)
		}
	}
}
