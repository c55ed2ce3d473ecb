//go:build linux && (slow || nightly)

package storm

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The operator's procedures, which a seed performs between its faults. docs/internals/virtual-storm.md maps them to the
// manual. They are drawn separately, so a new procedure leaves the faults of every seed unchanged.

const (
	backupsProcedure   = "backups"
	restoreProcedure   = "restore"
	inPlaceProcedure   = "restore-in-place"
	rollbackProcedure  = "rollback"
	moveFilesProcedure = "move-files"
	shrinkProcedure    = "shrink"
)

// disasters take the whole cluster back to an earlier state.
var disasters = []kind{
	disasterKind("recover", (*machines).recoverFromSurvivor),
	disasterKind(restoreProcedure, (*machines).restoreAsNewCluster),
	disasterKind(inPlaceProcedure, (*machines).restoreInPlace),
	disasterKind(rollbackProcedure, (*machines).rollBack),
}

var backupUpkeep = []kind{routineKind(backupsProcedure, (*machines).tendBackups)}

// shrinking is a group of its own, because it needs several servers and more seeds than a routine gets.
var shrinking = []kind{{fault: fault{name: shrinkProcedure, outage: true}, ownBegin: (*machines).shrink,
	target: theCluster, longest: time.Second}}

var routines = []kind{
	routineKind("administer", (*machines).administer),
	routineKind("test-restore", (*machines).testRestore),
	routineKind("migrate", (*machines).migrate),
	routineKind("rebuild-search", (*machines).rebuildSearch),
	routineKind("new-certificate", (*machines).renewCertificate),
	{fault: fault{name: "retrieve"}, ownBegin: (*machines).retrieveFromCopy, longest: time.Minute},
	{fault: fault{name: "new-port"}, ownBegin: (*machines).changePort, longest: time.Minute, planned: true},
	{fault: fault{name: moveFilesProcedure, mild: true}, ownBegin: (*machines).moveFiles, longest: time.Minute},
}

func allProcedures() []kind { return slices.Concat(disasters, backupUpkeep, routines, shrinking) }

func isProcedure(k kind) bool {
	_, found := findKind(allProcedures(), k.name)
	return found
}

func disasterKind(name string, begin func(*machines, *round) (func() error, error)) kind {
	return kind{fault: fault{name: name, outage: true}, ownBegin: begin, target: theCluster, longest: time.Minute}
}

// routineKind is for a procedure that users must not notice.
func routineKind(name string, begin func(*machines, *round) (func() error, error)) kind {
	return kind{fault: fault{name: name, mild: true}, ownBegin: begin, target: theCluster, longest: time.Second,
		planned: true}
}

// chooseProcedures returns those that -faults names, and those whose turn it is. Taking turns, rather than drawing,
// puts every procedure into any 30 consecutive seeds.
func chooseProcedures(seed uint64, kinds []kind) (chosen []kind) {
	var due []string
	takeTurn := func(group []kind, turn uint64) { due = append(due, group[turn%uint64(len(group))].name) }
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
		if isProcedure(k) && (k.named || slices.Contains(due, k.name)) {
			chosen = append(chosen, k)
		}
	}
	return chosen
}

// addProcedures inserts each procedure before one of the rounds, so that faults follow it.
func (p *Plan) addProcedures(seed uint64, kinds []kind) {
	random := rand.New(rand.NewPCG(seed, 'p'))
	hasSchedule := false
	mayHaveSchedule := p.length() <= longestScheduledRun
	for _, k := range chooseProcedures(seed, kinds) {
		if k.name == backupsProcedure && !mayHaveSchedule {
			continue
		}
		r := drawRound(random, k)
		r.drawOverlap(kinds)
		p.rounds = slices.Insert(p.rounds, random.IntN(max(len(p.rounds), 1)), r)
		restores := k.name == restoreProcedure || k.name == inPlaceProcedure
		hasSchedule = hasSchedule || k.name == backupsProcedure || (restores && random.IntN(2) == 0)
	}
	if hasSchedule && mayHaveSchedule {
		p.backups = &backupPlan{inBucket: random.IntN(2) == 0, encrypted: random.IntN(2) == 0}
	}
}

func (p Plan) has(name string) bool {
	return slices.ContainsFunc(p.rounds, func(r plannedRound) bool { return r.kind.name == name })
}

func (p Plan) hasDisaster() bool {
	return slices.ContainsFunc(p.rounds, func(r plannedRound) bool { return r.kind.isDisaster() })
}

func (k kind) isDisaster() bool {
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

// command returns a step that runs parleyd for a server's directory.
func (c *machines) command(at *server, args ...string) func() error {
	return func() error {
		_, err := c.operate(at, "", args...)
		return err
	}
}

// awaitResting is await for a long wait, during which users rest to save processor time.
func (c *machines) awaitResting(what string, obstacle func() error) error {
	c.team.setPace(resting)
	defer c.team.setPace(brisk)
	return c.await(what, func() error {
		err := obstacle()
		if err != nil {
			time.Sleep(time.Second - c.poll) // asking is costly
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
