//go:build linux && (slow || nightly)

package storm

import (
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/realnet/client"
)

// The bounds of the checks, in virtual time.
const (
	// answerWithin is how long a request may take while a majority is well. That is enough to notice a
	// silent server and to move.
	answerWithin = 10 * time.Second
	// plannedWithin is that bound while an operator stops servers. They hand over first, so nobody has to
	// notice anything.
	plannedWithin = 3 * time.Second
	// backWithin is how long after a fault's end all clients have made progress, and status is clean.
	backWithin = 2 * time.Minute
)

// People are brisk when a fault begins and ends, and rest in between. See team.setPace.
const (
	brisk    = 25   // an operation every half second, for each person
	resting  = 3000 // one a minute
	briskFor = 20 * time.Second
)

// company is clients that join the people in virtual time.
type company interface {
	// join returns when they are at work. The people and the moderator already are.
	join(c *machines) error
	// progress returns a check that each has got on since now, but the one that the promise exempts.
	progress() func() error
	// finish returns when they have stopped writing, and have checked what they got. The people still work.
	finish() error
	// close ends their goroutines and connections, also after a failure, and if join was not called.
	close()
}

// roundWatcher is a company that also acts during each round. Its progress check tells it that the round is over.
type roundWatcher interface {
	// beginRound is called just before the fault begins, and must not wait.
	beginRound(r *round, k kind)
}

// newCompany returns the clients of one run.
func (c *machines) newCompany() []company {
	all := []company{&pages{}, &roamer{}, &archivist{}, &flakyLinks{}, &c.stalls, &bots{}}
	if c.hasGoBot() {
		all = append(all, &goBot{})
	}
	if c.plan.isContinuous() {
		all = append(all, &backupAuditor{})
	}
	return all
}

// clientNames are the devices that a fault can hit.
func clientNames() []string { return slices.Concat(names, pageNames, []string{botName}) }

// run is the storm in virtual time, without the judge, who needs no bubble.
func (c *machines) run() error {
	c.began = time.Now()
	c.Patience = backWithin
	c.poll = 250 * time.Millisecond
	c.noRetries = true
	if c.plan.single {
		c.single = true
		c.effectiveFaults[singleServer]++
	}
	if err := inOrder(c.startS3, func() error { return c.bootstrap(initOpen) }, c.scheduleBackups); err != nil {
		return err
	}
	before, err := c.calmHoldings()
	if err != nil {
		return err
	}
	c.gatherTeam(chatWorkload())
	if err := c.record(c.followPlan); err != nil {
		return err
	}
	c.printStats(total)
	c.printStat("bounds", "the slowest promised answer took %v, and the slowest return after a fault %v",
		c.team.availability.slowestResponse().Round(time.Millisecond), c.slowestReturn.Round(time.Second))
	c.printStat("glitches", "%d single file operations failed", c.glitches.Load())
	c.allowForRestores(before)
	return inOrder(c.checkCopies, func() error { return c.checkLeaks(before) }, c.checkLastBackups,
		c.checkLastSegments, c.stalls.checkShutdown, c.compareStores)
}

func (c *machines) gatherTeam(workload []operation) {
	c.team = newTeam(c.ctx, workload, c.fail)
	c.team.setPace(brisk)
	c.team.configureClient = c.equip
	c.team.checkStored = c.checkStored
	c.team.hooks = c.transport("senders")
	c.team.hooks.DisableKeepAlives = true
}

// total writes "8 of 2 kinds".
func total(byName map[string]int) string {
	sum := 0
	for _, n := range byName {
		sum += n
	}
	return fmt.Sprintf("%d of %d kinds", sum, len(byName))
}

// equip puts a client on its own machine. The first person keeps its outbox in a file, as the terminal does.
func (c *machines) equip(name string, cfg *client.Config) error {
	cfg.Network = c.device(name).Process
	cfg.Record = c.ledger.observer(name, cfg.Record)
	cfg.FollowRestore = c.plan.hasDisaster()
	if c.plan.has(restoreProcedure) || c.plan.has(totalLoss) {
		// The new cluster has new keys, which a client accepts only after a restart. Outsiders restart instead.
		cfg.Keys = nil
		cfg.TLS = &tls.Config{InsecureSkipVerify: true}
	}
	if name != names[0] {
		return nil
	}
	path := filepath.Join(c.dir, name+".outbox")
	outbox, err := client.OpenOutbox(path, path+".lock", cfg.Device)
	if err != nil {
		return notRunError{err}
	}
	cfg.Store = outbox
	c.outbox = outbox
	return nil
}

func (c *machines) followPlan() error {
	others := c.newCompany()
	for _, clients := range others {
		defer clients.close()
		if err := clients.join(c); err != nil {
			return err
		}
	}
	if err := c.signUpPinned(); err != nil {
		return err
	}
	for _, r := range c.plan.rounds {
		if err := nameCheck(c.playPlanned(r, others)); err != nil {
			c.fail(err) // before the clients end, for their stacks
			return err
		}
	}
	c.faultsEnded = time.Now()
	for _, clients := range others {
		if err := clients.finish(); err != nil {
			return err
		}
	}
	return c.await("a message with reactions, replies or a pin", c.team.lacksActivity)
}

// playPlanned plays a round, and holds the cluster to its promises during and after it.
func (c *machines) playPlanned(p plannedRound, others []company) error {
	defer c.injected.beginRound(p)()
	r := p.round
	r.fault = new(p.kind.fault)
	var victim *server
	r.fault.begin = func(_ *storm, r *round) (func() error, error) {
		victim = r.victim
		for _, clients := range others {
			if watcher, is := clients.(roundWatcher); is {
				watcher.beginRound(r, p.kind)
			}
		}
		end, err := p.kind.beginOn(c, r)
		return func() error { return c.endRound(r, end, p) }, err
	}
	if p.overlap != nil {
		r.fault.beginSecond = func(r *round, other *server) (func() error, error) {
			return c.beginOverlap(p.overlap, r, other)
		}
	}
	c.team.availability.setBound(p.answerWithin(len(c.members())), r.client)
	c.hasGlitches.Store(p.kind.allowsGlitches())
	if err := c.runRound(r); err != nil {
		return err
	}
	c.hasGlitches.Store(false)
	c.team.availability.includeAll()
	progress := []func() error{c.team.progress()}
	for _, clients := range others {
		progress = append(progress, clients.progress())
	}
	for _, check := range progress {
		if err := c.await("progress after "+r.fault.name, check); err != nil {
			return err
		}
	}
	if err := c.awaitCleanStatus(); err != nil {
		return err
	}
	if err := c.checkLeftovers(); err != nil {
		return err
	}
	return c.leadAndVisit(victim)
}

// endRound ends a fault. Its aftershock is a crash or a power cut of any member.
func (c *machines) endRound(r *round, end func() error, p plannedRound) error {
	aftershock := p.aftershock
	defer func() { c.recoveryDeadline = time.Now().Add(backWithin) }()
	err := end()
	if err != nil || aftershock == 0 {
		return err
	}
	if err := c.pause(aftershock); err != nil {
		return err
	}
	random := r.random()
	members := c.members()
	shock := &round{victim: members[random.IntN(len(members))], pickSeed: random.Uint64()}
	strike := (*machines).crash
	what := "crashes"
	if random.IntN(2) == 0 {
		strike = (*machines).powerCut
		what = "loses power for a moment"
	}
	// The aftershock is like a second kill, because the round's victims may still be recovering.
	within := time.Duration(0)
	if len(members) > 1 && !p.secondFault && (p.kind.target != theCluster || p.kind.mild) {
		p.secondFault = true
		within = p.answerWithin(len(members))
	}
	c.team.availability.setBound(within, r.client)
	c.logStep("  and %v after its end, %v %s", aftershock, shock.victim, what)
	end, err = strike(c, shock)
	if err != nil {
		return err
	}
	return end()
}

// answerWithin is 0 for a round that may leave no majority, or only a slow one. Degraded runs bound the
// latency of those.
func (p plannedRound) answerWithin(members int) time.Duration {
	p.fault = new(p.kind.fault)
	p.fault.mild = p.kind.mild && !p.kind.slows
	switch {
	case !p.leavesMajority(members):
		return 0
	case p.kind.planned && !p.secondFault:
		return plannedWithin
	}
	return answerWithin
}

// nameCheck says which check a wait has failed.
func nameCheck(err error) error {
	wait, is := errors.AsType[*waitError](err)
	switch {
	case !is:
		return err
	case strings.HasPrefix(wait.what, "progress during"):
		return checkError{minorityIsEnough, err}
	}
	return checkError{comesBack, err}
}

// waitDuringFault lets people rest in the middle of a long fault.
func (c *machines) waitDuringFault(d time.Duration) error {
	if d > 2*briskFor {
		if err := c.pause(briskFor); err != nil {
			return err
		}
		c.team.setPace(resting)
		defer c.team.setPace(brisk)
		left, err := c.checkVerdictDuring(d - briskFor)
		if err != nil {
			return err
		}
		d = left
	}
	return c.pause(d)
}

// statusOn returns nil if parleyd status exits with 0 on a server's machine.
func (c *machines) statusOn(v *server) error {
	_, err := c.parleydAt(v, "", "status", "--data", v.dir)
	return err
}

// awaitCleanStatus ends a round. From then on everybody must be answered, and a disk excuses nothing.
func (c *machines) awaitCleanStatus() error {
	first := c.members()[0]
	err := c.await("a clean status", func() error {
		err := c.statusOn(first)
		if err != nil {
			time.Sleep(time.Second - c.poll) // asking is costly
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := c.readLogs(); err != nil {
		return err
	}
	c.slowestReturn = max(c.slowestReturn, backWithin-time.Until(c.recoveryDeadline))
	c.recoveryDeadline = time.Time{}
	c.team.availability.setBound(answerWithin, "")
	c.team.majorityDiskFull.Store(false)
	c.team.someDiskFull.Store(false)
	for _, m := range c.byServer {
		m.diskWasBad.Store(false)
		m.hasStalled.Store(false)
		m.wasRotten.Store(false)
	}
	return nil
}
