package scenario

import (
	"math/bits"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file checks the liveness of a majority that stays slow (plan.Degraded). The other liveness phases heal the
// majority first. This scenario requires progress during the fault, and derives its limits from the injected delays
// instead of the servers' timeouts.

const (
	degradedWrites   plan.Mark = "writes acknowledged by a degraded majority"
	degradedSnapshot plan.Mark = "snapshot installed over a thin link"
	degradedLog      plan.Mark = "log caught up over a thin link"
	degradedClient   plan.Mark = "client served by a degraded majority"
	degradedFull     plan.Mark = "reads served from full, slow disks"
	degradedRecovery plan.Mark = "fast failover after a slow period"
)

const (
	// An election takes a pre-vote, the candidate's save, the votes and a commit.
	exchangesPerElection = 4
	// spareElections allows for split votes and handovers.
	spareElections = 4
	// healthyFailover is the longest pause that the loss of a leader may cause on healthy hardware.
	healthyFailover = 500 * time.Millisecond

	steadyWrites    = 4       // consecutive successes that show that the cluster has adapted
	scaledSnapshot  = 3 << 20 // bytes
	productionChunk = 256 << 10
)

// DegradedMajorities returns the feature that keeps disks and links slow on all servers.
func DegradedMajorities() world.Feature {
	return world.Feature{
		Name: "degraded majorities",
		Marks: []plan.Mark{degradedWrites, degradedSnapshot, degradedLog, degradedClient,
			degradedFull, degradedRecovery, degradedLasting},
		Epilogue: &world.Epilogue{
			Due: func(w *world.World) bool { return w.Plan.Degraded != nil },
			Run: runDegradedScenario,
		},
	}
}

// degradedScenario is the state of the running scenario.
type degradedScenario struct {
	cluster.DegradedConditions
	w       *world.World
	r       *plan.Roll
	client  *client.Client
	awaited uint64         // the id of the pending write
	reply   *replica.Reply // the reply to the pending write
}

func runDegradedScenario(w *world.World) {
	if !w.CanFailOver() || !w.WaitUntilCaughtUp() {
		return
	}
	d := &degradedScenario{DegradedConditions: cluster.DegradedConditions{Degraded: *w.Plan.Degraded, SnapshotScale: 1}, w: w,
		r: w.Roll("degraded", 0)}
	saved := w.Plan
	w.Overrides.OnReplies = d.handleReplies
	defer func() { w.Plan = saved }() // also if an invariant panics
	d.configure()
	d.run()
	w.Pool.StopClients()
	w.Plan = saved
	w.Overrides.OnReplies = nil
	if !w.Failed() {
		w.RestartAll() // later scenarios expect the plan's settings
		w.WaitUntilCaughtUp()
	}
}

func (d *degradedScenario) run() {
	w := d.w
	w.RestartAll()
	if !w.WaitUntilCaughtUp() {
		return
	}
	d.client = addClient(d.w)
	w.Run(w.Now() + healthyFailover) // the winner may still hand over to a lower voter
	if !w.WaitUntilCaughtUp() {
		return
	}
	var lagging *cluster.Server
	if d.Incident == plan.NeedsSnapshot || d.Incident == plan.NeedsLog {
		lagging = d.stopUntilLagging()
	}
	d.begin()
	settlesFirst := d.FromStart || d.Incident == "" || d.Incident == plan.DisksFill || lagging != nil
	// Otherwise the incident happens just as the disks and links become slow.
	if settlesFirst || d.r.UpTo(2) == 0 {
		d.requireSteadyWrites()
	}
	if d.Incident != "" && !w.Failed() {
		d.injectIncident(lagging)
		d.requireSteadyWrites()
	}
	d.prolongConditions()
	d.requireSteady("client", d.sendAndRead)
	w.MarkIf(!w.Failed(), degradedClient, "")
	d.requireAllApplied()
	w.Pool.StopClients()
	if !w.Failed() {
		d.end()
	}
}

// configure selects production's settings for the next start of each server.
func (d *degradedScenario) configure() {
	p := &d.w.Plan
	p.Still = false
	p.Network = plan.ReliableNetwork()
	p.Network.Streams = true
	p.Knobs = defaultKnobsFrom(&p.Knobs)
	p.Knobs.Effects = plan.Span(500 * time.Millisecond)
	p.Knobs.SlowSave = plan.Span(time.Second)
	p.Knobs.StallAfter = plan.Span(replica.SaveLimit)
	p.Knobs.PurgeAfter = 0
	if d.Incident != plan.NeedsSnapshot {
		return
	}
	p.Knobs.KeepEntries = 32
	if held, err := d.w.Leader().Disk.Snapshot(); err == nil {
		d.SnapshotScale = min(max(1, scaledSnapshot/len(held.Data)), 64)
		p.Knobs.SnapshotChunk = productionChunk / d.SnapshotScale
	}
}

func (d *degradedScenario) begin() {
	w := d.w
	w.RecordScenarioStep("all servers stay degraded: syncs %v, round trip %v, %d bytes/s, loss %d ppm",
		d.Syncs, d.RoundTrip, d.Rate, d.LossPpm)
	w.Overrides.Conditions = &d.DegradedConditions
	if d.FromStart {
		running := slices.DeleteFunc(slices.Clone(w.Servers), func(s *cluster.Server) bool { return !s.Up })
		d.client.Crash()
		w.ShutDown()
		d.client.Restart()
		for _, s := range running {
			s.Start()
		}
	}
}

// follower returns a random running voter other than the leader.
func (d *degradedScenario) follower() *cluster.Server {
	lead := d.w.Leader()
	others := slices.DeleteFunc(slices.Clone(d.w.Voting(d.w.Servers)), func(s *cluster.Server) bool {
		return s == lead || !s.Up
	})
	return others[d.r.UpTo(len(others))]
}

func (d *degradedScenario) injectIncident(lagging *cluster.Server) {
	w := d.w
	if !w.RunUntil(d.timeToAdapt(), func() bool { return w.Leader() != nil }) {
		w.Fail("liveness", "degraded network: no leader for %v", d.timeToAdapt())
		return
	}
	lead := w.Leader()
	w.RecordScenarioStep("%s while n%d leads", d.Incident, lead.ID)
	switch d.Incident {
	case plan.LeaderDies:
		lead.Crash()
	case plan.FollowerDies:
		d.follower().Crash()
	case plan.LinkBreaks:
		other := d.follower()
		directions := d.r.UpTo(3)
		w.Exiles.SetCut(lead.ID, other.ID, directions != 0)
		w.Exiles.SetCut(other.ID, lead.ID, directions != 1)
	case plan.NeedsSnapshot, plan.NeedsLog:
		d.requireCatchUp(lagging)
	case plan.Handover:
		d.handOver(lead)
	case plan.DisksFill:
		d.fillDisks()
	}
}

// handOver asks for another leader. Half of the time, the successor is cut off as soon as the transfer has begun.
func (d *degradedScenario) handOver(lead *cluster.Server) {
	heir := d.follower()
	lead.CallNow(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{heir.ID}}})
	if d.r.UpTo(2) == 0 {
		d.cutOff(heir)
	}
}

func (d *degradedScenario) cutOff(s *cluster.Server) {
	w := d.w
	w.RecordScenarioStep("n%d is cut off", s.ID)
	for _, o := range w.Servers {
		w.Exiles.SetCut(o.ID, s.ID, true)
		w.Exiles.SetCut(s.ID, o.ID, true)
	}
}

// fillDisks reports that all disks are full, or almost full, and requires reads under a stable leader.
func (d *degradedScenario) fillDisks() {
	w := d.w
	free := int64(cluster.HardSpace - 1)
	if d.r.UpTo(2) == 0 {
		free = cluster.SoftSpace - 1
	}
	for _, s := range w.Members() {
		if !w.Files.Enabled() { // a real server always scans its attachments, and only then reports its space
			w.Files.ListFiles(s)
		}
		s.Take(replica.Disk{Free: free})
	}
	d.requireSteady("reads", func() string {
		w.Run(w.Now() + time.Second + d.RoundTripWithSave()) // long enough for a handover to show
		return d.read()
	})
	w.MarkIf(!w.Failed(), degradedFull, "")
	for _, s := range w.Members() {
		s.Take(s.FreeSpaceReport())
	}
}

// maxElections is how many terms the cluster may use to adapt to new conditions or to an incident. It allows one term
// for each time that the election timeout must double to cover the slow round trips, plus spareElections.
func (d *degradedScenario) maxElections() raft.Term {
	return spareElections + raft.Term(bits.Len64(uint64(2*d.RoundTripWithSave()/healthyFailover)))
}

func (d *degradedScenario) timeToAdapt() time.Duration {
	return time.Duration(d.maxElections()) * (healthyFailover + exchangesPerElection*d.RoundTripWithSave())
}

// timeToWrite allows for a read index and a commit, each forwarded by a follower.
func (d *degradedScenario) timeToWrite() time.Duration {
	return 2 * (d.WorstRoundTrip() + d.RoundTripWithSave())
}

func (d *degradedScenario) highestTerm() (term raft.Term) {
	for _, s := range d.w.Members() {
		term = max(term, s.Status.Raft.Role.Term)
	}
	return term
}

func (d *degradedScenario) requireSteadyWrites() {
	d.requireSteady("writes", d.write)
	d.w.MarkIf(!d.w.Failed(), degradedWrites, "")
}

// requireSteady requires a series of attempts that all succeed in time and in one term. Problems and elections are
// allowed only while the cluster adapts.
func (d *degradedScenario) requireSteady(what string, attempt func() (problem string)) {
	w := d.w
	began := w.Now()
	firstTerm := d.highestTerm()
	for streak := 0; streak < steadyWrites && !w.Failed(); {
		w.Checks.Looked("liveness")
		term := d.highestTerm()
		attemptAt := w.Now()
		problem := attempt()
		w.Run(w.Now() + d.r.Between(cluster.HealedFar, healthyFailover))
		if d.highestTerm() != term {
			problem = "another election began"
		}
		streak++
		if problem != "" {
			streak = 0
		}
		switch elections := d.highestTerm() - firstTerm; {
		case elections > d.maxElections():
			w.Fail("liveness",
				"degraded network: too many elections (%d in %v), with a connected majority whose round trips take up to %v",
				elections, w.Now()-began, d.RoundTripWithSave())
		case problem != "" && attemptAt > began+d.timeToAdapt():
			w.Fail("liveness",
				"degraded network: %s still fails after %v, with a connected majority whose round trips take up to %v: %s",
				what, w.Now()-began, d.RoundTripWithSave(), problem)
		}
	}
}

// write sends an operator's command to a server that is linked with the leader. It returns the problem,
// if there is one.
func (d *degradedScenario) write() string {
	lead := d.w.Leader()
	if lead == nil {
		return "there is no leader"
	}
	s := d.follower()
	if d.r.UpTo(3) == 0 {
		s = lead
	}
	return d.writeThrough(s)
}

// sendOperatorCommand sets a setting to its current value, which takes a commit but changes nothing. It returns nil if
// the response is late.
func (d *degradedScenario) sendOperatorCommand(s *cluster.Server) *replica.Reply {
	d.awaited = d.w.LastCallID() + 1
	d.reply = nil
	set := chat.Set{Name: "max-queue", Value: strconv.Itoa(d.w.Checks.Ledger.Chat.Settings().MaxQueue)}
	s.CallNow(replica.Call{Query: replica.Operate{Command: set}})
	d.w.RunUntil(d.timeToWrite(), func() bool { return d.reply != nil })
	return d.reply
}

// handleReplies looks for the response to the pending write.
func (d *degradedScenario) handleReplies(replies []replica.Reply) {
	for i := range replies {
		if r := &replies[i]; r.Conn == cluster.HugeNumber && r.ID == d.awaited {
			d.reply = new(*r)
		}
	}
}

// end restores healthy conditions. If Degraded.Recovery is set, it then cuts off the leader, which must step down and
// be replaced quickly.
func (d *degradedScenario) end() {
	w := d.w
	w.RecordScenarioStep("disks and links are healthy again")
	w.Overrides.Conditions = nil
	w.Pardon()
	for _, s := range w.Members() {
		s.Start()
	}
	if d.Recovery {
		w.Run(w.Now() + time.Minute)
	}
	if !w.WaitUntilCaughtUp() || !d.Recovery {
		return
	}
	old := w.Leader()
	d.cutOff(old)
	// The limit allows for one split vote.
	if !w.RunUntil(2*healthyFailover, func() bool { return w.HasNewLeader(old) && old.LeaderTerm() == 0 }) {
		w.Fail("liveness", "slow failover: a minute after the network recovered, replacing n%d took more than %v",
			old.ID, 2*healthyFailover)
	}
	w.Mark(degradedRecovery, old.Name)
	w.Pardon()
	w.WaitUntilCaughtUp()
}
