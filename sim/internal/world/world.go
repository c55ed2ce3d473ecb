// Package world executes one plan. It runs real replicas and clients on a simulated network, disks and clocks, all
// driven by a single event queue.
//
//	run.go, queue.go              the phases of a run, and the event queue
//	run_past.go                   log context for a failure report: names, and entries related to the failure
//	server*.go                    the shell around a replica, in place of realnet
//	client*.go                    a client with its outbox, feed and script
//	focus.go                      concentrates the clients' commands on one account, room or message
//	network*.go                   links between servers
//	files*.go                     attachment directories, the bucket, uploads, downloads and their faults
//	notifications*.go             push services, their faults, and notification deadlines
//	sign_in.go                    proof checks and token refreshes, SSO provider outages, and removal deadlines
//	uneven*.go                    partial outages of those three services, with staggered recovery
//	erasure.go                    purges, their faults, and the erasure deadline
//	later*.go                     time zones, faults while scheduled items are pending, and their deadlines
//	imports.go, posts.go          an importer that is killed and restarted, and webhook and bot senders
//	clocks.go, dice.go            time and random values
//	identifiers.go                a shared pool that makes callers' identifiers collide
//	faults*.go                    the effect of each fault
//	damage_atlas.go               limits corruption to what the protocol promises to survive
//	operators*.go                 membership changes
//	versions.go, upgrades.go      mixed versions, and the upgrade from the last release
//	liveness*.go                  the phases in which a healthy majority must make progress, and their deadlines
//	epilogue*.go                  final scenarios: restores, rollbacks, timed failovers and membership changes,
//	                              aging, the crowd workload and background jobs
//	history*.go                   the histories for the linearizability checker and Porcupine
//	trace.go, tape.go, marks.go   the record of a run: its hash, its steps and the coverage marks that it reached
//	outline*.go                   data for the visualization: server and link states, and the path of each call
//	explanation.go, diagnosis.go  the details that a failure reports in addition to the violated rule
//	feature.go, view.go           the interfaces for packages workload and check
//	load.go                       runs in which work takes time, delegated to package load
//	own.go                        checks and faults supplied by the caller
package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/load"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// World is everything there is in one run, moved by one queue of events. Nothing in it is shared
// with another world, and nothing happens but by an event.
type World struct {
	Plan  plan.Plan
	dice  plan.Dice
	now   time.Duration
	queue queue
	chain raft.Chain

	waitBegan time.Duration // when runUntil was last called

	Servers []*Server
	views   []*view.Server // of the servers
	Clients []*Client
	links   links
	streams streams

	underLoad *load.Cluster // stands in for all of those if the plan has a Load

	deliveries []*delivery // that are free

	operators operators
	files     worldFiles
	push      pushServices
	mail      mailRelay
	signIns   signIns
	people    people
	release   release
	uneven    []unevenOutage
	importers []*importer
	posts     []replica.Post // that have keys, for senders to repeat

	history recorder
	Checks  *check.Checks
	watcher *coverage.Watcher
	atlas   atlas
	stats   result.Stats
	trace   trace

	recording   *epilogueRecorder // nil outside the epilogue
	epilogues   []epilogueHistory
	logNo       int // how often a restore, a rollback or a new cluster has replaced the log
	judgedLogNo int // that of the history which is being judged
	moves       crowdMoves

	features   []Feature
	ops        map[plan.OpKind]func(*Client, *plan.Roll, plan.Op)
	strikes    map[plan.FaultKind]strike
	codec      Codec             // of packets; nil: a deep copy
	pinned     []plan.Fault      // that struck, and whom
	skipped    map[uint64]string // why, by the id of a timed operation
	lurking    []waitingFault
	hunts      []hunt
	healed     bool
	unattended bool          // the faults have ended, but no operator upgrades or restarts servers yet
	hasRooms   bool          // the plan has
	crowd      *crowdCluster // while one is at work
	jobs       *JobCluster   // while that interferes with jobs
	pool       uint64        // how many identifiers callers share; 0: theirs are unique
	astray     []row.Row     // that some replica wrote, and the log did not ask for
	living     *living       // the second phase, while it lasts
	exiles     exiles
	exiled     []plan.Exile   // pinned
	banished   [][]plan.Exile // of each second phase so far
	even       bool           // Liveness.Even of the phase that is on
	budget     uint64         // events
	tape       taper
	outliner   *outliner
	still      stillness
	until      uint64 // stop behind this event; 0: do not
	without    []string
	failure    *result.Failure
	acting     *Server // its machine takes a step

	degradation *degradation // the scenario of Plan.Degraded, while it runs
	conditions  *conditions  // its slow disks and links, while they apply

	longestWait time.Duration // see Config
	absentAfter time.Duration // for replicas that start from now on; see epilogue_restarts.go

	own   []watching // checks of the caller's
	lossy []lossy    // faults of the caller's that lose packets

	mixed       bool          // an older version was installed during the run
	wentBack    bool          // all servers were put back to a copy
	epoch       uint64        // of the cluster: a restore raises it
	backup      *replica.Held // the last one; nil: none
	aged        time.Duration // by DaysPass
	leapt       time.Duration // all leaps of clocks together
	skippedMs   int64         // by which long outages have moved all wall clocks on
	calls       uint64        // made by server.ask
	greedyUntil time.Duration // so long greedy connections may have reads waiting

	// when a late copy, a further piece of a snapshot or a refusal for too many guesses last arrived
	lastHeldUp time.Duration

	damagedDigest bool // a server with a damaged row has told its digest
	digests       digests
}

// Codec makes of a message one that shares nothing with it: what came out at the other end.
type Codec func(*replica.PeerMessage) (*replica.PeerMessage, error)

// Config is what a world is made with beside its plan. Package sim documents the fields, as Options.
type Config struct {
	Features []Feature
	Tape     *tape.Tape
	Until    uint64
	Events   uint64
	Codec    Codec
	Without  []string
	Checks   []Check

	LongestWait time.Duration // for anything, once all has healed; 0: as long as the checker "liveness" allows
}

// New makes a world in which everybody is about to begin.
func New(p plan.Plan, o Config) *World {
	w := &World{Plan: p, dice: plan.Dice(p.Seed), tape: taper{o.Tape}, until: o.Until, without: o.Without,
		chain: raft.Chain{'s', 'i', 'm'}, codec: o.Codec, epoch: 1}
	w.longestWait = o.LongestWait
	w.install(o.Features)
	w.watch(o.Checks)
	w.stats.Faults = result.FaultCounts{}
	w.stats.Marks = map[plan.Mark]int{}
	w.streams.count = map[[2]int]uint64{}
	w.operators.active = p.ChangesMembers()
	for a := range raft.ID(p.Machines() + 1) {
		for b := range raft.ID(p.Machines() + 1) {
			*w.link(a, b) = link{from: a, to: b}
		}
	}
	w.budget = eventBudget(&p)
	if o.Events > 0 {
		w.budget = min(w.budget, o.Events)
	}
	w.history.h.Events = make([]lin.Event, 0, min(100+eventsPerOp*len(p.Ops), 10_000))
	w.Checks = check.New(observed{w}, findings{w})
	w.watcher = coverage.NewWatcher(w.Mark)
	w.atlas = atlas{w}
	w.still.list(p.Deviations)
	w.moves = newCrowdMoves(p.Moves)
	w.beginStep("begin", -1)
	w.outliner = newOutliner(w)
	if p.Load != nil {
		w.underLoad = w.newLoad()
		return w
	}
	w.birth()
	w.schedule()
	w.scheduleSends()
	return w
}

// eventsPerOp is how many events a history has for each op, or a few more: room for them is made at once.
const eventsPerOp = 9

// tried counts what clients ask for while faults are on.
func (w *World) tried() {
	if !w.healed {
		w.stats.Tried++
	}
}

// birth makes everybody and lets them begin.
func (w *World) birth() {
	for n := 1; n <= w.Plan.Machines(); n++ {
		s := &Server{w: w, Server: view.Server{ID: raft.ID(n), Name: plan.Target(fmt.Sprintf("n%d", n)),
			Older: slices.Contains(w.Plan.Older, n)}}
		s.equip()
		w.Servers = append(w.Servers, s)
		w.views = append(w.views, &s.Server)
	}
	for n := range w.Plan.Clients {
		w.Clients = append(w.Clients, &Client{World: w, Number: n, Name: plan.Target(fmt.Sprintf("c%d", n)),
			script: w.Plan.Script(n), user: user{Account: n, signup: true}})
	}
	for _, s := range w.Servers[:w.Plan.Voters] {
		r := w.dice.Roll(lifePurpose, uint64(s.ID))
		w.After(r.Between(0, 300*time.Millisecond), "birth", uint64(s.ID), s.start)
	}
	switch {
	case check.OldReleaseLevel(&w.Plan) != 0:
		w.foundWithOldRelease()
	case w.upgrades():
		w.demand(0)
	case w.Plan.Newest:
		w.raiseAtBirth(0)
	}
	for _, c := range w.Clients {
		r := w.dice.Roll(opPurpose, uint64(c.Number)<<32)
		w.After(r.Between(0, 500*time.Millisecond), "client-birth", uint64(c.Number), func() {
			c.up = true
			c.next()
		})
	}
}

// equip gives a machine the disk of a founder or a spare.
func (s *Server) equip() {
	if w := s.w; int(s.ID) <= w.Plan.Voters {
		s.Disk = disk.New(w.chain, replica.Genesis(w.Plan.Settings()))
		s.Self = machineNumber(int(s.ID))
		s.view = w.Checks.Members()
	} else {
		s.Disk = disk.New(w.chain, nil)
		s.Halted = notJoined
	}
}

func (w *World) server(id raft.ID) *Server { return w.Servers[id-1] }

// leader is the server that leads the newest term, if any is up.
func (w *World) leader() *Server {
	var best *Server
	var term raft.Term
	for _, s := range w.Servers {
		if !s.Up {
			continue
		}
		if r := s.Machine.Role(); r.Kind == raft.Leader && r.Term > term {
			best = s
			term = r.Term
		}
	}
	return best
}

// standing are the members that have not halted for good.
func (w *World) standing() []*Server {
	return slices.DeleteFunc(slices.Clone(w.members()), func(s *Server) bool { return s.Halted != "" })
}

// say notes something for people, if somebody records.
func (w *World) say(who tape.Who, format string, args ...any) {
	if w.tape.Tape != nil {
		w.tape.Tell(tape.Fact{Kind: tape.FactNote, On: who, Text: fmt.Sprintf(format, args...)})
	}
}

// stopped is no checker: it ends a run where the caller asked for it.
const stopped = "stopped"

// unpromised ends a run in which something happened that the product does not claim to survive. It is not a failure.
const unpromised = "unpromised"

func (w *World) fail(checker, format string, args ...any) {
	if w.failure == nil && !slices.Contains(w.without, checker) {
		text := fmt.Sprintf(format, args...)
		text += w.explanation(checker, text)
		w.failure = &result.Failure{Checker: checker, Rule: result.RuleOf(checker, text), Role: w.roleIn(checker, text),
			Text: text, At: w.now, Event: w.stats.Events}
		w.addPast(w.failure)
		for _, s := range w.Servers {
			if s.Up || s.member() {
				w.failure.State = append(w.failure.State, s.line())
			}
		}
		w.tape.Tell(tape.Fact{Kind: tape.FactBroken, On: tape.FirstNamed(text), Text: text})
	}
}

// roleIn is the role of the replica that a failure names first.
func (w *World) roleIn(checker, text string) string {
	switch checker {
	case "liveness", "history", check.Porcupine, "digest", "budget", stopped:
		return "" // found at the end, when roles have changed
	}
	who := tape.FirstNamed(text)
	if who.Kind != 'n' || who.N < 1 || who.N > len(w.Servers) {
		return ""
	}
	s := w.server(raft.ID(who.N))
	if !s.Up || s.Machine == nil {
		return ""
	}
	return s.Machine.Status().Raft.Role.Kind.String()
}

// those are the servers of which something holds.
func (w *World) those(holds func(*Server) bool) (g check.Group) {
	for _, s := range w.Servers {
		if holds(s) {
			g |= 1 << s.ID
		}
	}
	return g
}
