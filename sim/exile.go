package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// Liveness is the second phase of a run: what the chaos did heals, but for a few replicas, the exiles, with
// whom something is wrong for good. The others, the core, are a majority, and owe all that is promised.
type Liveness struct {
	For    Span    `json:"for"`            // how long the core is held to it; 0: there is no such phase
	Even   bool    `json:"even,omitempty"` // clocks run alike, and every packet takes the same time: nothing but the replicas' own draws tells them apart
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

// pairs says that an exile of this kind and one of the core can work together. Where two are a majority
// they rightly do, and the rest of the core may get nothing.
func (h Wrong) pairs() bool { return h == Bridged || h == Whispers }

// trials are the second phases, in their order.
func (p *Plan) trials() []Liveness { return append([]Liveness{p.Liveness}, p.Again...) }

// drawAgain draws more second phases. In each somebody is outside the core, if that is possible.
func drawAgain(r *roll, voters, n int) []Liveness {
	var all []Liveness
	for range n {
		l := drawLiveness(r, voters)
		for tries := 0; len(l.Exiles) == 0 && voters > 2 && tries < 8; tries++ {
			l = drawLiveness(r, voters)
		}
		l.Even = r.upTo(3) == 0
		all = append(all, l)
	}
	return all
}

// drawLiveness draws who is outside the core and why.
func drawLiveness(r *roll, voters int) Liveness {
	l := Liveness{For: Span(r.between(600*time.Millisecond, 1200*time.Millisecond))}
	ids := make([]int, voters)
	for i := range ids {
		ids[i] = i + 1
	}
	for i := range r.upTo((voters + 1) / 2) {
		n := r.upTo(len(ids))
		e := Exile{On: Target(fmt.Sprintf("n%d", ids[n])), Arg: r.next() >> 32}
		ids = slices.Delete(ids, n, n+1)
		if i == 0 && r.upTo(2) == 0 {
			e.On = TheLeader
		}
		for e.How == "" || e.How.pairs() && voters <= 3 {
			e.How = wrongs()[r.upTo(len(wrongs()))]
		}
		l.Exiles = append(l.Exiles, e)
	}
	return l
}

func (p *Plan) checkLiveness(l *Liveness) error {
	switch {
	case l.For > maxLiveness:
		return fmt.Errorf("for %v, want at most %v", l.For, maxLiveness)
	case len(l.Exiles) > (p.Voters-1)/2:
		return fmt.Errorf("%d exiles of %d voters leave no majority", len(l.Exiles), p.Voters)
	}
	for _, e := range l.Exiles {
		kind, n := e.On.place()
		switch {
		case e.On != TheLeader && (kind != 'n' || n < 1 || n > p.Voters+p.Spares):
			return fmt.Errorf("exile %q is no replica", e.On)
		case !slices.Contains(wrongs(), e.How):
			return fmt.Errorf("nobody is %q; there are %v", e.How, wrongs())
		case e.How.pairs() && p.Voters <= 3:
			return errors.New("an exile with a partner is a majority of three")
		}
	}
	return nil
}

// farOff is how much longer packets take to and from who is far off: longer than anybody waits by the slowest
// clock. Who stands still for less may rightly lead on.
const farOff = longestPatience*(1_000_000+maxDriftPpm)/1_000_000 + 50*time.Millisecond

// exiles is what is wrong for good, while it is.
type exiles struct {
	how  [maxMachines + 1]Wrong
	cut  [maxMachines + 1][maxMachines + 1]bool // from, to
	lags [maxMachines + 1]time.Duration
}

// holds says that a replica is outside the core.
func (x *exiles) holds(id raft.ID) bool { return x.how[id] != "" }

// lag is how much longer a packet takes.
func (x *exiles) lag(from, to raft.ID) time.Duration { return max(x.lags[from], x.lags[to]) }

// banish begins what is wrong with the exiles, and gives them as they are: with the leader by its name.
// Who is damaged is outside already; together they stay a minority.
func (w *world) banish(exiles []Exile) {
	x := &w.exiles
	var pinned []Exile
	out, voters := 0, w.atlas.fewestVoters(nil, nil)
	for _, s := range w.servers {
		if w.atlas.damaged(s) {
			x.how[s.id] = Damaged
			s.crash()
			out++
		}
	}
	for _, e := range exiles {
		on, ok := w.resolve(e.On)
		_, id := on.place()
		if !ok || x.how[id] != "" || out >= (voters-1)/2 || e.How.pairs() && voters <= 3 || !w.checks.members().Votes(raft.ID(id)) {
			continue
		}
		e.On = on
		pinned = append(pinned, e)
		x.how[id] = e.How
		out++
	}
	w.exiled, w.banished = pinned, append(w.banished, pinned)
	for _, e := range pinned {
		w.afflict(e)
	}
}

// pinExiles names who was outside the core. Second phases that the run did not come to are left out.
func (p *Plan) pinExiles(banished [][]Exile) {
	p.Liveness.Exiles, p.Again = nil, slices.Clone(p.Again[:min(len(p.Again), max(0, len(banished)-1))])
	for i, exiles := range banished {
		if i == 0 {
			p.Liveness.Exiles = exiles
		} else {
			p.Again[i-1].Exiles = exiles
		}
	}
}

// core is the members that nothing is wrong with.
func (w *world) core() []*server {
	var core []*server
	for _, s := range w.members() {
		if !w.exiles.holds(s.id) {
			core = append(core, s)
		}
	}
	return core
}

func (w *world) afflict(e Exile) {
	x, core := &w.exiles, w.core()
	_, n := e.On.place()
	s := w.servers[n-1]
	partner := core[e.Arg%uint64(len(core))].id
	hears, heard := e.How != CutOff && e.How != HardOfHearing, e.How != CutOff && e.How != Mute
	for _, o := range w.servers {
		apart := x.holds(o.id) || e.How == Bridged && o.id != partner
		x.cut[o.id][s.id] = x.cut[o.id][s.id] || apart || !hears
		x.cut[s.id][o.id] = x.cut[s.id][o.id] || apart || !heard || e.How == Whispers && o.id != partner
	}
	switch e.How {
	case Down:
		s.crash()
	case Asleep:
		s.paused = true
	case FarOff:
		x.lags[s.id] = farOff
		for _, o := range w.servers {
			w.link(s.id, o.id).moveApart()
			w.link(o.id, s.id).moveApart()
		}
	}
	w.say(Who{}, "n%d is %s for good", s.id, e.How)
	w.history.fault(Fault{Kind: FaultKind(e.How), On: e.On})
}

// pardon ends what is wrong with the exiles.
func (w *world) pardon() { w.exiles = exiles{} }
