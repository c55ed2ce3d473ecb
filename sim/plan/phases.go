package plan

import (
	"fmt"
	"slices"
	"time"
)

// Liveness describes the phase that follows the fault phase. All faults heal, except that a few replicas (the exiles)
// stay faulty throughout. The other replicas (the core) form a majority and must meet every liveness guarantee.
type Liveness struct {
	For Span `json:"for"` // duration of the phase; 0 skips it
	// Even removes clock drift and gives every packet the same delay, so that only the replicas' own randomness breaks
	// symmetry.
	Even   bool    `json:"even,omitempty"`
	Exiles []Exile `json:"exiles,omitempty"`
}

// Exile is a replica that stays faulty throughout a liveness phase.
type Exile struct {
	On  Target `json:"on"` // a replica, or the leader at the start of the phase
	How Wrong  `json:"how"`
	Arg uint64 `json:"arg,omitempty"` // selects a member of the healthy majority
}

// Wrong is the kind of failure that an exile has. Exiles never have links to each other, because they could otherwise
// form a legitimate quorum with part of the healthy majority and exclude the rest.
type Wrong string

// The failures that an exile can have.
const (
	Down          Wrong = "down"
	Asleep        Wrong = "asleep"    // paused throughout
	CutOff        Wrong = "cut-off"   // can neither send nor receive
	Mute          Wrong = "mute"      // can receive but not send
	HardOfHearing Wrong = "deaf"      // can send but not receive
	Bridged       Wrong = "bridged"   // connected to only one healthy replica
	Whispers      Wrong = "whispers"  // receives from all replicas, but can send to only one healthy replica
	FarOff        Wrong = "far-off"   // packets take longer than an election timeout
	WornDisk      Wrong = "worn-disk" // saves are very slow
)

// Damaged is never drawn. It describes a replica whose disk was corrupted in the fault phase. Such a replica has halted
// or may halt at any time, so it is kept down.
const Damaged Wrong = "damaged"

// LastingFailures returns the failures that the generator draws.
func LastingFailures() []Wrong {
	return []Wrong{Down, Asleep, CutOff, Mute, HardOfHearing, Bridged, Whispers, FarOff, WornDisk}
}

// HasPartner reports whether an exile of this kind can exchange messages with one healthy replica. If two replicas are
// a majority, that pair can legitimately make progress without the other healthy replica.
func (h Wrong) HasPartner() bool { return h == Bridged || h == Whispers }

// Phases returns the liveness phases, in their order.
func (p *Plan) Phases() []Liveness { return append([]Liveness{p.Liveness}, p.Again...) }

// drawAgain draws n further liveness phases. It tries to give each at least one exile.
func drawAgain(r *Roll, voters, n int) []Liveness {
	var all []Liveness
	for range n {
		l := drawLiveness(r, voters)
		for tries := 0; len(l.Exiles) == 0 && voters > 2 && tries < 8; tries++ {
			l = drawLiveness(r, voters)
		}
		l.Even = r.UpTo(3) == 0
		all = append(all, l)
	}
	return all
}

// drawLiveness draws a liveness phase: its duration, its exiles and their failures.
func drawLiveness(r *Roll, voters int) Liveness {
	l := Liveness{For: Span(r.Between(600*time.Millisecond, 1200*time.Millisecond))}
	ids := make([]int, voters)
	for i := range ids {
		ids[i] = i + 1
	}
	for i := range r.UpTo((voters + 1) / 2) {
		n := r.UpTo(len(ids))
		e := Exile{On: Target(fmt.Sprintf("n%d", ids[n])), Arg: r.Next() >> 32}
		ids = slices.Delete(ids, n, n+1)
		if i == 0 && r.UpTo(2) == 0 {
			e.On = TheLeader
		}
		for e.How == "" || (e.How.HasPartner() && voters <= 3) {
			e.How = LastingFailures()[r.UpTo(len(LastingFailures()))]
		}
		l.Exiles = append(l.Exiles, e)
	}
	return l
}
