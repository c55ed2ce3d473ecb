package plan

import (
	"fmt"
	"slices"
	"time"
)

// Liveness is the second phase of a run: what the chaos did heals, but for a few replicas, the exiles, with
// whom something is wrong for good. The others, the core, are a majority, and owe all that is promised.
type Liveness struct {
	For Span `json:"for"` // how long the core is held to it; 0: there is no such phase
	// clocks run alike, and every packet takes the same time: nothing but the replicas' own draws tells them apart
	Even   bool    `json:"even,omitempty"`
	Exiles []Exile `json:"exiles,omitempty"`
}

// Exile is a replica outside the core, and what is wrong with it.
type Exile struct {
	On  Target `json:"on"` // a replica, or whoever leads when the phase begins
	How Wrong  `json:"how"`
	Arg uint64 `json:"arg,omitempty"` // chooses a member of the core
}

// Wrong is what can be wrong for good. No exile has a link to another: together with a part of the core
// they could rightly rule the rest of it.
type Wrong string

// What is wrong with exiles.
const (
	Down          Wrong = "down"
	Asleep        Wrong = "asleep"    // paused for ever
	CutOff        Wrong = "cut-off"   // no packet comes or goes
	Mute          Wrong = "mute"      // it hears all, and nobody hears it
	HardOfHearing Wrong = "deaf"      // all hear it, and it hears nobody
	Bridged       Wrong = "bridged"   // it has one member of the core to talk to
	Whispers      Wrong = "whispers"  // it hears all, and one member of the core hears it
	FarOff        Wrong = "far-off"   // packets take longer than an election timeout
	WornDisk      Wrong = "worn-disk" // saves take very long
)

// Damaged is not drawn: it is what the chaos left behind on a disk. Its replica has halted or may do so
// at any time, and is kept down.
const Damaged Wrong = "damaged"

func wrongs() []Wrong {
	return []Wrong{Down, Asleep, CutOff, Mute, HardOfHearing, Bridged, Whispers, FarOff, WornDisk}
}

// HasPartner says that an exile of this kind and one of the core can work together. Where two are a majority
// they rightly do, and the rest of the core may get nothing.
func (h Wrong) HasPartner() bool { return h == Bridged || h == Whispers }

// Phases returns the liveness phases, in their order.
func (p *Plan) Phases() []Liveness { return append([]Liveness{p.Liveness}, p.Again...) }

// drawAgain draws more second phases. In each somebody is outside the core, if that is possible.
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

// drawLiveness draws who is outside the core and why.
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
			e.How = wrongs()[r.UpTo(len(wrongs()))]
		}
		l.Exiles = append(l.Exiles, e)
	}
	return l
}
