package world

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	lin "parley/linearizability"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// Live runs all four phases: faults, liveness, convergence and the epilogue. A panic becomes the run's failure.
func (w *World) Live() {
	defer w.catchPanic()
	defer w.outliner.endStep()
	w.outliner.phase("chaos")
	if w.loadCluster != nil {
		w.loadCluster.Run()
		return
	}
	w.run(time.Duration(w.Plan.Chaos))
	w.outliner.phase("liveness")
	w.recoverUnattended()
	w.duty()
	w.outliner.phase("convergence")
	w.recover()
	w.outliner.phase("epilogue")
	w.release.automatic = plan.Fault{} // some epilogues found a new cluster, and choose its level themselves
	w.epilogue()
}

// Record executes the run without its liveness phases and epilogue, and writes the history to file instead of checking
// it.
func (w *World) Record(file io.Writer) result.Result {
	w.history.out = lin.NewEncoder(file, w.historyMeta())
	w.runScripts()
	w.closeHistory()
	w.history.write(w.history.written + len(w.history.h.Events))
	if err := w.history.err; err != nil {
		w.fail("file", "%v", err)
	}
	return result.Result{Plan: w.Plan, Trace: uint64(w.trace), Stats: w.statistics(), Failure: w.failure}
}

// runScripts runs until the clients have finished their scripts, and then lets the cluster converge.
func (w *World) runScripts() {
	defer w.catchPanic()
	w.runUntil(time.Duration(w.Plan.Chaos), func() bool {
		return !slices.ContainsFunc(w.Clients, func(c *Client) bool { return !c.finished })
	})
	w.recover()
}

// statistics returns the run's statistics so far.
func (w *World) statistics() result.Stats {
	s := w.stats
	c := w.Checks.Counts
	s.Virtual = w.now
	s.Committed += uint64(len(w.Checks.Log))
	s.Checks = check.Evaluations(c.Evaluations)
	s.Elections = c.Elections
	s.LatencyHeat = c.LatencyLimitPercent
	s.HungHeat = c.HungDiskLimitPercent
	return s
}

// Result checks the history and returns the outcome of the run.
func (w *World) Result() result.Result {
	if w.loadCluster != nil {
		return w.loadResult()
	}
	w.reportProgress(0)
	w.trace.end(w)
	r := result.Result{Plan: w.Plan, Pinned: w.Plan, Trace: uint64(w.trace), Stopped: w.stateBeforeFailure}
	r.Pinned.Faults = w.pinned
	r.Pinned.Unstruck = w.uninjectedKinds()
	result.SetSkipped(&r, w.skipped)
	result.SetSuccesses(&r, slices.Clone(w.Checks.Counts.Successes[:]))
	pinExiles(&r.Pinned, w.exilesByPhase)
	for _, c := range w.Clients[:w.Plan.Clients] {
		r.Begun = append(r.Begun, min(c.item, len(w.Plan.Script(c.Number))))
	}
	w.closeHistory()
	r.History = &w.history.h
	r.History.Meta = w.historyMeta()
	r.Report = w.checkHistory(r.History)
	w.stats.Porcupine = r.Report.Counts
	if failed := w.checkEpilogueHistories(); failed != nil {
		r.History = failed
		r.Report = lin.Report{}
	}
	w.recordFailureContext(r.History)
	r.Stats = w.statistics()
	r.Failure = w.failure
	if f := r.Failure; f != nil && f.Checker == stopped {
		r.Stopped = w.dump()
		r.Failure = nil
	}
	if f := r.Failure; f != nil && f.Checker == unpromised {
		r.Failure = nil
	}
	return r
}

// reportProgress calls Config.Progress, if it is set.
func (w *World) reportProgress(event uint64) {
	if w.onProgress != nil {
		w.onProgress(event)
	}
}

// stepAndStop executes the event Config.Until and ends the run. If that event fails, the run keeps the state from
// before the event, because a failure can leave a replica in the middle of a step.
func (w *World) stepAndStop() {
	before := w.dump()
	if w.loadCluster != nil {
		before += strings.Join(w.loadCluster.State(), "\n") + "\n"
	}
	w.stateBeforeFailure = fmt.Sprintf("event %d fails; this is the state just before it\n%s", w.until, before)
	w.execute()
	if w.failure == nil || w.failure.Checker == unpromised {
		w.stateBeforeFailure = ""
	}
	w.fail(stopped, "")
}

// excuseAfter is how long corruption must seem to exceed what the cluster tolerates before the final checks are
// skipped. It allows for repairs and two digest comparisons, after which the checks may apply again.
const excuseAfter = 12 * time.Second

// recover runs the convergence phase: it heals all faults and requires all outstanding work to finish.
func (w *World) recover() {
	if w.failure != nil {
		return
	}
	w.heal()
	w.runUntil(excuseAfter, func() bool { return !w.atlas.excused() })
	w.finishChanges()
	w.Checks.Looked("liveness")
	if !w.awaitClients() {
		w.fail("liveness", "clients are stuck although all faults have ended: %s", w.describeUnfinished())
		return
	}
	if !w.runUntil(60*time.Second, func() bool { return w.describeOutdated() == "" }) {
		w.fail("levels", "the upgrade is incomplete a minute after every server got the new version: %s", w.describeOutdated())
		return
	}
	w.settleImports()
	w.settleSignIns()
	w.settleItems()
	if !w.runUntil(60*time.Second, func() bool { return w.describeLaggard() == "" }) {
		w.fail("liveness", "the cluster has not caught up a minute after the last command: %s", w.describeLaggard())
		if w.failure == nil { // that checker is disabled, so the audits must find what has not arrived
			w.history.phase("drained")
		}
		return
	}
	if w.atlas.excused() { // corruption exceeded what the cluster tolerates, so nothing has to drain
		w.Mark(coverage.BeyondExcused, "")
		return
	}
	w.beginStep("drained", -1)
	w.history.phase("drained")
	w.finalReads()
	if !w.runUntil(60*time.Second, func() bool { return w.describeUnconverged() == "" }) {
		w.fail("liveness", "the replicas have not converged a minute after the final reads: %s", w.describeUnconverged())
		return
	}
	w.findAll(w.lost)
	w.finishRepairs()
	w.settleErasure()
	w.settleFiles()
	w.settleNotifications()
	w.Checks.Settled()
	w.runCustomFinalChecks()
}

// Limits on how long clients may make no progress after all faults have healed. stuckLimit applies while other activity
// could explain the delay, and idleLimit applies otherwise.
const (
	stuckLimit = 2 * time.Minute
	idleLimit  = 30 * time.Second
)

// awaitClients runs until all clients have finished. It returns false if they are stuck.
func (w *World) awaitClients() bool {
	healed := raft.Index(len(w.Checks.Log))
	done := w.done()
	applied := w.appliedUpTo(healed)
	doneAt := w.now
	movedAt := w.now
	next := w.now
	stuck := func() bool {
		if w.now < next {
			return false
		}
		next = w.now + time.Second
		if now := w.done(); now != done {
			done = now
			doneAt = w.now
		}
		resting := slices.ContainsFunc(w.Clients, func(c *Client) bool { return c.resting })
		saving := slices.ContainsFunc(w.Servers, (*Server).savesSlowly)
		if now := w.appliedUpTo(healed); now > applied || resting || saving {
			applied = max(applied, now)
			movedAt = w.now
		}
		limit := stuckLimit
		if resting { // a handwritten plan may have a long pause
			limit *= 2
		}
		return w.now-doneAt > limit || w.now-max(doneAt, movedAt, w.lastHeldUp) > idleLimit
	}
	return w.runUntil(time.Duration(plan.MaxChaos), func() bool { return w.allClientsFinished() || stuck() }) &&
		w.allClientsFinished()
}

// appliedUpTo sums how many entries up to goal the healthy members have applied. Any increase means that a member is
// catching up. Later entries don't count, because leases keep adding new ones.
func (w *World) appliedUpTo(goal raft.Index) (n uint64) {
	for _, s := range w.members() {
		if !w.exiles.holds(s.ID) {
			n += uint64(min(s.Status.Applied, goal))
		}
	}
	return n
}

// allClientsFinished reports whether all clients have finished, or the run is exempt from finishing.
func (w *World) allClientsFinished() bool {
	if w.atlas.excused() {
		return true
	}
	for _, c := range w.Clients {
		if !c.finished {
			return false
		}
	}
	return true
}

// done returns a counter of client progress. Any increase shows that clients aren't stuck.
func (w *World) done() uint64 {
	n := w.stats.Acknowledged
	for _, c := range w.Clients {
		n += uint64(c.item)
	}
	return n
}

// describeUnfinished describes a client that hasn't finished, or returns "".
func (w *World) describeUnfinished() string {
	if w.atlas.excused() {
		return ""
	}
	for _, c := range w.Clients {
		switch {
		case c.finished:
		case w.leader() == nil:
			return "there is no leader"
		default:
			return c.state()
		}
	}
	return ""
}

// describeLaggard describes a feed or replica that is lagging, or returns "".
func (w *World) describeLaggard() string {
	if w.atlas.excused() {
		return ""
	}
	s := w.leader()
	if s == nil {
		return "there is no leader"
	}
	for _, c := range w.Clients {
		if !c.member || c.feed.ended {
			continue
		}
		a, _ := s.Machine.Chat().Attach(chat.DeviceID(c.dev.id))
		if due, reads := c.eventsDue(); reads && (c.feed.sub == 0 || c.cursor < due || a.Cursor < due) {
			return fmt.Sprintf("c%d has read %d of %d events and acknowledged %d (subscribed: %t)",
				c.Number, c.cursor, due, a.Cursor, c.feed.sub != 0)
		}
	}
	return w.describeUnconverged()
}

// eventsDue returns the length of a client's feed according to the model, and whether its device may read the feed.
func (c *Client) eventsDue() (n uint64, reads bool) {
	d := c.World.Checks.Ledger.Model.Device(chat.DeviceID(c.dev.id))
	if !d.MayRead(chatmodel.Now) {
		return 0, false
	}
	return d.Account.Length(chatmodel.Now), true
}

// finalReads makes every client read back all its data, so that no loss goes unobserved.
func (w *World) finalReads() {
	for _, c := range w.Clients {
		if !c.member || c.machine.Stopped() != "" {
			continue
		}
		c.readAll(c.finalReads())
	}
	if !w.runUntil(60*time.Second, w.allClientsFinished) {
		w.fail("liveness", "the final reads did not finish within a minute: %s", w.describeUnfinished())
	}
}

// historyMeta returns the first line of a history.
func (w *World) historyMeta() lin.Meta {
	login := lin.LoginExclusive
	if w.Plan.Multi {
		login = lin.LoginMulti
	}
	return lin.Meta{Clock: lin.ClockEvent, Positions: lin.PositionsEvery, Seed: w.Plan.Seed & (1<<53 - 1),
		Rules: lin.Rules{Login: login, Expiry: lin.ExpiryLogged}}
}

// closeHistory ends the history.
func (w *World) closeHistory() {
	if w.history.closed {
		return
	}
	w.history.closed = true
	for _, c := range w.Clients {
		c.abandon("the world ended")
	}
	w.history.end()
}

// mustConverge fails the run unless all replicas have applied the whole log within a minute.
func (w *World) mustConverge(after string) {
	if !w.runUntil(time.Minute, func() bool { return w.describeUnconverged() == "" }) {
		w.fail("liveness", "the replicas have not converged a minute after %s: %s", after, w.describeUnconverged())
	}
}

// describeUnconverged describes a replica that hasn't converged, or returns "".
func (w *World) describeUnconverged() string {
	if w.atlas.excused() {
		return ""
	}
	for _, s := range w.standing() {
		if !s.Up {
			return fmt.Sprintf("n%d is down", s.ID)
		}
		if st := &s.Status; int(st.Applied) != len(w.Checks.Log) || int(st.Durable) < w.countOldEntries() {
			return fmt.Sprintf("n%d has applied %d of %d committed entries, and saved its state up to entry %d",
				s.ID, st.Applied, len(w.Checks.Log), st.Durable)
		}
	}
	return ""
}

// countOldEntries returns the number of committed entries that are old enough that their effects must have been written to disk.
// Recent entries are excluded, because leases and acknowledgements keep adding new ones.
//
// Busy servers delay writes longer, and may never all write at about the same time, so a long wait also allows for
// BusyDelay. By then, every entry committed before the wait is old by either measure.
func (w *World) countOldEntries() int {
	age := time.Duration(w.Plan.Knobs.Effects) + 2*time.Second
	if w.now-w.waitBegan > 45*time.Second {
		age += 2 * time.Duration(w.Plan.Knobs.BusyDelay) // once for the batch, and once for a server's turn
	}
	n := len(w.Checks.CommittedAt)
	for n > 0 && w.Checks.CommittedAt[n-1] > w.now-age {
		n--
	}
	return n
}

// checkPanickedServer runs the checkers on a replica that panicked during a step, because the panic often hides the cause.
func (w *World) checkPanickedServer() {
	if s := w.steppingServer; s != nil && w.failure == nil {
		s.Status = s.Machine.Status()
		w.Checks.Panicked(&s.Server)
	}
}
