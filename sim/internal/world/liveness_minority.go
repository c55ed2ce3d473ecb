package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// farOff is the extra packet delay to and from a plan.FarOff exile. It exceeds the longest timeout on the slowest
// clock, so that the exile usually loses the leadership. See moveFarOffLeader for the exception.
const farOff = timing.LongestTimeout*(1_000_000+timing.MaxDriftPpm)/1_000_000 + 50*time.Millisecond

// faultyMinority records which servers stay faulty throughout the current liveness phase, and how. The remaining majority must
// make progress without them.
type faultyMinority struct {
	how  [plan.MaxMachines + 1]plan.Wrong
	cut  [plan.MaxMachines + 1][plan.MaxMachines + 1]bool // indexed by sender, then receiver
	lags [plan.MaxMachines + 1]time.Duration
}

// holds reports whether a replica is an exile, and so outside the healthy majority.
func (x *faultyMinority) holds(id raft.ID) bool { return x.how[id] != "" }

// lag returns the extra delay of a packet between two replicas.
func (x *faultyMinority) lag(from, to raft.ID) time.Duration { return max(x.lags[from], x.lags[to]) }

// banish starts the lasting failures of the servers that stay outside the healthy majority (exiles), and
// records them with their targets resolved. Corrupted replicas are exiled first, and planned exiles are skipped if they
// would leave no healthy majority.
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
	w.exilesByPhase = append(w.exilesByPhase, pinned)
	for _, e := range pinned {
		w.applyExileFailure(e)
	}
}

// pinExiles writes the resolved exiles into p, and removes the liveness phases that the run didn't reach.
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

// core returns the members that the current liveness phase doesn't keep faulty. Outside such a phase, that
// is all members.
func (w *World) core() []*Server {
	core := make([]*Server, 0, len(w.Servers))
	for _, s := range w.members() {
		if !w.exiles.holds(s.ID) {
			core = append(core, s)
		}
	}
	return core
}

func (w *World) applyExileFailure(e plan.Exile) {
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
		w.leaveSilentServer(s)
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

// moveFarOffLeader acts as the operator if a leader keeps its term after its own links have become slow, which the manual
// allows. A far-off server that wins an election gets no such help, because it must hand over by itself.
func (w *World) moveFarOffLeader() {
	lead := w.leader()
	if lead == nil || w.exiles.how[lead.ID] != plan.FarOff {
		return
	}
	term := lead.Status.Raft.Role.Term
	isDeposed := func() bool { return w.leader() != lead || lead.Status.Raft.Role.Term != term }
	if w.runUntil(4*farOff, isDeposed) || w.failure != nil { // two round trips
		return
	}
	w.say(tape.Who{}, "n%d still leads from far off, and is asked to hand over", lead.ID)
	lead.take(replica.Resign{})
}

// pardon ends the lasting failures of the servers outside the healthy majority, and restores their links.
func (w *World) pardon() { w.exiles = faultyMinority{} }

// The following functions are exemptions from the healthy majority's liveness guarantees. Each describes a verifiable
// fact about the run and the server responsible, or returns "" if it doesn't apply.

// lastCopyOutside applies if the only remaining copies of committed entry i are on exiles.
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
			outside = fmt.Sprintf("entry %d: the last intact copy is on n%d, which is not in the healthy majority",
				i, s.ID)
		}
	}
	return outside
}

// termFromOutside applies if an exile has reached term t by itself, because a replica that sees a higher term must
// adopt it.
func (w *World) termFromOutside(t raft.Term) string {
	for _, s := range w.Servers {
		if w.exiles.holds(s.ID) && s.Disk.Durable().Hard.Term >= t {
			return fmt.Sprintf("term %d: n%d, which is not in the healthy majority, is in term %d",
				t, s.ID, s.Disk.Hard.Term)
		}
	}
	return ""
}

// heirOutside applies if the leader transferred leadership to an exile that it can reach but others can't.
func (w *World) heirOutside() string {
	if id := w.living.heir; id != 0 {
		return fmt.Sprintf("n%d, which is not in the healthy majority, was sent a TimeoutNow", id)
	}
	return ""
}
