//go:build linux && (slow || nightly)

package storm

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file schedules the operator's procedures, which a seed performs between its faults.
// docs/internals/virtual-storm.md maps them to the manual. They are drawn separately, so a new procedure leaves the
// faults of every seed unchanged.

const (
	backupsProcedure   = "backups"
	restoreProcedure   = "restore"
	inPlaceProcedure   = "restore-in-place"
	rollbackProcedure  = "rollback"
	moveFilesProcedure = "move-files"
	shrinkProcedure    = "shrink"
)

// disasters take the whole cluster back to an earlier state.
var disasters = []faultKind{
	disasterKind("recover", (*virtualCluster).recoverFromSurvivor),
	disasterKind(restoreProcedure, (*virtualCluster).restoreAsNewCluster),
	disasterKind(inPlaceProcedure, (*virtualCluster).restoreInPlace),
	disasterKind(rollbackProcedure, (*virtualCluster).rollBack),
}

var backupUpkeep = []faultKind{routineKind(backupsProcedure, (*virtualCluster).maintainBackups)}

// shrinking is separate from the routine procedures, because it needs several servers and must run in more seeds.
var shrinking = []faultKind{{fault: fault{name: shrinkProcedure, mayCauseOutage: true},
	beginVirtual: (*virtualCluster).shrinkCluster,
	target:       theCluster, maxDuration: time.Second}}

var routines = []faultKind{
	routineKind("administer", (*virtualCluster).runAdminScenario),
	routineKind("test-restore", (*virtualCluster).testRestore),
	routineKind("migrate", (*virtualCluster).migrate),
	routineKind("rebuild-search", (*virtualCluster).rebuildSearch),
	routineKind("new-certificate", (*virtualCluster).renewCertificate),
	{fault: fault{name: "retrieve"}, beginVirtual: (*virtualCluster).retrieveLostMessages, maxDuration: time.Minute},
	{fault: fault{name: "new-port"}, beginVirtual: (*virtualCluster).changePort, maxDuration: time.Minute, isPlanned: true},
	{fault: fault{name: moveFilesProcedure, victimStaysUp: true},
		beginVirtual: (*virtualCluster).moveFilesToBucketAndBack, maxDuration: time.Minute},
}

func allProcedures() []faultKind { return slices.Concat(disasters, backupUpkeep, routines, shrinking) }

func isProcedure(k faultKind) bool {
	_, found := findKind(allProcedures(), k.name)
	return found
}

func disasterKind(name string, begin func(*virtualCluster, *round) (func() error, error)) faultKind {
	return faultKind{fault: fault{name: name, mayCauseOutage: true}, beginVirtual: begin, target: theCluster,
		maxDuration: time.Minute}
}

// routineKind returns the kind for a procedure that users must not notice.
func routineKind(name string, begin func(*virtualCluster, *round) (func() error, error)) faultKind {
	return faultKind{fault: fault{name: name, victimStaysUp: true}, beginVirtual: begin, target: theCluster,
		maxDuration: time.Second,
		isPlanned:   true}
}

// chooseProcedures returns the procedures that -faults names, and those that are assigned to this seed. They are
// assigned in rotation, so that any 30 consecutive seeds cover every procedure.
func chooseProcedures(seed uint64, kinds []faultKind) (chosen []faultKind) {
	var due []string
	takeTurn := func(group []faultKind, turn uint64) { due = append(due, group[turn%uint64(len(group))].name) }
	if seed%3 == 0 {
		takeTurn(disasters, seed/3)
	}
	if seed%5 == 1 {
		takeTurn(backupUpkeep, seed/5)
	}
	if seed%4 == 1 || seed%4 == 2 {
		takeTurn(routines, seed/2)
	}
	if seed%12 == 8 {
		takeTurn(shrinking, seed/12)
	}
	for _, k := range kinds {
		if isProcedure(k) && (k.isNamedInFlag || slices.Contains(due, k.name)) {
			chosen = append(chosen, k)
		}
	}
	return chosen
}

// addProcedures inserts each procedure before one of the rounds, so that faults follow it.
func (p *Plan) addProcedures(seed uint64, kinds []faultKind) {
	random := rand.New(rand.NewPCG(seed, 'p'))
	hasSchedule := false
	mayHaveSchedule := p.totalDuration() <= longestScheduledRun
	for _, k := range chooseProcedures(seed, kinds) {
		if k.name == backupsProcedure && !mayHaveSchedule {
			continue
		}
		r := drawRound(random, k)
		r.drawOverlappingFault(kinds)
		p.rounds = slices.Insert(p.rounds, random.IntN(max(len(p.rounds), 1)), r)
		restores := k.name == restoreProcedure || k.name == inPlaceProcedure
		hasSchedule = hasSchedule || k.name == backupsProcedure || (restores && random.IntN(2) == 0)
	}
	if hasSchedule && mayHaveSchedule {
		p.backups = &backupPlan{inBucket: random.IntN(2) == 0, encrypted: random.IntN(2) == 0}
	}
}

func (p Plan) hasKind(name string) bool {
	return slices.ContainsFunc(p.rounds, func(r plannedRound) bool { return r.kind.name == name })
}

func (p Plan) hasDisaster() bool {
	return slices.ContainsFunc(p.rounds, func(r plannedRound) bool { return r.kind.isDisaster() })
}

func (k faultKind) isDisaster() bool {
	_, found := findKind(disasters, k.name)
	return found || k.name == totalLoss
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// commandStep returns a step that runs parleyd for a server's directory.
func (c *virtualCluster) commandStep(at *server, args ...string) func() error {
	return func() error {
		_, err := c.operate(at, "", args...)
		return err
	}
}

// awaitAtIdlePace is like await, but slows the users down during the wait to save CPU time.
func (c *virtualCluster) awaitAtIdlePace(what string, obstacle func() error) error {
	c.team.setPace(idlePace)
	defer c.team.setPace(activePace)
	return c.await(what, func() error {
		err := obstacle()
		if err != nil {
			time.Sleep(time.Second - c.pollInterval) // poll only once a second, to save CPU time
		}
		return err
	})
}

// BucketRestorePlan restores the cluster from an encrypted, scheduled backup in a bucket.
func BucketRestorePlan() Plan {
	restore, _ := findKind(disasters, restoreProcedure)
	return Plan{linkDelay: time.Millisecond, syncTime: time.Millisecond, purgeAfter: 10 * time.Second,
		backups: &backupPlan{inBucket: true, encrypted: true},
		rounds:  []plannedRound{{round: round{minDuration: time.Second}, kind: restore}}}
}
