package platter

import (
	"fmt"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"slices"
)

// Record is a log of the changes made to a platter since a base state.
type Record struct {
	base    *state
	changes []change
}

// Note records what the store has been told so far, which determines what must be on the disk after a crash.
type Note struct {
	Made  bool   // Init reported that the store was created
	Begun uint64 // Save was called with this Seq
	Acked uint64 // Save returned nil for this Seq, or Recover returned it
	Boot  uint64 // the boot number that Open returned
}

// Record starts recording changes. The disk's current contents count as synced.
func (p *Platter) Record() *Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.record = &Record{base: p.state.clone()}
	return p.record
}

// Note adds an update to the Record. The update applies to the Note of every crash from this point on.
func (p *Platter) Note(note func(*Note)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.apply(change{kind: noted, note: note})
}

// Ops returns the number of recorded changes.
func (r *Record) Ops() int { return len(r.changes) }

// Crash is the state of a disk after a power loss.
type Crash struct {
	At    int // number of changes made before the power loss
	Loss  Loss
	Note  Note
	state *state
}

func (c Crash) String() string {
	return fmt.Sprintf("power lost after %d changes, %v kept of what was not synced", c.At, c.Loss)
}

// Spin returns a new platter with the crashed disk's contents.
func (c Crash) Spin() *Platter { return newPlatter(c.state.clone()) }

// Crashes yields disk states that a power loss could leave at each point in the record. For each randomised kind of
// Loss, it tries up to each samples if there are unsynced changes. It skips states that it has already yielded since
// the last update to the Note.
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

// One returns a crash at a random point in the record, possibly after its last change.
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
			fmt.Fprintf(&h, "file %d %d ", i, len(n.content))
			h.Write(n.content)
		}
		for _, name := range slices.Sorted(maps.Keys(n.names)) {
			fmt.Fprintf(&h, "name %d %s %d ", i, name, n.names[name])
		}
	}
	return h.Sum64()
}
