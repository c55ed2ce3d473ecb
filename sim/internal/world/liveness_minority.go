package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// farOff is how much longer packets take to and from who is far off: longer than anybody waits by the slowest
// clock. Who stands still for less may rightly lead on.
const farOff = timing.LongestTimeout*(1_000_000+timing.MaxDriftPpm)/1_000_000 + 50*time.Millisecond

// exiles is what is wrong for good, while it is.
type exiles struct {
	how  [plan.MaxMachines + 1]plan.Wrong
	cut  [plan.MaxMachines + 1][plan.MaxMachines + 1]bool // from, to
	lags [plan.MaxMachines + 1]time.Duration
}

// holds says that a replica is outside the core.
func (x *exiles) holds(id raft.ID) bool { return x.how[id] != "" }

// lag is how much longer a packet takes.
func (x *exiles) lag(from, to raft.ID) time.Duration { return max(x.lags[from], x.lags[to]) }

// banish begins what is wrong with the exiles, and gives them as they are: with the leader by its name.
// Who is damaged is outside already; together they stay a minority.
func (w *World) banish(exiles []plan.Exile) {
	x := &w.exiles
	var pinned []plan.Exile
	out := 0
	voters := w.atlas.fewestVoters(nil, nil)
	for _, s := range w.Servers {
		if w.atlas.damaged(s) {
			x.how[s.ID] = plan.Damaged
			s.crash()
			out++
		}
	}
	for _, e := range exiles {
		on, ok := w.resolve(e.On)
		_, id := on.Place()
		tooFewVoters := out >= (voters-1)/2 || (e.How.HasPartner() && voters <= 3)
		if !ok || x.how[id] != "" || tooFewVoters || !w.Checks.Members().Votes(raft.ID(id)) {
			continue
		}
		e.On = on
		pinned = append(pinned, e)
		x.how[id] = e.How
		out++
	}
	w.exiled = pinned
	w.banished = append(w.banished, pinned)
	for _, e := range pinned {
		w.afflict(e)
	}
}

// pinExiles names who was outside the core. Second phases that the run did not come to are left out.
func pinExiles(p *plan.Plan, banished [][]plan.Exile) {
	p.Again = slices.Clone(p.Again[:min(len(p.Again), max(0, len(banished)-1))])
	p.Liveness.Exiles = nil
	for i, exiles := range banished {
		if i == 0 {
			p.Liveness.Exiles = exiles
		} else {
			p.Again[i-1].Exiles = exiles
		}
	}
}

// core is the members that nothing is wrong with.
func (w *World) core() []*Server {
	core := make([]*Server, 0, len(w.Servers))
	for _, s := range w.members() {
		if !w.exiles.holds(s.ID) {
			core = append(core, s)
		}
	}
	return core
}

func (w *World) afflict(e plan.Exile) {
	x := &w.exiles
	core := w.core()
	_, n := e.On.Place()
	s := w.Servers[n-1]
	partner := core[e.Arg%uint64(len(core))].ID
	hears := e.How != plan.CutOff && e.How != plan.HardOfHearing
	heard := e.How != plan.CutOff && e.How != plan.Mute
	for _, o := range w.Servers {
		apart := x.holds(o.ID) || (e.How == plan.Bridged && o.ID != partner)
		x.cut[o.ID][s.ID] = x.cut[o.ID][s.ID] || apart || !hears
		missesWhisper := e.How == plan.Whispers && o.ID != partner
		x.cut[s.ID][o.ID] = x.cut[s.ID][o.ID] || apart || !heard || missesWhisper
	}
	switch e.How {
	case plan.Down:
		s.crash()
	case plan.Asleep:
		s.Paused = true
	case plan.FarOff:
		x.lags[s.ID] = farOff
		for _, o := range w.Servers {
			w.link(s.ID, o.ID).moveApart()
			w.link(o.ID, s.ID).moveApart()
		}
	}
	w.say(tape.Who{}, "n%d is %s for good", s.ID, e.How)
	w.history.fault(plan.Fault{Kind: plan.FaultKind(e.How), On: e.On})
}

// pardon ends what is wrong with the exiles.
func (w *World) pardon() { w.exiles = exiles{} }

// Excuses for what the core owes. Each is a fact about the world that anybody can check, and names who
// holds it; the empty text is none.

// lastCopyOutside: no disk of the core has a committed entry any more, and one outside has it.
func (w *World) lastCopyOutside(i raft.Index) string {
	if i == 0 || int(i) > len(w.Checks.Log) {
		return ""
	}
	outside := ""
	for _, s := range w.Servers {
		switch {
		case !w.atlas.holds(s, i, w.Checks.Log[i-1].Chain):
		case !w.exiles.holds(s.ID):
			return ""
		default:
			outside = fmt.Sprintf("entry %d: last intact copy on n%d, outside the core", i, s.ID)
		}
	}
	return outside
}

// termFromOutside: a replica outside the core had come to a later term than the core's by itself, and who
// hears of a later term must follow it.
func (w *World) termFromOutside(t raft.Term) string {
	for _, s := range w.Servers {
		if w.exiles.holds(s.ID) && s.Disk.Durable().Hard.Term >= t {
			return fmt.Sprintf("term %d: n%d, outside the core, is in term %d", t, s.ID, s.Disk.Hard.Term)
		}
	}
	return ""
}

// heirOutside: the leader told one to stand that it can talk to, but others cannot.
func (w *World) heirOutside() string {
	if id := w.living.heir; id != 0 {
		return fmt.Sprintf("n%d, outside the core, was told to stand", id)
	}
	return ""
}
