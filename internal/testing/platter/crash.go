package platter

// This file contains the crash model, which determines the unsynced changes that survive a power loss.

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// Loss selects which unsynced changes survive a power loss.
type Loss int

// Values of Loss. A sector is 512 bytes of a file. A write never corrupts the bytes around it, as SQLite requires of a
// disk (SQLITE_POWERSAFE_OVERWRITE).
const (
	Nothing    Loss = iota // no unsynced change survives
	Everything             // all unsynced changes survive
	Prefix                 // the changes up to a random point in time survive
	Sectors                // each sector, directory change and truncation survives at random
	Torn                   // like Sectors, but some sectors are partly written or contain garbage
	AllButOne              // all sectors except one survive
	OnlyOne                // exactly one sector survives
	Losses                 // the number of Loss values
)

func (l Loss) String() string {
	return [...]string{
		"nothing", "everything", "a prefix", "some sectors", "some sectors, some torn",
		"all but one sector", "one sector",
	}[l]
}

func randomLoss(random *rand.Rand) Loss { return Loss(random.IntN(int(Losses))) }

// Crash returns a new platter with a state that a power loss at this moment could leave on p. It does not modify p.
func (p *Platter) Crash(loss Loss, random *rand.Rand) *Platter {
	p.mu.Lock()
	defer p.mu.Unlock()
	return newPlatter(p.state.crash(loss, random))
}

// crash returns the state after a power loss: the durable data of s, plus the pending changes that survive under loss.
func (s *state) crash(loss Loss, random *rand.Rand) *state {
	total := 0
	first := s.clock + 1
	for _, n := range s.nodes {
		for _, c := range n.pending {
			total += c.sectors()
			first = min(first, c.seq)
		}
	}
	f := lossChooser{loss: loss, random: random, prefixEnd: first + random.IntN(s.clock+2-first)}
	if total > 0 {
		f.sectorCountdown = random.IntN(total)
	}
	after := &state{clock: s.clock}
	for _, n := range s.nodes {
		after.nodes = append(after.nodes, f.afterCrash(n))
	}
	return after
}

// lossChooser decides, sector by sector, which pending changes survive a power loss.
type lossChooser struct {
	loss            Loss
	random          *rand.Rand
	prefixEnd       int // for Prefix: changes with a lower seq survive
	sectorCountdown int // for AllButOne and OnlyOne: sectors left before the chosen one
}

// afterCrash returns what remains of node n after the power loss. The result has no pending changes.
func (f *lossChooser) afterCrash(n *node) *node {
	if n.isDir() {
		kept := maps.Clone(n.durableNames)
		for _, c := range n.pending {
			if f.survives(c) {
				applyEntries(kept, c.entries)
			}
		}
		return &node{names: kept, durableNames: maps.Clone(kept)}
	}
	b := slices.Clone(n.durable)
	for _, c := range n.pending {
		if c.kind == truncated {
			if f.survives(c) {
				b = c.applyTo(b)
			}
			continue
		}
		for _, part := range c.split() {
			b = f.write(b, part)
		}
	}
	return syncedFile(b)
}

// survives reports whether a change, or one sector of it, survives.
func (f *lossChooser) survives(c change) bool {
	switch f.loss {
	case Everything:
		return true
	case Prefix:
		return c.seq < f.prefixEnd
	case Sectors, Torn:
		return f.random.IntN(2) == 0
	case AllButOne, OnlyOne:
		f.sectorCountdown--
		return (f.sectorCountdown == -1) == (f.loss == OnlyOne)
	}
	return false
}

func (f *lossChooser) write(b []byte, part change) []byte {
	if f.loss == Torn {
		switch f.random.IntN(8) {
		case 0:
			part.data = part.data[:f.random.IntN(len(part.data))]
			return part.applyTo(b)
		case 1:
			rubbish := make([]byte, len(part.data))
			for i := range rubbish {
				rubbish[i] = byte(f.random.Uint32())
			}
			part.data = rubbish
			return part.applyTo(b)
		}
	}
	if f.survives(part) {
		return part.applyTo(b)
	}
	return b
}

const sectorSize = 512

func (c change) sectors() int {
	if c.kind != wrote {
		return 1
	}
	return len(c.split())
}

// split divides a write at sector boundaries.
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
