package sim

import (
	"fmt"
	"io"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	lin "parley/linearizability"
)

// Options are what a run is watched with; they change nothing.
type Options struct {
	Tape   *Tape  // records everything; nil: nothing
	Until  uint64 // stop behind this event; 0: go on to the end
	Events uint64 // give up after so many; 0: after more than any plan needs
	Codec  Codec  // how packets between servers are copied; nil: a deep copy. Every codec gives the same run

	Without []string // checkers that are not heard, to learn what the others find

	Checks []Check    // rules of one's own
	Faults []OwnFault // kinds of faults of one's own, which the plan may then hold
}

// Codec makes of a message one that shares nothing with it: what came out at the other end.
type Codec func(*replica.PeerMessage) (*replica.PeerMessage, error)

// Run turns a plan into a verdict; nothing else goes in.
func Run(p Plan) Result { return RunWith(p, Options{}) }

// RunWith is Run, watched.
func RunWith(p Plan, o Options) Result {
	w := newWorld(p, o)
	w.live()
	return w.result()
}

// live is all three phases of a run. A broken invariant of the product is a verdict like any other; what
// the language itself refuses is none, and its stack is wanted.
func (w *world) live() {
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
	w.run(time.Duration(w.plan.Chaos))
	w.duty()
	w.recover()
	w.epilogue()
}

// Record is Run for a plan so long that its history does not fit into memory: the history goes to a
// file, and whoever has that file judges it. Everything else is checked as in Run.
func Record(p Plan, file io.Writer) Result {
	w := newWorld(p, Options{})
	w.history.out = lin.NewEncoder(file, w.meta())
	w.runUntil(time.Duration(p.Chaos), func() bool {
		return !slices.ContainsFunc(w.clients, func(c *client) bool { return !c.finished })
	})
	w.recover()
	w.stats.Virtual, w.stats.Committed = w.now, uint64(len(w.checks.ghost))
	w.close()
	w.history.write(w.history.written + len(w.history.h.Events))
	if err := w.history.err; err != nil {
		w.fail("file", "%v", err)
	}
	return Result{Plan: w.plan, Trace: uint64(w.trace), Stats: w.stats, Failure: w.failure}
}

// newWorld makes a world in which everybody is about to begin.
func newWorld(p Plan, o Options) *world {
	w := &world{plan: p, dice: Dice(p.Seed), tape: o.Tape, until: o.Until, without: o.Without, chain: raft.Chain{'s', 'i', 'm'}, codec: o.Codec, epoch: 1}
	w.strikes = strikes(&w.plan, o.families())
	w.watch(o.Checks)
	w.stats.Faults, w.stats.Marks = faultCounts{}, map[Mark]int{}
	w.streams.count = map[[2]int]uint64{}
	w.operators.active = p.changes()
	for a := range raft.ID(p.machines() + 1) {
		for b := range raft.ID(p.machines() + 1) {
			*w.link(a, b) = link{from: a, to: b}
		}
	}
	w.budget = maxEvents + uint64(len(p.Ops)*maxEventsPerOp)
	if o.Events > 0 {
		w.budget = min(w.budget, o.Events)
	}
	w.history.h.Events = make([]lin.Event, 0, min(100+eventsPerOp*len(p.Ops), 10_000))
	w.checks, w.atlas = newChecks(w), atlas{w}
	w.still.list(p.Deviations)
	w.tape.begin(w, "begin", -1)
	w.birth()
	w.schedule()
	return w
}

// eventsPerOp is how many events a history has for each op, or a few more: room for them is made at once.
const eventsPerOp = 9

// tried counts what clients ask for while faults are on.
func (w *world) tried() {
	if !w.healed {
		w.stats.Tried++
	}
}

func (w *world) result() Result {
	w.stats.Virtual, w.stats.Committed = w.now, uint64(len(w.checks.ghost))
	w.trace.end(w)
	r := Result{Plan: w.plan, Pinned: w.plan, Trace: uint64(w.trace)}
	r.Pinned.Faults = w.pinned
	r.Pinned.pinExiles(w.banished)
	for _, c := range w.clients[:w.plan.Clients] {
		r.Begun = append(r.Begun, min(c.item, len(w.plan.script(c.n))))
	}
	r.History = w.judge(&r)
	r.Stats, r.Failure = w.stats, w.failure
	if f := r.Failure; f != nil && f.Checker == stopped {
		r.Failure, r.Stopped = nil, w.dump()
	}
	return r
}

// birth makes everybody and lets them begin.
func (w *world) birth() {
	genesis := replica.Genesis(w.plan.settings())
	for n := 1; n <= w.plan.machines(); n++ {
		s := &server{w: w, id: raft.ID(n), name: Target(fmt.Sprintf("n%d", n)), older: slices.Contains(w.plan.Older, n)}
		if n <= w.plan.Voters {
			s.disk, s.self, s.view = newDisk(w.chain, genesis), machineNumber(n), w.checks.members()
		} else {
			s.disk, s.halted = newDisk(w.chain, nil), notJoined
		}
		w.servers = append(w.servers, s)
	}
	for n := range w.plan.Clients {
		w.clients = append(w.clients, &client{w: w, n: n, name: Target(fmt.Sprintf("c%d", n)), script: w.plan.script(n), persona: persona{account: n, signup: true}})
	}
	for _, s := range w.servers[:w.plan.Voters] {
		r := w.dice.roll(diceLife, uint64(s.id))
		w.after(r.between(0, 300*time.Millisecond), "birth", uint64(s.id), s.start)
	}
	if w.upgrades() {
		w.demand(0)
	} else if w.plan.Newest {
		w.raiseAtBirth(0)
	}
	for _, c := range w.clients {
		r := w.dice.roll(diceOp, uint64(c.n)<<32)
		w.after(r.between(0, 500*time.Millisecond), "client-birth", uint64(c.n), func() {
			c.up = true
			c.next()
		})
	}
}

// recover is the last phase of a run: all heals, and everything that was promised must now happen.
func (w *world) recover() {
	if w.failure != nil {
		return
	}
	w.heal()
	w.finishChanges()
	w.checks.looked(ofLiveness)
	for had := uint64(0); !w.runUntil(120*time.Second, w.finished); had = w.done() {
		if w.failure != nil || w.done() == had {
			w.fail("liveness", "two minutes after all healed: %s", w.unfinished())
			return
		}
	}
	if !w.runUntil(60*time.Second, func() bool { return w.outdated() == "" }) {
		w.fail("levels", "a minute after all run the new version: %s", w.outdated())
		return
	}
	if !w.runUntil(60*time.Second, func() bool { return w.behind() == "" }) {
		w.fail("liveness", "a minute after the last command: %s", w.behind())
		return
	}
	if w.atlas.excused() { // nothing has drained, and that is nobody's fault
		w.mark(BeyondExcused, "")
		return
	}
	w.tape.begin(w, "drained", -1)
	w.history.phase("drained")
	w.finalReads()
	if !w.runUntil(60*time.Second, func() bool { return w.checks.converged() == "" }) {
		w.fail("liveness", "after the final reads: %s", w.checks.converged())
		return
	}
	w.findAll(w.lost)
	w.checks.equal()
	w.settledOwn()
}

// finished says that nobody has anything to do any more.
func (w *world) finished() bool {
	if w.atlas.excused() {
		return true
	}
	for _, c := range w.clients {
		if !c.finished {
			return false
		}
	}
	return true
}

// done counts what clients have come to the end of: who does so, however slowly, is alive.
func (w *world) done() uint64 {
	n := w.stats.Acknowledged
	for _, c := range w.clients {
		n += uint64(c.item)
	}
	return n
}

// unfinished says who still has something to do.
func (w *world) unfinished() string {
	if w.atlas.excused() {
		return ""
	}
	for _, c := range w.clients {
		if !c.finished {
			return c.state()
		}
	}
	return ""
}

// behind says which feed or replica lacks something.
func (w *world) behind() string {
	if w.atlas.excused() {
		return ""
	}
	s := w.leader()
	if s == nil {
		return "nobody leads"
	}
	for _, c := range w.clients {
		if !c.member || c.feed.over {
			continue
		}
		a, code := s.machine.Chat().Attach(chat.DeviceID(c.dev.id))
		if code == chat.OK && (c.feed.sub == 0 || c.cursor < a.Length || a.Cursor < a.Length) {
			return fmt.Sprintf("c%d has read %d of %d events, %d of them are acknowledged, attached: %t", c.n, c.cursor, a.Length, a.Cursor, c.feed.sub != 0)
		}
	}
	return w.checks.converged()
}

// finalReads lets everybody read everything, so that a loss cannot hide in what nobody looked at.
func (w *world) finalReads() {
	for _, c := range w.clients {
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
func (w *world) meta() lin.Meta {
	login := lin.LoginExclusive
	if w.plan.Multi {
		login = lin.LoginMulti
	}
	return lin.Meta{Clock: lin.ClockEvent, Positions: lin.PositionsEvery, Seed: w.plan.Seed & (1<<53 - 1),
		Rules: lin.Rules{Login: login, Expiry: lin.ExpiryLogged}, LeaseMs: uint64(w.plan.Knobs.Lease / 1e6),
		MaxDevices: uint64(w.plan.settings().MaxDevices)}
}

// close adds to the history what only the log knows, and its end.
func (w *world) close() {
	if w.history.closed {
		return
	}
	w.history.closed = true
	for _, c := range w.clients {
		c.abandon("the world ended")
	}
	w.history.refusals(&w.checks.ledger)
	w.history.resolveVoids(&w.checks.ledger)
	w.history.entries(&w.checks)
	w.history.end()
}

// judge closes the history and has it judged.
func (w *world) judge(r *Result) *lin.History {
	w.close()
	h := &w.history.h
	h.Meta = w.meta()
	if w.failure != nil {
		w.askFurther(h)
		return h
	}
	w.checks.looked(ofHistory)
	blind := slices.Contains(w.without, Certificate)
	r.Report = lin.Check(h, lin.Options{Certificate: !blind, Search: blind || w.plan.Search})
	r.Vacuous = r.Report.Verdict == lin.Unknown && r.Report.Findings[0].Rule == lin.RuleVacuous
	if r.Report.Verdict != lin.Pass && !r.Vacuous {
		w.fail("history", "%v", r.Report)
		w.failure.Rule = r.Report.Findings[0].Rule
	}
	return h
}

// say notes something for people, if somebody records.
func (w *world) say(who Who, format string, args ...any) {
	if w.tape != nil {
		w.tape.tell(Fact{Kind: FactNote, On: who, Text: fmt.Sprintf(format, args...)})
	}
}

// stopped is no checker: it ends a run where the caller asked for it.
const stopped = "stopped"

func (w *world) fail(checker, format string, args ...any) {
	if w.failure == nil && !slices.Contains(w.without, checker) {
		text := fmt.Sprintf(format, args...)
		w.failure = &Failure{Checker: checker, Rule: ruleOf(checker, text), Role: w.roleIn(checker, text), Text: text, At: w.now, Event: w.stats.Events}
		for _, s := range w.servers {
			if s.up || s.member() {
				w.failure.State = append(w.failure.State, s.line())
			}
		}
		w.tape.tell(Fact{Kind: FactBroken, On: firstNamed(text), Text: text})
	}
}
