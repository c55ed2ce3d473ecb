package sim

import (
	"slices"
	"time"
)

// Every crash point: a short plan is run once, and then again for each moment at which a replica had just done
// something or its disk had, and for each state in which a disk may be found after a death at that moment.
// What a seed meets by chance is met here without exception.

// Die is a death at an exact moment. Its Arg is the Remains of the save in flight. Seeds leave both to the dice.
const Die FaultKind = "die"

// Remains is what of a save in flight is there after a death.
type Remains uint64

// The legal states. What is durable is there in each of them.
const (
	NothingThere Remains = iota
	AllThere
	HalfThere   // and recovery sees that it is half
	OnlyVisible // written and not synced: recovery makes it durable
	remainsCount
)

func (r Remains) String() string {
	return [remainsCount]string{"nothing of the save", "all of the save", "half of the save", "the save, not synced"}[r%remainsCount]
}

func deaths() []family {
	return []family{{kind: Die, aim: aServerWith(int(remainsCount)), byHand: true, strike: func(w *world, f Fault) {
		if s := w.serverOf(f); s.up {
			s.abandon(Remains(f.Arg % uint64(remainsCount)))
			w.kill(s, time.Duration(f.For))
		}
	}}}
}

// abandon ends the save in flight as it is to be found.
func (s *server) abandon(r Remains) {
	d := s.disk
	if d.inFlight == nil {
		return
	}
	switch r {
	case NothingThere:
		d.inFlight = nil
	case AllThere:
		if _, err := d.finish(); err != nil && !isTrouble(err) && !isDamage(err) {
			s.w.fail("disk", "n%d: %v", s.id, err)
		}
	case HalfThere:
		d.tear()
	case OnlyVisible:
		_ = d.failSync(true) // the process that would hear of it is gone
	}
}

// Point is a moment of a run at which a replica or a client may die.
type Point struct {
	On     Target
	At     Span // right behind what happened then
	Saving bool // a save is in flight
}

// Points are all moments during the chaos of a plan behind which a replica or its disk is not as it was before.
func Points(p Plan) []Point {
	w := newWorld(p, Options{})
	seen := make([]pose, len(w.servers))
	var all []Point
	for len(w.queue.heap) > 0 && w.queue.heap[0].at <= time.Duration(p.Chaos) && w.failure == nil {
		w.step()
		for i, s := range w.servers {
			now := pose{s.steps, s.disk.seq, s.disk.inFlight != nil}
			if s.up && now != seen[i] {
				at := Point{s.name, Span(w.now + 1), now.saving}
				if n := len(all); n > 0 && all[n-1].On == at.On && all[n-1].At == at.At { // one instant is one moment
					all = all[:n-1]
				}
				all = append(all, at)
			}
			seen[i] = now
		}
	}
	return all
}

// ClientPoints are the same for clients: the moments behind each step of a client, of its outbox and of its cursor.
func ClientPoints(p Plan) (all []Point) {
	w := newWorld(p, Options{})
	seen := make([]uint64, len(w.clients))
	w.runUntil(time.Duration(p.Chaos), func() bool {
		for i, c := range w.clients {
			if c.up && c.steps != seen[i] {
				all = append(all, Point{c.name, Span(w.now + 1), c.saving != nil})
			}
			seen[i] = c.steps
		}
		return false
	})
	return slices.Compact(all)
}

// pose tells apart the moments of a replica.
type pose struct {
	steps, saves uint64
	saving       bool
}

// Deaths are the plan with a death at the point, one for each state in which the disk may be found: of one
// replica, and of all at once, as when the power fails. What is not synced does not survive that.
func (at Point) Deaths(p Plan, down Span) []Plan {
	var all []Plan
	if kind, _ := at.On.place(); kind == 'c' {
		for r := range Remains(1 + bit(at.Saving)) {
			q := at.death(p, down, r, at.On)
			q.Faults[len(q.Faults)-1].Kind = ClientDie
			all = append(all, q)
		}
		return all
	}
	for r := range remainsCount {
		if r == NothingThere || at.Saving {
			all = append(all, at.death(p, down, r, at.On))
		}
		if r != OnlyVisible {
			var everybody []Target
			for _, id := range p.voters() {
				everybody = append(everybody, Target(node(id).String()))
			}
			all = append(all, at.death(p, down, r, everybody...))
		}
	}
	return all
}

func (at Point) death(p Plan, down Span, r Remains, on ...Target) Plan {
	p.Faults = slices.Clone(p.Faults)
	for i, who := range on {
		p.Faults = append(p.Faults, Fault{ID: 1<<40 + uint64(i), At: at.At, For: down, Kind: Die, On: who, Arg: uint64(r)})
	}
	return p
}

// Short is a plan of a seed in which little goes wrong and little is done, but all that a cluster does: elections,
// commands, reads, feeds, snapshots, a restart. Its crash points are few enough to try them all.
func Short(seed uint64) Plan {
	p := Generate(seed, Lite)
	p.Voters, p.Clients, p.Beyond, p.Failovers, p.Liveness = 3, 2, false, false, Liveness{}
	p.Chaos = Span(1200 * time.Millisecond)
	p.Knobs.Effects = min(p.Knobs.Effects, Span(20*time.Millisecond))
	p.Knobs.KeepEntries = min(p.Knobs.KeepEntries, 4)
	p.Faults = []Fault{{ID: 1, Kind: Crash, On: "n1", At: Span(400 * time.Millisecond), For: Span(300 * time.Millisecond)}}
	p.Ops = nil
	for c := range p.Clients {
		for i, kind := range []OpKind{DoSend, DoHistory, DoPasswd, DoHurry, DoList, DoQuit, DoSend} {
			p.Ops = append(p.Ops, Op{ID: uint64(c)<<32 + uint64(i) + 1, Client: c, Kind: kind, To: 1 - c, Rest: Span(20 * time.Millisecond)})
		}
	}
	return p
}
