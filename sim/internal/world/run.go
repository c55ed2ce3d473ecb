package world

import (
	"fmt"
	"io"
	"slices"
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

// Live is all four phases of a run: chaos, liveness, convergence and the epilogue.
// A broken invariant of the product is a verdict like any other. A runtime error is none: its stack is wanted.
func (w *World) Live() {
	defer func() {
		switch broken := recover().(type) {
		case nil:
		case string:
			w.autopsy()
			w.fail("invariant", "%s", broken)
		default:
			panic(broken)
		}
	}()
	defer w.outliner.endStep()
	w.outliner.phase("chaos")
	if w.underLoad != nil {
		w.underLoad.Run()
		return
	}
	w.run(time.Duration(w.Plan.Chaos))
	w.outliner.phase("liveness")
	w.recoverUnattended()
	w.duty()
	w.outliner.phase("convergence")
	w.recover()
	w.outliner.phase("epilogue")
	w.epilogue()
}

// Record runs the world without its liveness phases and its epilogue, and writes the history to a file
// instead of judging it.
func (w *World) Record(file io.Writer) result.Result {
	w.history.out = lin.NewEncoder(file, w.meta())
	w.runUntil(time.Duration(w.Plan.Chaos), func() bool {
		return !slices.ContainsFunc(w.Clients, func(c *Client) bool { return !c.finished })
	})
	w.recover()
	w.close()
	w.history.write(w.history.written + len(w.history.h.Events))
	if err := w.history.err; err != nil {
		w.fail("file", "%v", err)
	}
	return result.Result{Plan: w.Plan, Trace: uint64(w.trace), Stats: w.statistics(), Failure: w.failure}
}

// Try runs the world to its result. Even a panic is one.
func (w *World) Try() (r result.Result) {
	defer func() {
		if broken := recover(); broken != nil {
			w.fail("crash", "%v", broken)
			r = result.Result{Plan: w.Plan, Pinned: w.Plan, Stats: w.statistics(), Failure: w.failure}
		}
	}()
	w.Live()
	return w.Result()
}

// statistics are those of the run so far.
func (w *World) statistics() result.Stats {
	s := w.stats
	c := w.Checks.Counts
	s.Virtual = w.now
	s.Committed += uint64(len(w.Checks.Log))
	s.Checks = check.Evaluations(c.Looks)
	s.Elections = c.Elections
	s.LatencyHeat = c.LatencyHeat
	s.HungHeat = c.HungHeat
	return s
}

// Result has the history judged, and returns what the run came to.
func (w *World) Result() result.Result {
	if w.underLoad != nil {
		return w.loadResult()
	}
	w.trace.end(w)
	r := result.Result{Plan: w.Plan, Pinned: w.Plan, Trace: uint64(w.trace)}
	r.Pinned.Faults = w.pinned
	r.Pinned.Unstruck = w.unstruckKinds()
	result.SetSkipped(&r, w.skipped)
	pinExiles(&r.Pinned, w.banished)
	for _, c := range w.Clients[:w.Plan.Clients] {
		r.Begun = append(r.Begun, min(c.item, len(w.Plan.Script(c.Number))))
	}
	r.History = w.judge(&r)
	w.stats.Porcupine = w.askPorcupine(r.History)
	if failed := w.judgeEpilogue(); failed != nil {
		r.History = failed
		r.Report = lin.Report{}
	}
	w.notePast(r.History)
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

// excuseAfter is how long an excuse must last before the final checks are skipped. It allows for repairs and for two
// digest comparisons, which may end the excuse.
const excuseAfter = 12 * time.Second

// recover is the phase of convergence: all heals, and everything that was promised must now happen.
func (w *World) recover() {
	if w.failure != nil {
		return
	}
	w.heal()
	w.runUntil(excuseAfter, func() bool { return !w.atlas.excused() })
	w.finishChanges()
	w.Checks.Looked("liveness")
	if !w.awaitClients() {
		w.fail("liveness", "stuck after all healed: %s", w.unfinished())
		return
	}
	if !w.runUntil(60*time.Second, func() bool { return w.outdated() == "" }) {
		w.fail("levels", "a minute after all run the new version: %s", w.outdated())
		return
	}
	w.settleImports()
	w.settleSignIns()
	w.settleItems()
	if !w.runUntil(60*time.Second, func() bool { return w.behind() == "" }) {
		w.fail("liveness", "a minute after the last command: %s", w.behind())
		return
	}
	if w.atlas.excused() { // nothing has drained, and that is nobody's fault
		w.Mark(coverage.BeyondExcused, "")
		return
	}
	w.beginStep("drained", -1)
	w.history.phase("drained")
	w.finalReads()
	if !w.runUntil(60*time.Second, func() bool { return w.converged() == "" }) {
		w.fail("liveness", "after the final reads: %s", w.converged())
		return
	}
	w.findAll(w.lost)
	w.finishRepairs()
	w.settleErasure()
	w.settleFiles()
	w.settleNotifications()
	w.Checks.Settled()
	w.settledOwn()
}

// How long clients may get no further when all has healed: while something else moves that could explain it, and while
// nothing does.
const (
	stuckLimit = 2 * time.Minute
	stillLimit = 30 * time.Second
)

// awaitClients lets the world go on until all clients are finished. It says false if they are stuck.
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
		if resting { // a plan that was written by hand may have a long rest
			limit *= 2
		}
		return w.now-doneAt > limit || w.now-max(doneAt, movedAt, w.lastHeldUp) > stillLimit
	}
	return w.runUntil(time.Duration(plan.MaxChaos), func() bool { return w.finished() || stuck() }) && w.finished()
}

// appliedUpTo adds up how much of the log up to an entry the healthy members have applied. Who applies more of it,
// however slowly, is catching up. Later entries do not count: leases make new ones for ever.
func (w *World) appliedUpTo(goal raft.Index) (n uint64) {
	for _, s := range w.members() {
		if !w.exiles.holds(s.ID) {
			n += uint64(min(s.Status.Applied, goal))
		}
	}
	return n
}

// finished says that nobody has anything to do any more.
func (w *World) finished() bool {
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

// done counts what clients have come to the end of: who does so, however slowly, is alive.
func (w *World) done() uint64 {
	n := w.stats.Acknowledged
	for _, c := range w.Clients {
		n += uint64(c.item)
	}
	return n
}

// unfinished says who still has something to do.
func (w *World) unfinished() string {
	if w.atlas.excused() {
		return ""
	}
	for _, c := range w.Clients {
		switch {
		case c.finished:
		case w.leader() == nil:
			return "nobody leads"
		default:
			return c.state()
		}
	}
	return ""
}

// behind says which feed or replica lacks something.
func (w *World) behind() string {
	if w.atlas.excused() {
		return ""
	}
	s := w.leader()
	if s == nil {
		return "nobody leads"
	}
	for _, c := range w.Clients {
		if !c.member || c.feed.over {
			continue
		}
		a, _ := s.Machine.Chat().Attach(chat.DeviceID(c.dev.id))
		if due, reads := c.eventsDue(); reads && (c.feed.sub == 0 || c.cursor < due || a.Cursor < due) {
			return fmt.Sprintf("c%d has read %d of %d events, %d of them are acknowledged, attached: %t",
				c.Number, c.cursor, due, a.Cursor, c.feed.sub != 0)
		}
	}
	return w.converged()
}

// eventsDue is the length of a client's feed by the model, and whether its device may read it.
func (c *Client) eventsDue() (n uint64, reads bool) {
	d := c.World.Checks.Ledger.Model.Device(chat.DeviceID(c.dev.id))
	if !d.MayRead(chatmodel.Now) {
		return 0, false
	}
	return d.Account.Length(chatmodel.Now), true
}

// finalReads lets everybody read everything, so that a loss cannot hide in what nobody looked at.
func (w *World) finalReads() {
	for _, c := range w.Clients {
		if !c.member || c.machine.Stopped() != "" {
			continue
		}
		c.readAll(c.everything())
	}
	if !w.runUntil(60*time.Second, w.finished) {
		w.fail("liveness", "the final reads: %s", w.unfinished())
	}
}

// meta says under which rules the history is to be read.
func (w *World) meta() lin.Meta {
	login := lin.LoginExclusive
	if w.Plan.Multi {
		login = lin.LoginMulti
	}
	return lin.Meta{Clock: lin.ClockEvent, Positions: lin.PositionsEvery, Seed: w.Plan.Seed & (1<<53 - 1),
		Rules: lin.Rules{Login: login, Expiry: lin.ExpiryLogged}, LeaseMs: uint64(w.Plan.Knobs.Lease / 1e6),
		MaxDevices: uint64(w.Plan.Settings().MaxDevices), KeptOwn: uint64(w.Plan.Knobs.Sizes.KeptNumbers),
		Counted: uint64(w.Plan.Knobs.Sizes.Counted), OldNames: uint64(w.Plan.Knobs.Sizes.OldNames)}
}

// close adds to the history what only the log knows, and its end.
func (w *World) close() {
	if w.history.closed {
		return
	}
	w.history.closed = true
	for _, c := range w.Clients {
		c.abandon("the world ended")
	}
	w.history.refusals(&w.Checks.Ledger)
	w.history.resolveVoids(&w.Checks.Ledger)
	w.history.entries(w.Checks)
	w.history.end()
}

// secondOpinion is the judge's budget where the search only tests the judge itself, because positions decide the
// history. The few searches that need more would take a fifth of the time of all worlds.
const secondOpinion = 50_000

// judge closes the history and has it judged.
func (w *World) judge(r *result.Result) *lin.History {
	w.close()
	h := &w.history.h
	h.Meta = w.meta()
	if w.failure != nil {
		w.askFurther(h)
		return h
	}
	w.Checks.Looked("history")
	blind := slices.Contains(w.without, check.Certificate)
	options := lin.Options{Certificate: !blind, Search: blind || w.Plan.Search}
	if !blind && w.Plan.Search {
		options.Budget = secondOpinion
	}
	r.Report = lin.Check(h, options)
	r.Vacuous = result.IsVacuous(&r.Report)
	if r.Report.Verdict != lin.Pass && !r.Vacuous && !slices.Contains(w.without, "history") {
		w.fail("history", "%v", r.Report)
		w.failure.Rule = result.Gravest(&r.Report).Rule
	}
	return h
}

// mustConverge fails the run unless all replicas have applied the whole log within a minute.
func (w *World) mustConverge(after string) {
	if !w.runUntil(time.Minute, func() bool { return w.converged() == "" }) {
		w.fail("liveness", "after %s: %s", after, w.converged())
	}
}

// converged says what still keeps the replicas from being equal, or nothing.
func (w *World) converged() string {
	if w.atlas.excused() {
		return ""
	}
	for _, s := range w.standing() {
		if !s.Up {
			return fmt.Sprintf("n%d is down", s.ID)
		}
		if st := &s.Status; int(st.Applied) != len(w.Checks.Log) || int(st.Durable) < w.old() {
			return fmt.Sprintf("n%d has applied %d (durable %d) of %d committed entries",
				s.ID, st.Applied, st.Durable, len(w.Checks.Log))
		}
	}
	return ""
}

// old counts the committed entries whose effects nobody has a reason to keep in memory any longer: leases
// and acknowledgements make new ones as long as a world lives.
//
// Busy servers keep effects longer, and may never all write at about the same time. So a long wait allows for
// BusyDelay. By then, all that was committed before the wait is old in either case.
func (w *World) old() int {
	age := time.Duration(w.Plan.Knobs.Effects) + 2*time.Second
	if w.now-w.waitBegan > 45*time.Second {
		age += time.Duration(w.Plan.Knobs.BusyDelay)
	}
	n := len(w.Checks.CommittedAt)
	for n > 0 && w.Checks.CommittedAt[n-1] > w.now-age {
		n--
	}
	return n
}

// A machine that breaks its own rule, or stops itself, says that something is wrong, but often not what. So
// those who know the rules of the world look first at what it has come to, and the judge at what clients saw.

// autopsy looks at the machine that broke down in the middle of a step.
func (w *World) autopsy() {
	if s := w.acting; s != nil && w.failure == nil {
		s.Status = s.Machine.Status()
		w.Checks.Panicked(&s.Server)
	}
}

// askFurther asks the judge about a replica that stopped with nothing wrong.
func (w *World) askFurther(h *lin.History) {
	f := w.failure
	if f.Checker != "halt" && f.Checker != "invariant" {
		return
	}
	w.Checks.Looked("history")
	if report := lin.Check(h, lin.Options{Certificate: true}); report.Verdict > lin.Unknown {
		f.Text = report.String() + "\n" + f.Checker + ": " + f.Text
		f.Checker = "history"
		f.Rule = result.Gravest(&report).Rule
	}
}
