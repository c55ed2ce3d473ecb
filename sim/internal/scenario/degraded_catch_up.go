package scenario

import (
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// This file checks that a lagging server catches up with a degraded majority.

const (
	backlogBytes   = 1 << 20  // eight seconds on the slowest link
	minWindowBytes = 64 << 10 // bytes per round trip: TCP without window scaling

	transferWindow     = 4 * productionChunk // the most that a sender has in flight
	longestSilentWrite = 5 * time.Second     // a receiver ignores probes for at least this long while it writes
)

// stopUntilLagging stops a follower and returns it. It then writes a backlog, or writes until the others have compacted
// the entries that the follower needs.
func (d *degradedScenario) stopUntilLagging() *cluster.Server {
	w := d.w
	lagging := d.follower()
	last := lagging.Status.Raft.Last.Index
	lagging.Crash()
	if d.Incident == plan.NeedsLog {
		d.writeBacklog()
		return lagging
	}
	isKept := func() bool {
		return slices.ContainsFunc(w.Members(), func(s *cluster.Server) bool {
			return s.Up && s.Status.Raft.Compact.Index <= last
		})
	}
	w.Load(w.Leader(), isKept)
	w.RunUntil(time.Minute, func() bool { return !isKept() })
	return lagging
}

// writeBacklog commits large entries that have no effect, because their sequence numbers are far ahead of their
// device's.
func (d *degradedScenario) writeBacklog() {
	w := d.w
	lead := w.Leader()
	id, token := d.client.Device()
	send := chat.Send{To: client.AccountName(d.client.Account), Body: strings.Repeat("x", 8<<10)}
	for range backlogBytes / len(send.Body) {
		lead.CallNow(replica.Call{Device: id, Token: token, DSeq: cluster.HugeNumber + w.LastCallID(), Command: send})
		w.Run(w.Now() + cluster.LoadEvery)
	}
}

// requireCatchUp starts a lagging server. No stream breaks, so the data must cross the link about once per leader, and
// must not hold up heartbeats for long. Half of the time other followers die, so that the majority needs this server.
func (d *degradedScenario) requireCatchUp(s *cluster.Server) {
	w := d.w
	began := w.Now()
	term := d.highestTerm()
	goal := raft.Index(len(w.Checks.Log))
	if d.r.UpTo(2) == 0 {
		for range (len(w.Checks.Members().Voters) - 1) / 2 {
			d.follower().Crash()
		}
	}
	exported := w.Stats.Snapshots
	d.EntryBytes[s.ID] = 0
	d.LongestQueue = 0
	needed := func() int {
		if d.Incident == plan.NeedsLog {
			return backlogBytes
		}
		return max(d.SnapshotSize, minWindowBytes)
	}
	sent := func() int { return d.SnapshotSent + d.EntryBytes[s.ID] }
	// A stalled receiver must respond to stay alive, and each such response makes the sender repeat its unacknowledged
	// chunks.
	repeats := int(time.Duration(d.WriteStall) / longestSilentWrite)
	problem := func() string {
		elections := d.highestTerm() - term
		transfer := d.TimeToSend(needed()+repeats*transferWindow) + time.Duration(needed()/minWindowBytes)*d.WorstRoundTrip() + d.StageStalls
		switch {
		case elections > d.maxElections():
			return "causes elections"
		case sent() > needed()*5/4+int(elections)*needed()+repeats*transferWindow:
			return "receives the same data twice"
		case d.WriteStall > 0 && w.Stats.Snapshots-exported > 1+uint64(elections):
			return "is alive, but its transfer was abandoned"
		case d.LongestQueue > time.Duration(1+repeats)*3*time.Second+2*d.WorstRoundTrip():
			return "gets heartbeats that queue for " + d.LongestQueue.String()
		case w.Now() > began+d.timeToAdapt()+transfer:
			return "is still behind"
		}
		return ""
	}
	s.Start()
	w.RunUntil(time.Hour, func() bool { return s.Status.Applied >= goal || problem() != "" })
	if s.Status.Applied < goal {
		w.Fail("liveness",
			"catch-up on a degraded network: n%d %s after %v; %d bytes were sent where %d were needed, at %d bytes/s",
			s.ID, problem(), w.Now()-began, sent(), needed(), d.Rate)
	}
	w.MarkIf(d.SnapshotSent > 0, degradedSnapshot, s.Name)
	w.MarkIf(d.EntryBytes[s.ID] >= backlogBytes, degradedLog, s.Name)
}

// requireAllApplied requires that every server that is linked with the leader saves and applies what is committed now.
func (d *degradedScenario) requireAllApplied() {
	w := d.w
	goal := raft.Index(len(w.Checks.Log))
	for _, s := range w.Members() {
		isDone := func() bool {
			lead := w.Leader()
			isApart := lead != nil && lead != s && (!w.Open(s.ID, lead.ID) || !w.Open(lead.ID, s.ID))
			return !s.Up || isApart || min(s.Status.Applied, s.Status.Raft.Saved) >= goal
		}
		if !w.RunUntil(d.timeToAdapt(), isDone) {
			w.Fail("liveness", "catch-up on a degraded network: n%d has applied only %d of %d entries after %v",
				s.ID, s.Status.Applied, goal, d.timeToAdapt())
		}
	}
}
