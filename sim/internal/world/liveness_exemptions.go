package world

import (
	"fmt"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// During a liveness phase, some servers (exiles) stay faulty, and the healthy majority must make progress without them.
// This file has the cases in which an exile may still delay that majority. The functions that return a string describe
// the cause and the server responsible, or return "" if the exemption doesn't apply.

// lastCopyOutside applies if the only remaining copies of committed entry i are on exiles.
func (w *World) lastCopyOutside(i raft.Index) string {
	if i == 0 || int(i) > len(w.Checks.Log) {
		return ""
	}
	outside := ""
	for _, s := range w.Servers {
		switch {
		case !w.Atlas.Holds(s, i, w.Checks.Log[i-1].Chain):
		case !w.Exiles.Holds(s.ID):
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
		if w.Exiles.Holds(s.ID) && s.Disk.Durable().Hard.Term >= t {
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

// moveFarOffLeader acts as an operator who asks the leader to resign if it keeps its term after its own links have
// become slow (plan.FarOff). The manual allows a leader to do so. A slow server that wins a later election gets no such
// help, because it must transfer leadership automatically.
func (w *World) moveFarOffLeader() {
	lead := w.Leader()
	if lead == nil || w.Exiles.FailureOf(lead.ID) != plan.FarOff {
		return
	}
	term := lead.Status.Raft.Role.Term
	isDeposed := func() bool { return w.Leader() != lead || lead.Status.Raft.Role.Term != term }
	if w.RunUntil(4*cluster.FarOff, isDeposed) || w.Failed() { // two round trips
		return
	}
	w.Say(tape.Who{}, "n%d still leads from far off, and is asked to hand over", lead.ID)
	lead.Take(replica.Resign{})
}

// logGrowth is the default of replica.Config.LogGrowth.
const logGrowth = 4

// endLoadFor stops the client that measures progress (the probe) if a server lags by more entries than a leader keeps
// for it, and reports whether it did. Under load such a server may need one snapshot after another, so it only has to
// catch up once the load ends.
func (w *World) endLoadFor(s *cluster.Server) bool {
	if w.living == nil || len(w.Checks.Log)-int(s.Status.Applied) < logGrowth*w.Plan.Knobs.KeepEntries {
		return false
	}
	return w.living.probe.EndScript()
}
