package scenario

import (
	"slices"
	"time"

	"parley/core/successor"
	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file runs scenarios in which a second cluster is created from this cluster's data and contacts its servers. The
// old servers must stop permanently if that cluster replaces them (a successor), and keep running if it is only a test
// restore or a clone. Each scenario knows which applies. The old servers are the run's real replicas. Of the second
// cluster, only its calls and the proof of its origin are simulated, without a signature.

// Successor is a pseudo-fault that ends the run with these scenarios. Arg selects the first one.
const Successor plan.FaultKind = "successor"

const successorScenariosPerRun = 3

// Successors returns the feature in which old servers encounter a successor cluster or a test restore.
func Successors() world.Feature {
	is := func(f plan.Fault) bool { return f.Kind == Successor }
	return world.Feature{
		Name: "successors",
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: Successor, Aim: fault.AimRandomServer, ByHand: true, AddedByMutator: true},
				Inject: func(*world.World, plan.Fault) {}},
		},
		Marks: []plan.Mark{StoppedForSuccessor, SurvivedTestRestore},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) == 0 {
				p.Faults = slices.Insert(p.Faults, 0, plan.Fault{ID: plan.HashText(string(Successor)) >> 16,
					Kind: Successor, On: "n1", Arg: r.Next() >> 48})
			}
		},
		Epilogue: &world.Epilogue{
			Due: func(w *world.World) bool { return slices.ContainsFunc(w.Pinned(), is) },
			Run: func(w *world.World) { runSuccessorScenarios(w, w.Pinned()[slices.IndexFunc(w.Pinned(), is)].Arg) },
		},
	}
}

// Coverage points for the successor scenarios.
const (
	StoppedForSuccessor plan.Mark = "old server stopped for good"
	SurvivedTestRestore plan.Mark = "cluster outlived a drill"
)

type successorScenario struct {
	w           *world.World
	roll        *plan.Roll
	description string
	servers     []*oldServer // in a random order
	signer      *oldServer   // servers[0], whose data the other cluster is created from
	proof       successor.Proof
	displaced   *oldServer // the server whose address the other cluster has taken, or nil

	replaced bool // the other cluster is now a successor, so old servers may stop and must not start serving
}

func runSuccessorScenarios(w *world.World, first uint64) {
	if !w.CanFailOver() || len(w.Standing()) < len(w.Members()) {
		return
	}
	scenarios := []struct {
		story string
		play  func(*successorScenario)
	}{
		{"a member is recovered while the others run", (*successorScenario).recoveryBesideCluster},
		{"a drill takes the address of a member that is down", (*successorScenario).testRestoreAtAddress},
		{"a clone of a running member is recovered", (*successorScenario).cloneOfRunningMember},
		{"the cluster is replaced while it is down", (*successorScenario).replacedWhileDown},
		{"a clone is recovered whose original has lived on", (*successorScenario).outdatedClone},
		{"a backup takes an address after the majority is lost", (*successorScenario).restoreBesideMinority},
		{"a cluster that has no claim calls while all servers start", (*successorScenario).startUnrelatedCluster},
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.Plan.Network.Streams = true
	for i := uint64(0); i < successorScenariosPerRun && !w.Failed(); i++ {
		next := scenarios[(first+i)%uint64(len(scenarios))]
		w.RecordScenarioStep("%s", next.story)
		sc := newSuccessorScenario(w, next.story, w.Roll("successor", first+i))
		sc.restart(sc.servers)
		if w.WaitUntilCaughtUp() {
			next.play(sc)
			sc.checkEnd()
		}
	}
	if !w.Failed() {
		w.RestartAll()
	}
}

// newSuccessorScenario shuts down all servers and returns a scenario in which they have seen no other cluster. The
// proof initially describes a restored backup.
func newSuccessorScenario(w *world.World, story string, r *plan.Roll) *successorScenario {
	w.ShutDown()
	sc := &successorScenario{w: w, roll: r, description: story}
	for i, s := range w.Members() {
		sc.servers = slices.Insert(sc.servers, r.UpTo(i+1), &oldServer{server: s, scenario: sc})
	}
	sc.signer = sc.servers[0]
	sc.proof = successor.Proof{OldCluster: oldCluster, NewCluster: "new", Signer: sc.signer.server.ID, IsSignedByMember: true}
	return sc
}

// ---- Scenarios in which the servers must stop.

// recoveryBesideCluster recovers a member while the others run. The successor may reach only one old server, which must
// tell the rest.
func (sc *successorScenario) recoveryBesideCluster() {
	sc.wait(0, time.Second)
	sc.loseServer(sc.signer)
	sc.proof.RecoveredProgress = new(sc.signer.server.Kept())
	sc.replaced = true
	for _, o := range sc.servers[2:] {
		o.cutOffFromSuccessor = sc.flipCoin()
	}
	sc.startOtherCluster(sc.flipCoin())
}

// replacedWhileDown replaces a cluster that is down, by a restore at an old address or a recovery at any address.
func (sc *successorScenario) replacedWhileDown() {
	lost := 1 + sc.roll.UpTo(len(sc.servers)-1)
	for _, o := range sc.servers[:lost] {
		sc.loseServer(o)
	}
	sc.restart(sc.servers[lost:])
	sc.replaced = true
	if sc.roll.UpTo(3) > 0 {
		sc.proof.RecoveredProgress = new(sc.signer.server.Kept())
	}
	sc.startOtherCluster(sc.proof.RecoveredProgress == nil || sc.roll.UpTo(4) == 0)
}

// restoreBesideMinority restores a backup while one old server still runs. For a few seconds, that server can't
// distinguish the lost majority from an election.
func (sc *successorScenario) restoreBesideMinority() {
	sc.wait(time.Second, 2*time.Second)
	for _, o := range sc.servers[1].peers() {
		sc.loseServer(o)
	}
	sc.wait(3*time.Second, 4*time.Second)
	sc.startOtherCluster(true)
	sc.wait(4*time.Second, 4500*time.Millisecond)
	sc.replaced = true
}

// ---- Scenarios in which the servers must not stop.

// testRestoreAtAddress starts a test restore at a member's address, possibly during an election. One server first sees
// it after restarting, and then all servers restart.
func (sc *successorScenario) testRestoreAtAddress() {
	sc.wait(time.Second, 2*time.Second)
	sc.signer.crash()
	late := sc.servers[1]
	late.cutOffFromSuccessor = true
	sc.startOtherCluster(true)
	sc.awaitLeader()
	late.cutOffFromSuccessor = false
	sc.restart([]*oldServer{late})
	sc.awaitLeader()
	sc.restart(sc.signer.peers())
}

// cloneOfRunningMember recovers a clone of a running member. Only that member can tell that it isn't a real recovery.
func (sc *successorScenario) cloneOfRunningMember() {
	sc.proof.RecoveredProgress = new(sc.signer.server.Kept())
	sc.startOtherCluster(false)
}

// outdatedClone recovers a clone whose original has run since. It looks like a real recovery to a server that was down
// during that time.
func (sc *successorScenario) outdatedClone() {
	sc.proof.RecoveredProgress = new(sc.signer.server.Kept())
	sc.servers[1].crash()
	sc.restart(sc.servers[:1])
	sc.wait(time.Second, 1500*time.Millisecond)
	sc.loseServer(sc.signer)
	sc.startOtherCluster(false)
	sc.restart(sc.servers[1:2])
}

// startUnrelatedCluster starts a cluster that can't be a successor: a backup at a new address, another cluster's
// backup, or a backup signed by a removed server.
func (sc *successorScenario) startUnrelatedCluster() {
	sc.loseServer(sc.signer)
	sc.restart(sc.signer.peers())
	switch sc.roll.UpTo(3) {
	case 0:
		sc.startOtherCluster(false)
		return
	case 1:
		sc.proof.OldCluster = "another"
	default:
		sc.proof.IsSignedByMember = false
	}
	sc.startOtherCluster(true)
}

// ---- Building blocks of the scenarios.

func (sc *successorScenario) flipCoin() bool { return sc.roll.UpTo(2) == 0 }

func (sc *successorScenario) delay() time.Duration {
	return sc.roll.Between(time.Millisecond, 40*time.Millisecond)
}

func (sc *successorScenario) wait(least, most time.Duration) {
	sc.w.Run(sc.w.Now() + sc.roll.Between(least, most))
}

// awaitLeader waits until all servers except the signer follow one leader, and have had time to observe that.
func (sc *successorScenario) awaitLeader() {
	w := sc.w
	running := sc.signer.peers()
	lacks := func(o *oldServer) bool { return !o.server.Up || o.server.Status.Raft.Role.Leader != w.Leader().ID }
	if !w.RunUntil(time.Minute, func() bool { return w.Leader() != nil && !slices.ContainsFunc(running, lacks) }) {
		w.Fail("restore", "the servers elected no leader within a minute: %s", sc.description)
	}
	// Long enough for two observations, because one may fall in a leadership transfer.
	sc.wait(2100*time.Millisecond, 2500*time.Millisecond)
}

// loseServer crashes a server for the rest of the scenario.
func (sc *successorScenario) loseServer(o *oldServer) {
	o.crash()
	o.silent = sc.flipCoin()
}

const restartWithin = 300 * time.Millisecond

func (sc *successorScenario) restart(servers []*oldServer) {
	for _, o := range servers {
		o.crash()
		sc.w.After(sc.roll.Between(0, restartWithin), "restart", uint64(o.server.ID), o.start)
	}
}

// startOtherCluster starts the other cluster, at the signer's address or a new one. It calls all old servers
// periodically.
func (sc *successorScenario) startOtherCluster(atAddress bool) {
	sc.w.RecordScenarioStep("the other cluster starts, made of the data of n%d (at its address: %t)", sc.proof.Signer, atAddress)
	if atAddress {
		sc.displaced = sc.signer
	}
	for _, o := range sc.servers {
		sc.call(o, sc.roll.Between(0, successor.ContactInterval))
	}
}

func (sc *successorScenario) call(o *oldServer, after time.Duration) {
	sc.w.After(after, "successor", uint64(o.server.ID), func() {
		if o.machine != nil && !o.cutOffFromSuccessor {
			o.handleProof(false, func() {})
		}
		sc.call(o, successor.ContactInterval+sc.delay())
	})
}

// ---- Checks.

func (sc *successorScenario) checkMayStop(o *oldServer) {
	sc.w.Mark(StoppedForSuccessor, o.server.Name)
	if !sc.replaced {
		sc.w.Fail("restore", "n%d halted permanently, but should have kept running: %s", o.server.ID, sc.description)
	}
}

func (sc *successorScenario) checkMayServe(o *oldServer) {
	if sc.replaced {
		sc.w.Fail("restore", "n%d started serving, although it can reach the restored cluster that replaces it: %s",
			o.server.ID, sc.description)
	}
}

// checkEnd checks that every started server has stopped if the cluster was replaced, and is serving otherwise.
func (sc *successorScenario) checkEnd() {
	w := sc.w
	w.Checks.Looked("restore")
	// Wait until every server has been called and has polled its peers.
	w.Run(w.Now() + restartWithin + time.Second + sc.signer.answerDelay())
	wrong := func(o *oldServer) bool { return o.machine != nil && (sc.replaced || !o.server.Up) }
	const limit = 15 * time.Second
	w.RunUntil(limit, func() bool { return !slices.ContainsFunc(sc.servers, wrong) })
	switch i := slices.IndexFunc(sc.servers, wrong); {
	case i < 0:
		w.MarkIf(!sc.replaced, SurvivedTestRestore, sc.signer.server.Name)
	case sc.replaced:
		w.Fail("restore", "n%d did not stop within %v for the restored cluster that replaces it: %s",
			sc.servers[i].server.ID, limit, sc.description)
	default:
		w.Fail("restore", "n%d did not start serving within %v: %s", sc.servers[i].server.ID, limit, sc.description)
	}
}
