package world

import (
	"math/bits"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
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
func DegradedMajorities() Feature {
	return Feature{
		Name: "degraded majorities",
		Marks: []plan.Mark{degradedWrites, degradedSnapshot, degradedLog, degradedClient,
			degradedFull, degradedRecovery, degradedLasting},
		Epilogue: &Epilogue{
			Due: func(w *World) bool { return w.Plan.Degraded != nil },
			Run: (*World).runDegradedScenario,
		},
	}
}

// degradedScenario is the state of the running scenario.
type degradedScenario struct {
	degradedConditions
	w       *World
	r       *plan.Roll
	client  *Client
	awaited uint64         // the id of the pending write
	reply   *replica.Reply // the reply to the pending write
}

func (w *World) runDegradedScenario() {
	if !w.canFailOver() || !w.waitUntilCaughtUp() {
		return
	}
	d := &degradedScenario{degradedConditions: degradedConditions{Degraded: *w.Plan.Degraded, snapshotScale: 1}, w: w,
		r: w.Roll("degraded", 0)}
	saved := w.Plan
	w.degradation = d
	defer func() { w.Plan = saved }() // also if an invariant panics
	d.configure()
	d.run()
	w.stopClients()
	w.Plan = saved
	w.degradation = nil
	if w.failure == nil {
		w.restartAll() // later scenarios expect the plan's settings
		w.waitUntilCaughtUp()
	}
}

func (d *degradedScenario) run() {
	w := d.w
	w.restartAll()
	if !w.waitUntilCaughtUp() {
		return
	}
	d.client = d.w.addClient()
	w.run(w.now + healthyFailover) // the winner may still hand over to a lower voter
	if !w.waitUntilCaughtUp() {
		return
	}
	var lagging *Server
	if d.Incident == plan.NeedsSnapshot || d.Incident == plan.NeedsLog {
		lagging = d.leaveBehind()
	}
	d.begin()
	settlesFirst := d.FromStart || d.Incident == "" || d.Incident == plan.DisksFill || lagging != nil
	// Otherwise the incident happens just as the disks and links become slow.
	if settlesFirst || d.r.UpTo(2) == 0 {
		d.requireSteadyWrites()
	}
	if d.Incident != "" && w.failure == nil {
		d.injectIncident(lagging)
		d.requireSteadyWrites()
	}
	d.endure()
	d.requireSteady("client", d.chat)
	w.MarkIf(w.failure == nil, degradedClient, "")
	d.requireAllApplied()
	w.stopClients()
	if w.failure == nil {
		d.end()
	}
}

// configure selects production's settings for the next start of each server.
func (d *degradedScenario) configure() {
	p := &d.w.Plan
	p.Still = false
	p.Network = plan.ReliableNetwork()
	p.Network.Streams = true
	p.Knobs = plainReplicaKnobs(&p.Knobs)
	p.Knobs.Effects = plan.Span(500 * time.Millisecond)
	p.Knobs.SlowSave = plan.Span(time.Second)
	p.Knobs.StallAfter = plan.Span(replica.SaveLimit)
	p.Knobs.PurgeAfter = 0
	if d.Incident != plan.NeedsSnapshot {
		return
	}
	p.Knobs.KeepEntries = 32
	if held, err := d.w.leader().Disk.Snapshot(); err == nil {
		d.snapshotScale = min(max(1, scaledSnapshot/len(held.Data)), 64)
		p.Knobs.SnapshotChunk = productionChunk / d.snapshotScale
	}
}

func (d *degradedScenario) begin() {
	w := d.w
	w.announce("all servers stay degraded: syncs %v, round trip %v, %d bytes/s, loss %d ppm",
		d.Syncs, d.RoundTrip, d.Rate, d.LossPpm)
	w.conditions = &d.degradedConditions
	if d.FromStart {
		running := slices.DeleteFunc(slices.Clone(w.Servers), func(s *Server) bool { return !s.Up })
		d.client.crash()
		w.shutDown()
		d.client.restart()
		for _, s := range running {
			s.start()
		}
	}
}

// follower returns a random running voter other than the leader.
func (d *degradedScenario) follower() *Server {
	lead := d.w.leader()
	others := slices.DeleteFunc(slices.Clone(d.w.voting(d.w.Servers)), func(s *Server) bool {
		return s == lead || !s.Up
	})
	return others[d.r.UpTo(len(others))]
}

func (d *degradedScenario) injectIncident(lagging *Server) {
	w := d.w
	if !w.runUntil(d.timeToAdapt(), func() bool { return w.leader() != nil }) {
		w.fail("liveness", "degraded network: no leader for %v", d.timeToAdapt())
		return
	}
	lead := w.leader()
	w.announce("%s while n%d leads", d.Incident, lead.ID)
	switch d.Incident {
	case plan.LeaderDies:
		lead.crash()
	case plan.FollowerDies:
		d.follower().crash()
	case plan.LinkBreaks:
		other := d.follower()
		directions := d.r.UpTo(3)
		w.exiles.cut[lead.ID][other.ID] = directions != 0
		w.exiles.cut[other.ID][lead.ID] = directions != 1
	case plan.NeedsSnapshot, plan.NeedsLog:
		d.requireCatchUp(lagging)
	case plan.Handover:
		d.handOver(lead)
	case plan.DisksFill:
		d.fillDisks()
	}
}

// handOver asks for another leader. Half of the time, the successor is cut off as soon as the transfer has begun.
func (d *degradedScenario) handOver(lead *Server) {
	heir := d.follower()
	lead.ask(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{heir.ID}}})
	if d.r.UpTo(2) == 0 {
		d.cutOff(heir)
	}
}

func (d *degradedScenario) cutOff(s *Server) {
	w := d.w
	w.announce("n%d is cut off", s.ID)
	for _, o := range w.Servers {
		w.exiles.cut[o.ID][s.ID] = true
		w.exiles.cut[s.ID][o.ID] = true
	}
}

// fillDisks reports that all disks are full, or almost full, and requires reads under a stable leader.
func (d *degradedScenario) fillDisks() {
	w := d.w
	free := int64(hardSpace - 1)
	if d.r.UpTo(2) == 0 {
		free = softSpace - 1
	}
	for _, s := range w.members() {
		if !w.files.enabled { // a real server always scans its attachments, and only then reports its space
			s.listFiles()
		}
		s.take(replica.Disk{Free: free})
	}
	d.requireSteady("reads", func() string {
		w.run(w.now + time.Second + d.exchange()) // long enough for a handover to show
		return d.read()
	})
	w.MarkIf(w.failure == nil, degradedFull, "")
	for _, s := range w.members() {
		s.take(s.freeSpaceReport())
	}
}

// maxElections is how many terms the cluster may use to adapt to new conditions or to an incident: one for each
// doubling that a healthy timeout needs to cover an exchange, and some to spare.
func (d *degradedScenario) maxElections() raft.Term {
	return spareElections + raft.Term(bits.Len64(uint64(2*d.exchange()/healthyFailover)))
}

func (d *degradedScenario) timeToAdapt() time.Duration {
	return time.Duration(d.maxElections()) * (healthyFailover + exchangesPerElection*d.exchange())
}

// timeToWrite allows for a read index and a commit, each forwarded by a follower.
func (d *degradedScenario) timeToWrite() time.Duration { return 2 * (d.roundTrip() + d.exchange()) }

func (d *degradedScenario) highestTerm() (term raft.Term) {
	for _, s := range d.w.members() {
		term = max(term, s.Status.Raft.Role.Term)
	}
	return term
}

func (d *degradedScenario) requireSteadyWrites() {
	d.requireSteady("writes", d.write)
	d.w.MarkIf(d.w.failure == nil, degradedWrites, "")
}

// requireSteady requires a series of attempts that all succeed in time and in one term. Problems and elections are
// allowed only while the cluster adapts.
func (d *degradedScenario) requireSteady(what string, attempt func() (problem string)) {
	w := d.w
	began := w.now
	firstTerm := d.highestTerm()
	for streak := 0; streak < steadyWrites && w.failure == nil; {
		w.Checks.Looked("liveness")
		term := d.highestTerm()
		attemptAt := w.now
		problem := attempt()
		w.run(w.now + d.r.Between(healedFar, healthyFailover))
		if d.highestTerm() != term {
			problem = "another election began"
		}
		streak++
		if problem != "" {
			streak = 0
		}
		switch elections := d.highestTerm() - firstTerm; {
		case elections > d.maxElections():
			w.fail("liveness",
				"degraded network: too many elections (%d in %v), with a connected majority whose round trips take up to %v",
				elections, w.now-began, d.exchange())
		case problem != "" && attemptAt > began+d.timeToAdapt():
			w.fail("liveness",
				"degraded network: %s still fails after %v, with a connected majority whose round trips take up to %v: %s",
				what, w.now-began, d.exchange(), problem)
		}
	}
}

// write sends an operator's command to a server that is linked with the leader. It returns the problem,
// if there is one.
func (d *degradedScenario) write() string {
	lead := d.w.leader()
	if lead == nil {
		return "there is no leader"
	}
	s := d.follower()
	if d.r.UpTo(3) == 0 {
		s = lead
	}
	return d.writeThrough(s)
}

// ask sets a setting to its current value. It returns nil if the response is late.
func (d *degradedScenario) ask(s *Server) *replica.Reply {
	d.awaited = d.w.calls + 1
	d.reply = nil
	set := chat.Set{Name: "max-queue", Value: strconv.Itoa(d.w.Checks.Ledger.Chat.Settings().MaxQueue)}
	s.ask(replica.Call{Query: replica.Operate{Command: set}})
	d.w.runUntil(d.timeToWrite(), func() bool { return d.reply != nil })
	return d.reply
}

// noteReplies looks for the response to the pending write. d may be nil.
func (d *degradedScenario) noteReplies(replies []replica.Reply) {
	for i := range replies {
		if r := &replies[i]; d != nil && r.Conn == farAhead && r.ID == d.awaited {
			d.reply = new(*r)
		}
	}
}

// end restores healthy conditions. With Recovery it then cuts the leader off, which must step down and be
// replaced quickly.
func (d *degradedScenario) end() {
	w := d.w
	w.announce("disks and links are healthy again")
	w.conditions = nil
	w.pardon()
	for _, s := range w.members() {
		s.start()
	}
	if d.Recovery {
		w.run(w.now + time.Minute)
	}
	if !w.waitUntilCaughtUp() || !d.Recovery {
		return
	}
	old := w.leader()
	d.cutOff(old)
	// The limit allows for one split vote.
	if !w.runUntil(2*healthyFailover, func() bool { return w.hasNewLeader(old) && old.LeaderTerm() == 0 }) {
		w.fail("liveness", "slow failover: a minute after the network recovered, replacing n%d took more than %v",
			old.ID, 2*healthyFailover)
	}
	w.Mark(degradedRecovery, old.Name)
	w.pardon()
	w.waitUntilCaughtUp()
}
