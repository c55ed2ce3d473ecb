package scenario

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/cluster"
	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// ClusterRollbacks returns the feature that rolls the whole cluster back to older disk images.
func ClusterRollbacks() world.Feature {
	return world.Feature{Name: "rollbacks", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.ClusterRollback, Aim: aimClusterRollback, Chance: 100_000, Once: true},
			Inject: func(*world.World, plan.Fault) {}},
	}, Epilogue: &world.Epilogue{
		First: true,
		Due:   func(w *world.World) bool { return w.Stats.Faults[plan.ClusterRollback] > 0 },
		Run: func(w *world.World) {
			if !slices.ContainsFunc(w.Servers, w.Atlas.Damaged) {
				rollBackAll(w)
				w.Pool.StopClients()
			}
		},
	}}
}

// aimClusterRollback has half of the rollbacks copy the disks under load.
func aimClusterRollback(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	fault.AimRandomServer(r, p, f)
	f.Arg = f.ID % 2
}

// rollBackAll copies all disks, runs the cluster for a while, and then restores the copies.
func rollBackAll(w *world.World) {
	w.Upgrades.RequestNewestLevel(0)
	stored := func() bool {
		return w.Upgrades.DescribeOldLevel() == "" && w.AllCaughtUp() &&
			!slices.ContainsFunc(w.Standing(), func(s *cluster.Server) bool { return int(s.Disk.Last()) != len(w.Checks.Log) })
	}
	if !w.RunUntil(time.Minute, stored) {
		if !w.Atlas.Excused() {
			w.Fail("liveness",
				"the healed cluster did not save its log at the newest feature level within a minute\n%s",
				w.Upgrades.DescribeOldLevel())
		}
		return
	}
	r := w.Roll("rollback", 0)
	w.Pool.DropExtraClients()
	for _, c := range w.Pool.Clients {
		c.Reconnect(r, 0)
	}
	busy := slices.ContainsFunc(w.Plan.Faults, func(f plan.Fault) bool {
		return f.Kind == plan.ClusterRollback && f.Arg == 1
	})
	if busy {
		w.Run(w.Now() + r.Between(0, 500*time.Millisecond))
		w.RunUntil(time.Second, func() bool {
			return slices.ContainsFunc(w.Standing(), func(s *cluster.Server) bool {
				return int(s.Disk.Last()) > len(w.Checks.Log)
			})
		})
	}
	at := raft.Index(len(w.Checks.Log))
	w.RecordScenarioStep("all disks are copied at entry %d", at)
	var images []cluster.MachineImage
	for _, s := range w.Servers {
		images = append(images, s.Snapshot())
	}
	w.Run(w.Now() + r.Between(200*time.Millisecond, 2*time.Second))
	if w.Failed() {
		return
	}

	w.Pool.StopClients()
	w.ShutDown()
	w.RecordScenarioStep("all servers are put back to their copies: entries %d to %d are lost", at+1, len(w.Checks.Log))
	abandoned := slices.Clone(w.Checks.Log)
	w.ReplaceLog(func() { w.Checks.RolledBack(at) })
	w.Files.MarkDeletedObjectsLost()
	w.RestoreImages(images)
	w.RestartAll()
	if busy { // the election decides which of the uncommitted entries survive
		if !w.WaitUntilCaughtUp() {
			return
		}
		for int(at) < min(len(abandoned), len(w.Checks.Log)) && abandoned[at].Chain == w.Checks.Log[at].Chain {
			at++
		}
	}
	for _, c := range w.Pool.Clients {
		c.ReturnAfterRollback(r, at)
	}
	w.Run(w.Now() + 4*time.Second)
	w.Recover()
}
