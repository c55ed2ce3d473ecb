package platter

// This file is the crash model: what a power cut leaves of the changes that were not synced.

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// Loss is what a power cut does to changes that were not synced.
type Loss int

// The losses. A sector is 512 bytes of a file; a write never harms bytes beside it, which is what
// SQLite asks of a disk (SQLITE_POWERSAFE_OVERWRITE).
const (
	Nothing    Loss = iota // of them is there
	Everything             // is there
	Prefix                 // of them is there, in the order in which they were made
	Sectors                // at random are there, as are names and lengths
	Torn                   // sectors, too, and others with rubbish
	AllButOne              // sector
	OnlyOne                // sector
	Losses                 // is how many there are
)

func (l Loss) String() string {
	return [...]string{
		"nothing", "everything", "a prefix", "some sectors", "some sectors, some torn",
		"all but one sector", "one sector",
	}[l]
}

func randomLoss(random *rand.Rand) Loss { return Loss(random.IntN(int(Losses))) }

// Crash returns a new platter with what a power cut now may leave of p. It does not change p.
func (p *Platter) Crash(loss Loss, random *rand.Rand) *Platter {
	p.mu.Lock()
	defer p.mu.Unlock()
	return spin(p.state.crash(loss, random))
}

// crash is s after a power cut: what is kept, and of what is pending what the loss leaves.
func (s *state) crash(loss Loss, random *rand.Rand) *state {
	total := 0
	first := s.clock + 1
	for _, n := range s.nodes {
		for _, c := range n.pending {
			total += c.sectors()
			first = min(first, c.n)
		}
	}
	f := fate{loss: loss, random: random, until: first + random.IntN(s.clock+2-first)}
	if total > 0 {
		f.one = random.IntN(total)
	}
	after := &state{clock: s.clock}
	for _, n := range s.nodes {
		after.nodes = append(after.nodes, f.of(n))
	}
	return after
}

// fate decides sector by sector.
type fate struct {
	loss   Loss
	random *rand.Rand
	until  int // of Prefix: changes before this are there
	one    int // of AllButOne and OnlyOne: so many sectors to go
}

// of gives what is left of n, all of it safe.
func (f *fate) of(n *node) *node {
	if n.isDir() {
		kept := maps.Clone(n.kept)
		for _, c := range n.pending {
			if f.stays(c) {
				set(kept, c.sets)
			}
		}
		return &node{names: kept, kept: maps.Clone(kept)}
	}
	b := slices.Clone(n.safe)
	for _, c := range n.pending {
		if c.what == truncated {
			if f.stays(c) {
				b = c.on(b)
			}
			continue
		}
		for _, part := range c.split() {
			b = f.write(b, part)
		}
	}
	return syncedFile(b)
}

// stays says whether a change, or a sector of one, is there.
func (f *fate) stays(c change) bool {
	switch f.loss {
	case Everything:
		return true
	case Prefix:
		return c.n < f.until
	case Sectors, Torn:
		return f.random.IntN(2) == 0
	case AllButOne, OnlyOne:
		f.one--
		return (f.one == -1) == (f.loss == OnlyOne)
	}
	return false
}

func (f *fate) write(b []byte, part change) []byte {
	if f.loss == Torn {
		switch f.random.IntN(8) {
		case 0:
			part.data = part.data[:f.random.IntN(len(part.data))]
			return part.on(b)
		case 1:
			rubbish := make([]byte, len(part.data))
			for i := range rubbish {
				rubbish[i] = byte(f.random.Uint32())
			}
			part.data = rubbish
			return part.on(b)
		}
	}
	if f.stays(part) {
		return part.on(b)
	}
	return b
}

const sectorSize = 512

func (c change) sectors() int {
	if c.what != wrote {
		return 1
	}
	return len(c.split())
}

// split cuts a write at the borders of sectors.
func (c change) split() (parts []change) {
	off := c.off
	for rest := c.data; len(rest) > 0; {
		n := min(int64(len(rest)), sectorSize-off%sectorSize)
		part := c
		part.off = off
		part.data = rest[:n]
		parts = append(parts, part)
		off += n
		rest = rest[n:]
	}
	return parts
}
