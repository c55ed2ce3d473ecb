package world

import (
	"slices"
	"time"

	"parley/core/successor"
	"parley/sim/plan"
)

// This file runs scenarios in which a second cluster is created from this cluster's data and contacts its servers. Each
// scenario knows how the second cluster was created, and therefore whether the old servers must stop permanently or
// keep running. The old servers are the run's real replicas. The second cluster is simulated only by its calls and its
// unsigned proof.

// Successor is a pseudo-fault that ends the run with these scenarios. Arg selects the first one.
const Successor plan.FaultKind = "successor"

const scenesPerWorld = 3

// Successors returns the feature in which old servers encounter a successor cluster or a test restore.
func Successors() Feature {
	is := func(f plan.Fault) bool { return f.Kind == Successor }
	return Feature{
		Name: "successors",
		Faults: []FaultType{
			{plan.FaultSpec{Kind: Successor, Aim: aimRandomServer, ByHand: true, Mixed: true}, func(*World, plan.Fault) {}},
		},
		Marks: []plan.Mark{StoppedForGood, OutlivedDrill},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if r.UpTo(3) == 0 {
				p.Faults = slices.Insert(p.Faults, 0, plan.Fault{ID: plan.HashText(string(Successor)) >> 16,
					Kind: Successor, On: "n1", Arg: r.Next() >> 48})
			}
		},
		Epilogue: &Epilogue{
			Due: func(w *World) bool { return slices.ContainsFunc(w.pinned, is) },
			Run: func(w *World) { w.runSuccessorScenes(w.pinned[slices.IndexFunc(w.pinned, is)].Arg) },
		},
	}
}

// Coverage points for the successor scenarios.
const (
	StoppedForGood plan.Mark = "old server stopped for good"
	OutlivedDrill  plan.Mark = "cluster outlived a drill"
)

type successorScene struct {
	w           *World
	roll        *plan.Roll
	description string
	servers     []*oldServer // in a random order
	signer      *oldServer   // servers[0], whose data the other cluster is created from
	proof       successor.Proof
	address     *oldServer // the server whose address the other cluster has taken, or nil

	replaced bool // the other cluster is now a successor, so old servers may stop and must not start serving
}

func (w *World) runSuccessorScenes(first uint64) {
	if !w.canFailOver() || len(w.standing()) < len(w.members()) {
		return
	}
	scenes := []struct {
		story string
		play  func(*successorScene)
	}{
		{"a member is recovered while the others run", (*successorScene).recoveryBesideCluster},
		{"a drill takes the address of a member that is down", (*successorScene).testRestoreAtAddress},
		{"a clone of a running member is recovered", (*successorScene).cloneOfRunningMember},
		{"the cluster is replaced while it is down", (*successorScene).replacedWhileDown},
		{"a clone is recovered whose original has lived on", (*successorScene).outdatedClone},
		{"a backup takes an address after the majority is lost", (*successorScene).restoreBesideMinority},
		{"a cluster that has no claim calls while all servers start", (*successorScene).startUnrelatedCluster},
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.Plan.Network.Streams = true
	for i := uint64(0); i < scenesPerWorld && w.failure == nil; i++ {
		next := scenes[(first+i)%uint64(len(scenes))]
		w.announce("%s", next.story)
		sc := w.newSuccessorScene(next.story, w.Roll("successor", first+i))
		sc.restart(sc.servers)
		if w.waitUntilCaughtUp() {
			next.play(sc)
			sc.checkEnd()
		}
	}
	if w.failure == nil {
		w.restartAll()
	}
}

// newSuccessorScene shuts down all servers and returns a scenario in which they have seen no other cluster. The proof
// initially describes a restored backup.
func (w *World) newSuccessorScene(story string, r *plan.Roll) *successorScene {
	w.shutDown()
	sc := &successorScene{w: w, roll: r, description: story}
	for i, s := range w.members() {
		sc.servers = slices.Insert(sc.servers, r.UpTo(i+1), &oldServer{server: s, scene: sc})
	}
	sc.signer = sc.servers[0]
	sc.proof = successor.Proof{OldCluster: oldCluster, NewCluster: "new", Signer: sc.signer.server.ID, IsSignedByMember: true}
	return sc
}

// ---- Scenarios in which the servers must stop.

// recoveryBesideCluster recovers a member while the others run. The successor may reach only one old server, which must
// tell the rest.
func (sc *successorScene) recoveryBesideCluster() {
	sc.wait(0, time.Second)
	sc.loseServer(sc.signer)
	sc.proof.RecoveredProgress = new(sc.signer.server.kept)
	sc.replaced = true
	for _, o := range sc.servers[2:] {
		o.cutOffFromSuccessor = sc.coin()
	}
	sc.startOtherCluster(sc.coin())
}

// replacedWhileDown replaces a cluster that is down, by a restore at an old address or a recovery at any address.
func (sc *successorScene) replacedWhileDown() {
	lost := 1 + sc.roll.UpTo(len(sc.servers)-1)
	for _, o := range sc.servers[:lost] {
		sc.loseServer(o)
	}
	sc.restart(sc.servers[lost:])
	sc.replaced = true
	if sc.roll.UpTo(3) > 0 {
		sc.proof.RecoveredProgress = new(sc.signer.server.kept)
	}
	sc.startOtherCluster(sc.proof.RecoveredProgress == nil || sc.roll.UpTo(4) == 0)
}

// restoreBesideMinority restores a backup while one old server still runs. For a few seconds, that server can't
// distinguish the lost majority from an election.
func (sc *successorScene) restoreBesideMinority() {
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

// testRestoreAtAddress starts a test restore at a member's address, possibly during an election. One server first sees it
// after restarting, and then all servers restart.
func (sc *successorScene) testRestoreAtAddress() {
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
func (sc *successorScene) cloneOfRunningMember() {
	sc.proof.RecoveredProgress = new(sc.signer.server.kept)
	sc.startOtherCluster(false)
}

// outdatedClone recovers a clone whose original has run since. It looks like a real recovery to a server that was down
// during that time.
func (sc *successorScene) outdatedClone() {
	sc.proof.RecoveredProgress = new(sc.signer.server.kept)
	sc.servers[1].crash()
	sc.restart(sc.servers[:1])
	sc.wait(time.Second, 1500*time.Millisecond)
	sc.loseServer(sc.signer)
	sc.startOtherCluster(false)
	sc.restart(sc.servers[1:2])
}

// startUnrelatedCluster starts a cluster that can't be a successor: a backup at a new address, another cluster's
// backup, or a backup signed by a removed server.
func (sc *successorScene) startUnrelatedCluster() {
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

func (sc *successorScene) coin() bool { return sc.roll.UpTo(2) == 0 }

func (sc *successorScene) delay() time.Duration {
	return sc.roll.Between(time.Millisecond, 40*time.Millisecond)
}

func (sc *successorScene) wait(least, most time.Duration) {
	sc.w.run(sc.w.now + sc.roll.Between(least, most))
}

// awaitLeader waits until all servers except the signer follow one leader, and have had time to observe that.
func (sc *successorScene) awaitLeader() {
	w := sc.w
	running := sc.signer.peers()
	lacks := func(o *oldServer) bool { return !o.server.Up || o.server.Status.Raft.Role.Leader != w.leader().ID }
	if !w.runUntil(time.Minute, func() bool { return w.leader() != nil && !slices.ContainsFunc(running, lacks) }) {
		w.fail("restore", "the servers elected no leader within a minute: %s", sc.description)
	}
	// Long enough for two observations, because one may fall in a leadership transfer.
	sc.wait(2100*time.Millisecond, 2500*time.Millisecond)
}

// loseServer crashes a server for the rest of the scenario.
func (sc *successorScene) loseServer(o *oldServer) {
	o.crash()
	o.silent = sc.coin()
}

const restartWithin = 300 * time.Millisecond

func (sc *successorScene) restart(servers []*oldServer) {
	for _, o := range servers {
		o.crash()
		sc.w.After(sc.roll.Between(0, restartWithin), "restart", uint64(o.server.ID), o.start)
	}
}

// startOtherCluster starts the other cluster, at the signer's address or a new one. It calls all old servers
// periodically.
func (sc *successorScene) startOtherCluster(atAddress bool) {
	sc.w.announce("the other cluster starts, made of the data of n%d (at its address: %t)", sc.proof.Signer, atAddress)
	if atAddress {
		sc.address = sc.signer
	}
	for _, o := range sc.servers {
		sc.call(o, sc.roll.Between(0, successor.ContactInterval))
	}
}

func (sc *successorScene) call(o *oldServer, after time.Duration) {
	sc.w.After(after, "successor", uint64(o.server.ID), func() {
		if o.machine != nil && !o.cutOffFromSuccessor {
			o.handleProof(false, func() {})
		}
		sc.call(o, successor.ContactInterval+sc.delay())
	})
}

// ---- Checks.

func (sc *successorScene) checkStop(o *oldServer) {
	sc.w.Mark(StoppedForGood, o.server.Name)
	if !sc.replaced {
		sc.w.fail("restore", "n%d halted permanently, but should have kept running: %s", o.server.ID, sc.description)
	}
}

func (sc *successorScene) checkBegin(o *oldServer) {
	if sc.replaced {
		sc.w.fail("restore", "n%d started serving, although it can reach the restored cluster that replaces it: %s",
			o.server.ID, sc.description)
	}
}

// checkEnd checks that every started server has stopped if the cluster was replaced, and is serving otherwise.
func (sc *successorScene) checkEnd() {
	w := sc.w
	w.Checks.Looked("restore")
	// Wait until every server has been called and has polled its peers.
	w.run(w.now + restartWithin + time.Second + sc.signer.answerDelay())
	wrong := func(o *oldServer) bool { return o.machine != nil && (sc.replaced || !o.server.Up) }
	const limit = 15 * time.Second
	w.runUntil(limit, func() bool { return !slices.ContainsFunc(sc.servers, wrong) })
	switch i := slices.IndexFunc(sc.servers, wrong); {
	case i < 0:
		w.MarkIf(!sc.replaced, OutlivedDrill, sc.signer.server.Name)
	case sc.replaced:
		w.fail("restore", "n%d did not stop within %v for the restored cluster that replaces it: %s",
			sc.servers[i].server.ID, limit, sc.description)
	default:
		w.fail("restore", "n%d did not start serving within %v: %s", sc.servers[i].server.ID, limit, sc.description)
	}
}
