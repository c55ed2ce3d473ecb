package cluster

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// FarOff is the extra packet delay to and from a server with the failure plan.FarOff. It exceeds the longest timeout on
// the slowest clock, so such a leader is usually replaced. If it isn't, package world asks it to resign.
const FarOff = timing.LongestTimeout*(1_000_000+timing.MaxDriftPpm)/1_000_000 + 50*time.Millisecond

// faultyMinority records which servers (exiles) stay faulty throughout the current liveness phase, and how. The
// remaining majority must make progress without them. Scenarios also use it to cut links after the fault phase.
type faultyMinority struct {
	how  [plan.MaxMachines + 1]plan.Wrong
	cut  [plan.MaxMachines + 1][plan.MaxMachines + 1]bool // indexed by sender, then receiver
	lags [plan.MaxMachines + 1]time.Duration
}

// Holds reports whether a replica is an exile, and so outside the healthy majority.
func (x *faultyMinority) Holds(id raft.ID) bool { return x.how[id] != "" }

// Lag returns the extra delay of a packet between two replicas.
func (x *faultyMinority) Lag(from, to raft.ID) time.Duration { return max(x.lags[from], x.lags[to]) }

// Banish makes the given servers faulty until Pardon is called, and records them with their targets resolved. Corrupted
// replicas are stopped first. A planned exile is skipped if it would leave no healthy majority.
func (cl *Cluster) Banish(exiles []plan.Exile) {
	x := &cl.Exiles
	var pinned []plan.Exile
	out := 0
	voters := cl.Atlas.fewestVoters(nil, nil)
	for _, s := range cl.Servers {
		if cl.Atlas.Damaged(s) {
			x.how[s.ID] = plan.Damaged
			s.Crash()
			out++
		}
	}
	for _, e := range exiles {
		on, ok := cl.Resolve(e.On)
		_, id := on.Place()
		tooFewVoters := out >= (voters-1)/2 || (e.How.HasPartner() && voters <= 3)
		if !ok || x.how[id] != "" || tooFewVoters || !cl.Checks.Members().Votes(raft.ID(id)) {
			continue
		}
		e.On = on
		pinned = append(pinned, e)
		x.how[id] = e.How
		out++
	}
	cl.exiled = pinned
	cl.exilesByPhase = append(cl.exilesByPhase, pinned)
	for _, e := range pinned {
		cl.ApplyExileFailure(e)
	}
}

// Core returns the members that the current liveness phase doesn't keep faulty. Outside such a phase, that
// is all members.
func (cl *Cluster) Core() []*Server {
	core := make([]*Server, 0, len(cl.Servers))
	for _, s := range cl.Members() {
		if !cl.Exiles.Holds(s.ID) {
			core = append(core, s)
		}
	}
	return core
}

// ApplyExileFailure starts the lasting failure of one server.
func (cl *Cluster) ApplyExileFailure(e plan.Exile) {
	x := &cl.Exiles
	core := cl.Core()
	_, n := e.On.Place()
	s := cl.Servers[n-1]
	partner := core[e.Arg%uint64(len(core))].ID
	hears := e.How != plan.CutOff && e.How != plan.HardOfHearing
	heard := e.How != plan.CutOff && e.How != plan.Mute
	for _, o := range cl.Servers {
		apart := x.Holds(o.ID) || (e.How == plan.Bridged && o.ID != partner)
		x.cut[o.ID][s.ID] = x.cut[o.ID][s.ID] || apart || !hears
		missesWhisper := e.How == plan.Whispers && o.ID != partner
		x.cut[s.ID][o.ID] = x.cut[s.ID][o.ID] || apart || !heard || missesWhisper
	}
	switch e.How {
	case plan.Down:
		s.Crash()
	case plan.Asleep:
		s.Paused = true
		cl.Hooks.LeaveSilentServer(s)
	case plan.FarOff:
		x.lags[s.ID] = FarOff
		for _, o := range cl.Servers {
			cl.Link(s.ID, o.ID).moveApart()
			cl.Link(o.ID, s.ID).moveApart()
		}
	}
	cl.Say(tape.Who{}, "n%d is %s for good", s.ID, e.How)
	cl.History.Fault(plan.Fault{Kind: plan.FaultKind(e.How), On: e.On})
}

// Pardon ends the failures that Banish, SetFailure and SetCut recorded. It doesn't restart or resume any server.
func (cl *Cluster) Pardon() { cl.Exiles = faultyMinority{} }

// Wrong describes the failures of the servers that stay faulty, for a failure message.
func (cl *Cluster) Wrong() string {
	text := ""
	for _, s := range cl.Servers {
		if how := cl.Exiles.FailureOf(s.ID); how != "" {
			text += fmt.Sprintf("n%d %s, ", s.ID, how)
		}
	}
	if text == "" {
		return "nothing wrong"
	}
	return text[:len(text)-2]
}

// HealthyMembers returns the members that have not halted and that the plan doesn't keep faulty, so they can send and
// receive files.
func (cl *Cluster) HealthyMembers() []*Server {
	return slices.DeleteFunc(cl.Core(), func(s *Server) bool { return s.Halted != "" })
}

// FailureOf returns the lasting failure of a server, or "".
func (x *faultyMinority) FailureOf(id raft.ID) plan.Wrong { return x.how[id] }

// SetFailure records a lasting failure of a server. The caller applies its effects.
func (x *faultyMinority) SetFailure(id raft.ID, how plan.Wrong) { x.how[id] = how }

// SetCut cuts or restores a link in one direction. Unlike other cuts, it applies after the fault phase.
func (x *faultyMinority) SetCut(from, to raft.ID, isCut bool) { x.cut[from][to] = isCut }

// Exiled returns the planned failures of the latest liveness phase, with their targets resolved.
func (cl *Cluster) Exiled() []plan.Exile { return cl.exiled }

// ExilesByPhase returns the result of Exiled for each liveness phase so far.
func (cl *Cluster) ExilesByPhase() [][]plan.Exile { return cl.exilesByPhase }
