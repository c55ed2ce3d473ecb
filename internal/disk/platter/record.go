package platter

import (
	"fmt"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"slices"
)

// Record is what was done to a platter, from a state on.
type Record struct {
	base    *state
	changes []change
}

// Note is what the user of a disk knows, and what must therefore be on it.
type Note struct {
	Made  bool   // Init said so
	Begun uint64 // Save was called with this Seq
	Acked uint64 // Save returned nil for this Seq, or Recover gave it
	Boot  uint64 // Open gave it
}

// Record begins a record. What is on the disk now is taken for synced.
func (p *Platter) Record() *Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.record = &Record{base: p.state.clone()}
	return p.record
}

// Note records what is known from now on.
func (p *Platter) Note(note func(*Note)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.do(change{what: noted, note: note})
}

// Ops is how many changes were recorded.
func (r *Record) Ops() int { return len(r.changes) }

// Crash is a disk after a power cut.
type Crash struct {
	At    int // so many changes had been made
	Loss  Loss
	Note  Note
	state *state
}

func (c Crash) String() string {
	return fmt.Sprintf("power lost after %d changes, %v kept of what was not synced", c.At, c.Loss)
}

// Spin returns a platter with this disk.
func (c Crash) Spin() *Platter { return spin(c.state.clone()) }

// Crashes gives disks that a power cut at each moment may leave, several of each kind of loss that has
// something to lose. No two with the same Note are the same.
func (r *Record) Crashes(seed uint64, each int, yield func(Crash) bool) {
	s := r.base.clone()
	var known Note
	had := map[uint64]bool{}
	for at := 0; at <= len(r.changes); at++ {
		if at < len(r.changes) && r.changes[at].note != nil {
			r.changes[at].note(&known)
			clear(had)
			continue
		}
		random := rand.New(rand.NewPCG(seed, uint64(at)))
		for _, c := range s.crashes(random, each, had) {
			c.At = at
			c.Note = known
			if !yield(c) {
				return
			}
		}
		if at < len(r.changes) {
			s.apply(r.changes[at])
		}
	}
}

// One gives a random crash of the record, or of what came of it in the end.
func (r *Record) One(random *rand.Rand) Crash {
	s := r.base.clone()
	var known Note
	at := random.IntN(len(r.changes) + 1)
	for i, c := range r.changes {
		switch {
		case c.note != nil && i <= at:
			c.note(&known)
		case i < at:
			s.apply(c)
		}
	}
	loss := randomLoss(random)
	return Crash{At: at, Loss: loss, Note: known, state: s.crash(loss, random)}
}

func (s *state) crashes(random *rand.Rand, each int, had map[uint64]bool) (list []Crash) {
	pending := 0
	for _, n := range s.nodes {
		pending += len(n.pending)
	}
	for loss := range Losses {
		times := 1
		if loss >= Prefix {
			times = min(each, 2*pending)
		}
		for range times {
			disk := s.crash(loss, random)
			if h := disk.hash(); !had[h] {
				had[h] = true
				list = append(list, Crash{Loss: loss, state: disk})
			}
		}
	}
	return list
}

var hashSeed = maphash.MakeSeed()

func (s *state) hash() uint64 {
	var h maphash.Hash
	h.SetSeed(hashSeed)
	for i, n := range s.nodes {
		if !n.isDir() {
			fmt.Fprintf(&h, "file %d %d ", i, len(n.seen))
			h.Write(n.seen)
		}
		for _, name := range slices.Sorted(maps.Keys(n.names)) {
			fmt.Fprintf(&h, "name %d %s %d ", i, name, n.names[name])
		}
	}
	return h.Sum64()
}
