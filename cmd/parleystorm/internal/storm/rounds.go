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

// These are the time limits of the checks, in virtual time.
const (
	// answerWithin is how long a request may take while a majority is healthy. That is enough for a client to detect an
	// unresponsive server and fail over.
	answerWithin = 10 * time.Second
	// plannedWithin replaces answerWithin while an operator stops servers. It is shorter because those servers hand
	// over first, so no failure has to be detected.
	plannedWithin = 3 * time.Second
	// recoverWithin is how long after the end of a fault all clients must have made progress and the status must be
	// clean.
	recoverWithin = 2 * time.Minute
)

// Users are active when a fault begins and ends, and nearly idle in between. These are the values for team.setPace.
const (
	activePace    = 25   // each user does an operation every half second
	idlePace      = 3000 // one a minute
	activePaceFor = 20 * time.Second
)

// clientGroup is a group of additional clients that run alongside the simulated users in virtual time.
type clientGroup interface {
	// join starts the clients and returns once they are working. The users and the moderator are already running.
	join(c *virtualCluster) error
	// progress returns a check that fails until each client has made progress since this call. A client whose own
	// machine has a fault is exempt.
	progress() func() error
	// finish returns once the clients have stopped writing and have checked their results. The users are still running.
	finish() error
	// close stops the clients' goroutines and connections. It must also work after a failure, or if join was not
	// called.
	close()
}

// roundWatcher is a clientGroup that also acts during each round. A call of its progress method means that the round is
// over.
type roundWatcher interface {
	// beginRound is called just before the fault begins, and must not wait.
	beginRound(r *round, k faultKind)
}

// newClientGroups returns the additional clients for this run.
func (c *virtualCluster) newClientGroups() []clientGroup {
	all := []clientGroup{&browserUsers{}, &flakyClient{}, &backupTaker{}, &flakyLinks{}, &c.stalls, &bots{}}
	if c.hasGoBot() {
		all = append(all, &goBot{})
	}
	if c.plan.isContinuous() {
		all = append(all, &backupAuditor{})
	}
	return all
}

// clientNames returns the names of the client devices that a fault can hit.
func clientNames() []string { return slices.Concat(names, pageNames, []string{botName}) }

// run runs the chaos test in virtual time. The caller checks the history afterwards, outside the synctest bubble.
func (c *virtualCluster) run() error {
	c.began = time.Now()
	c.Patience = recoverWithin
	c.pollInterval = 250 * time.Millisecond
	c.noRetries = true
	if c.plan.isSingleServer {
		c.hasOneServer = true
		c.effectiveFaults[singleServer]++
	}
	if err := inOrder(c.startS3, func() error { return c.bootstrap(openInitArgs) }, c.scheduleBackups); err != nil {
		return err
	}
	before, err := c.baselineResources()
	if err != nil {
		return err
	}
	c.createTeam(chatWorkload())
	if err := c.record(c.runPlan); err != nil {
		return err
	}
	c.printStats(formatTotal)
	c.printStat("bounds", "the slowest promised answer took %v, and the slowest return after a fault %v",
		c.team.availability.slowestResponse().Round(time.Millisecond), c.slowestRecovery.Round(time.Second))
	c.printStat("glitches", "%d single file operations failed", c.sporadicDiskErrors.Load())
	c.raiseBaselineForRestores(before)
	return inOrder(c.checkBackupsAndExports, func() error { return c.checkLeaks(before) }, c.checkLastBackups,
		c.checkLastSegments, c.stalls.checkShutdown, c.compareStores)
}

func (c *virtualCluster) createTeam(workload []operation) {
	c.team = newTeam(c.ctx, workload, c.fail)
	c.team.setPace(activePace)
	c.team.configureClient = c.configureVirtualClient
	c.team.checkStored = c.checkUploadIsDurable
	c.team.webhookTransport = c.transport("senders")
	c.team.webhookTransport.DisableKeepAlives = true
}

// formatTotal summarises counts by name, as in "8 of 2 kinds".
func formatTotal(byName map[string]int) string {
	sum := 0
	for _, n := range byName {
		sum += n
	}
	return fmt.Sprintf("%d of %d kinds", sum, len(byName))
}

// configureVirtualClient configures a client to run on its own virtual machine. The first user's outbox is a file, as
// in the terminal client.
func (c *virtualCluster) configureVirtualClient(name string, cfg *client.Config) error {
	cfg.Network = c.device(name).Process
	cfg.Record = c.ledger.observer(name, cfg.Record)
	cfg.FollowRestore = c.plan.hasDisaster()
	if c.plan.hasKind(restoreProcedure) || c.plan.hasKind(totalLoss) {
		// Skip key verification, because the new cluster has new keys, which a client accepts only after a restart. The
		// unrecorded clients test that restart.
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

func (c *virtualCluster) runPlan() error {
	others := c.newClientGroups()
	for _, clients := range others {
		defer clients.close()
		if err := clients.join(c); err != nil {
			return err
		}
	}
	if err := c.signUpPinnedBrowserUser(); err != nil {
		return err
	}
	for _, r := range c.plan.rounds {
		if err := attributeTimeout(c.runPlannedRound(r, others)); err != nil {
			c.fail(err) // fail now, so that the saved stacks include the clients
			return err
		}
	}
	c.faultsEndedAt = time.Now()
	for _, clients := range others {
		if err := clients.finish(); err != nil {
			return err
		}
	}
	return c.await("a message with reactions, replies or a pin", c.team.checkEnoughActivity)
}

// runPlannedRound runs a round, and checks the cluster's guarantees during and after it.
func (c *virtualCluster) runPlannedRound(p plannedRound, others []clientGroup) error {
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
	if p.overlappingFault != nil {
		r.fault.beginSecond = func(r *round, other *server) (func() error, error) {
			return c.beginOverlappingFault(p.overlappingFault, r, other)
		}
	}
	c.team.availability.setBound(p.answerWithin(len(c.members())), r.victimClient)
	c.hasSporadicDiskErrors.Store(p.kind.allowsGlitches())
	if err := c.runRound(r); err != nil {
		return err
	}
	c.hasSporadicDiskErrors.Store(false)
	c.team.availability.endExemption()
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
	if err := c.checkNoTempFilesRemain(); err != nil {
		return err
	}
	return c.makeLeaderAndUseAllServers(victim)
}

// endRound ends a fault. If the plan says so, a random member then crashes or loses power during the recovery.
func (c *virtualCluster) endRound(r *round, end func() error, p plannedRound) error {
	aftershock := p.crashAfterEnd
	defer func() { c.recoveryDeadline = time.Now().Add(recoverWithin) }()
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
	strike := (*virtualCluster).crash
	what := "crashes"
	if random.IntN(2) == 0 {
		strike = (*virtualCluster).powerCut
		what = "loses power for a moment"
	}
	// This crash counts as a second fault, because the round's victims may still be recovering.
	within := time.Duration(0)
	if len(members) > 1 && !p.secondFault && (p.kind.target != theCluster || p.kind.victimStaysUp) {
		p.secondFault = true
		within = p.answerWithin(len(members))
	}
	c.team.availability.setBound(within, r.victimClient)
	c.logStep("  and %v after its end, %v %s", aftershock, shock.victim, what)
	end, err = strike(c, shock)
	if err != nil {
		return err
	}
	return end()
}

// answerWithin returns the latency bound during the round. It is 0, for no bound, if the round may leave no majority or
// only a slow one. Degraded runs check the latency of a slow majority.
func (p plannedRound) answerWithin(members int) time.Duration {
	p.fault = new(p.kind.fault)
	p.fault.victimStaysUp = p.kind.victimStaysUp && !p.kind.slowsMajority
	switch {
	case !p.leavesMajority(members):
		return 0
	case p.kind.isPlanned && !p.secondFault:
		return plannedWithin
	}
	return answerWithin
}

// attributeTimeout converts a timeout into the failure of the check that it violates. It returns other errors unchanged.
func attributeTimeout(err error) error {
	wait, is := errors.AsType[*waitError](err)
	switch {
	case !is:
		return err
	case strings.HasPrefix(wait.what, "progress during"):
		return checkError{minorityIsEnough, err}
	}
	return checkError{comesBack, err}
}

// waitDuringFault waits for d. In the middle of a long fault, it slows the users down and checks the health verdict.
func (c *virtualCluster) waitDuringFault(d time.Duration) error {
	if d > 2*activePaceFor {
		if err := c.pause(activePaceFor); err != nil {
			return err
		}
		c.team.setPace(idlePace)
		defer c.team.setPace(activePace)
		left, err := c.checkVerdictDuring(d - activePaceFor)
		if err != nil {
			return err
		}
		d = left
	}
	return c.pause(d)
}

// checkStatusOn returns nil if parleyd status exits with 0 on a server's machine.
func (c *virtualCluster) checkStatusOn(v *server) error {
	_, err := c.parleydAt(v, "", "status", "--data", v.dir)
	return err
}

// awaitCleanStatus ends a round by waiting until parleyd status succeeds. After that, every request must get a timely
// response, and no disk errors may be logged.
func (c *virtualCluster) awaitCleanStatus() error {
	first := c.members()[0]
	err := c.await("a clean status", func() error {
		err := c.checkStatusOn(first)
		if err != nil {
			time.Sleep(time.Second - c.pollInterval) // poll only once a second, to save CPU time
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := c.readLogs(); err != nil {
		return err
	}
	c.slowestRecovery = max(c.slowestRecovery, recoverWithin-time.Until(c.recoveryDeadline))
	c.recoveryDeadline = time.Time{}
	c.team.availability.setBound(answerWithin, "")
	c.team.majorityDiskFull.Store(false)
	c.team.someDiskFull.Store(false)
	for _, m := range c.machineByServer {
		m.diskWasBad.Store(false)
		m.hasStalled.Store(false)
		m.wasCorrupted.Store(false)
	}
	return nil
}
