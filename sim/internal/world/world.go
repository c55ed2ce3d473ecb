// Package world executes one plan. It runs real replicas and clients on a simulated network, disks and clocks, all
// driven by a single event queue.
//
//	run.go, queue.go              the phases of a run, and the event queue
//	run_context.go                log context for a failure report: names, and entries related to the failure
//	run_panics.go                 turns a panic into a failure
//	server*.go                    a replica's simulated I/O, in place of realnet
//	client*.go                    a client with its outbox, feed and script
//	focus.go                      concentrates the clients' commands on one account, room or message
//	network*.go                   links between servers
//	files*.go                     attachment directories, the bucket, uploads, downloads and their faults
//	notifications*.go             push services, their faults, and notification deadlines
//	sign_in.go                    proof checks and token refreshes, SSO provider outages, and removal deadlines
//	partial_outage*.go            partial outages of those three services, with staggered recovery
//	erasure.go                    purges, their faults, and the erasure deadline
//	scheduled*.go                 time zones, faults while scheduled items are pending, and their deadlines
//	imports.go, posts.go          an importer that is killed and restarted, and webhook and bot senders
//	clocks.go, random.go          time and random values
//	identifiers.go                a shared pool that makes callers' identifiers collide
//	faults*.go                    the effect of each fault
//	damage_atlas.go               limits corruption to what the protocol promises to survive
//	operators*.go                 membership changes
//	versions.go, upgrades.go      mixed versions, and the upgrade from the last release
//	liveness*.go                  the phases in which a healthy majority must make progress, and their deadlines
//	epilogue*.go                  final scenarios: restores, rollbacks, timed failovers and membership changes,
//	                              aging, simulated users who try edge cases, and background jobs
//	incident*.go                  the last scenario: recovery from rare combinations of failures
//	history*.go                   the histories that package linearizability checks
//	trace.go, tape.go, marks.go   the record of a run: its hash, its steps and the coverage points that it reached
//	outline*.go                   data for the visualization: server and link states, and the path of each call
//	explanation.go, diagnosis.go  the details that a failure reports in addition to the violated rule
//	feature.go, view.go           the interfaces for packages workload and check
//	load.go                       runs in which work takes time, delegated to package load
//	custom_checks.go              checks and faults supplied by the caller
package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	lin "parley/linearizability"
	"parley/sim/internal/callers"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/load"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// World is one simulation run, driven by a single event queue. It shares no state with other runs, and changes only
// when an event is processed.
type World struct {
	Plan  plan.Plan
	dice  plan.Dice
	now   time.Duration
	queue queue
	chain raft.Chain

	waitBegan time.Duration // when runUntil was last called

	Servers []*Server
	views   []*view.Server // the checkers' view of each server
	Clients []*Client
	links   links
	streams streams

	loadCluster *load.Cluster // replaces the servers, clients and network if the plan has a Load

	// deliveries is a free list of packet deliveries, kept for reuse.
	deliveries []*delivery

	operators      operators
	files          worldFiles
	push           pushServices
	mail           mailRelay
	signIns        signIns
	userState      sharedUserState
	release        oldRelease
	partialOutages []partialOutage
	importers      []*importer
	posts          []replica.Post // posts with keys, which senders can resend

	history recorder
	Checks  *check.Checks
	watcher *coverage.Watcher
	atlas   atlas
	stats   result.Stats
	trace   trace

	recording            *epilogueRecorder // nil outside the epilogue
	epilogues            []epilogueHistory
	logGeneration        int // incremented when a restore, a rollback or a new cluster replaces the log
	checkedLogGeneration int // the logGeneration of the history that is being checked
	moves                fuzzMoves

	features           []Feature
	ops                map[plan.OpKind]func(*Client, *plan.Roll, plan.Op)
	faultHandlers      map[plan.FaultKind]faultHandler
	codec              Codec             // copies packets; nil means a deep copy
	pinned             []plan.Fault      // the injected faults, with their resolved targets and times
	skipped            map[uint64]string // the reason why each timed operation was skipped, by ID
	waitingFaults      []waitingFault
	winnerFaults       []winnerTargeting
	healed             bool
	unattended         bool          // the faults have ended, but no operator upgrades or restarts servers yet
	isLeaderHidden     bool          // a client cannot reach the leader, although the fault phase is over
	hasRooms           bool          // caches Plan.HasRooms
	crowd              *fuzzCluster  // non-nil while the epilogue's simulated users are active
	jobs               *JobCluster   // non-nil during the jobs epilogue
	changeHolder       *changeHolder // nil outside its epilogue
	identifierPoolSize uint64        // the number of shared identifiers; 0 means that identifiers are unique
	astray             []row.Row     // injected rows that no log entry produced
	living             *living       // non-nil during a liveness phase
	exiles             faultyMinority
	// exiled lists the servers that stay faulty in the current liveness phase, with their targets resolved.
	exiled         []plan.Exile
	exilesByPhase  [][]plan.Exile // the resolved exiles of each liveness phase so far
	even           bool           // Liveness.Even of the current phase
	budget         uint64         // the maximum number of events
	tape           tapeRecorder
	outliner       *outliner
	still          scriptedNetwork
	until          uint64 // stop after this event; 0 means never
	without        []string
	failure        *result.Failure
	steppingServer *Server // the server whose replica is in the middle of a step

	// panics is true if a panic propagates to the caller instead of becoming the run's failure (Config.Panics).
	panics bool
	// onProgress is called before each event, and may be nil (Config.Progress).
	onProgress func(event uint64)
	// stateBeforeFailure describes the state just before the event at which the caller asked to stop, if that event
	// failed.
	stateBeforeFailure string

	degradation *degradedScenario   // the scenario of Plan.Degraded, while it runs
	conditions  *degradedConditions // that scenario's slow disks and links, while they apply

	// longestWait limits every wait after the fault phase. If it is 0, the "liveness" checker's own limits apply.
	longestWait time.Duration
	absentAfter time.Duration // replica.Config.AbsentAfter for replicas that start from now on

	customChecks  []activeCheck  // user-supplied checks
	packetFilters []packetFilter // active user-supplied faults that drop packets

	olderInstalled  bool          // an older version was installed during the run
	wentBack        bool          // the whole cluster was rolled back
	epoch           uint64        // the cluster's epoch, which a restore increments
	backup          *store.Held   // the latest backup, or nil
	daysPassed      time.Duration // the total time added by DaysPass faults
	totalClockLeaps time.Duration // the sum of all jumps of monotonic clocks
	skippedMs       int64         // how far long outages have advanced all wall clocks
	calls           uint64        // counts the calls that the simulator makes directly, to give them IDs
	greedyUntil     time.Duration // greedy connections may have pending reads until this time

	// lastHeldUp is the time of the last event that can legitimately delay clients: the arrival of a late copy, a
	// further snapshot chunk, or a rejection for too many password guesses.
	lastHeldUp time.Duration

	damagedDigest bool // a server with a corrupt row has sent its digest
	digests       digestTracker
}

// Codec returns a copy of a message as the receiver would see it. The copy must share no memory with the original.
type Codec func(*replica.PeerMessage) (*replica.PeerMessage, error)

// Config holds a run's settings other than its plan. Package sim documents the fields, as Options.
type Config struct {
	Features []Feature
	Tape     *tape.Tape
	Until    uint64
	Events   uint64
	Codec    Codec
	Without  []string
	Checks   []Check
	Panics   bool

	Progress func(event uint64) // called before each event, and with 0 before the history is checked; may be nil

	LongestWait time.Duration // limits every wait after the fault phase; 0 means the "liveness" checker's limits
}

// New creates a run with its servers, clients and faults scheduled to start.
func New(p plan.Plan, o Config) *World {
	w := &World{Plan: p, dice: plan.DiceOf(&p), tape: tapeRecorder{o.Tape}, until: o.Until, without: o.Without,
		chain: raft.Chain{'s', 'i', 'm'}, codec: o.Codec, epoch: 1}
	w.longestWait = o.LongestWait
	w.panics = o.Panics
	w.onProgress = o.Progress
	w.installFeatures(o.Features)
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
	w.Checks = check.New(checkerView{w}, findingsSink{w})
	w.watcher = coverage.NewWatcher(w.Mark)
	w.atlas = atlas{w}
	w.still.load(p.Deviations)
	w.moves = newFuzzMoves(p.Moves)
	w.beginStep("begin", -1)
	w.outliner = newOutliner(w)
	if p.Load != nil {
		w.loadCluster = w.newLoad()
		return w
	}
	w.createParticipants()
	w.scheduleFaults()
	w.scheduleSends()
	return w
}

// eventsPerOp is a generous estimate of the history events per operation, used to preallocate the history.
const eventsPerOp = 9

// countChaosRequest counts a client request made during the fault phase.
func (w *World) countChaosRequest() {
	if !w.healed {
		w.stats.Tried++
	}
}

// createParticipants creates the servers and clients, and schedules their starts.
func (w *World) createParticipants() {
	for n := 1; n <= w.Plan.Machines(); n++ {
		s := &Server{w: w, Server: view.Server{ID: raft.ID(n), Name: plan.Target(fmt.Sprintf("n%d", n))}}
		if slices.Contains(w.Plan.Older, n) {
			s.downgrade.levels = 1
		}
		s.initDisk()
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
	case w.hasMixedVersions():
		w.requestNewestLevel(0)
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

// initDisk gives a server the initial disk of a founder or a spare.
func (s *Server) initDisk() {
	if w := s.w; int(s.ID) <= w.Plan.Voters {
		s.Disk = disk.New(w.chain, store.Genesis(w.Plan.Settings()))
		s.Self = machineIdentity(int(s.ID))
		s.knownMembers = w.Checks.Members()
	} else {
		s.Disk = disk.New(w.chain, nil)
		s.Halted = notJoined
	}
}

func (w *World) server(id raft.ID) *Server { return w.Servers[id-1] }

// leader returns the running leader with the highest term, or nil.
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

// standing returns the members that have not halted permanently.
func (w *World) standing() []*Server {
	return slices.DeleteFunc(slices.Clone(w.members()), func(s *Server) bool { return s.Halted != "" })
}

// say adds a human-readable note to the recording, if there is one.
func (w *World) say(who tape.Who, format string, args ...any) {
	if w.tape.Tape != nil {
		w.tape.Tell(tape.Fact{Kind: tape.FactNote, On: who, Text: fmt.Sprintf(format, args...)})
	}
}

// stopped is a pseudo-checker name that ends a run at the event that the caller requested.
const stopped = "stopped"

// unpromised is a pseudo-checker name that ends a run in a situation that the product doesn't claim to survive. It is
// not a failure.
const unpromised = "unpromised"

func (w *World) fail(checker, format string, args ...any) {
	if w.failure == nil && !slices.Contains(w.without, checker) {
		text := fmt.Sprintf(format, args...)
		text += w.explanation(checker, text)
		w.failure = &result.Failure{Checker: checker, Rule: result.RuleOf(checker, text), Role: w.roleOfNamedServer(checker, text),
			Text: text, At: w.now, Event: w.stats.Events, Source: callers.Rule()}
		w.addLogContext(w.failure)
		for _, s := range w.Servers {
			if s.Up || s.member() || mentions(text, s) {
				w.failure.State = append(w.failure.State, s.line())
			}
		}
		w.tape.Tell(tape.Fact{Kind: tape.FactBroken, On: tape.FirstNamed(text), Text: text})
	}
}

// mentions reports whether a failure message names a server.
func mentions(text string, s *Server) bool {
	return slices.ContainsFunc(strings.Fields(text), func(word string) bool {
		return tape.FirstNamed(word) == tape.Node(s.ID)
	})
}

// roleOfNamedServer returns the Raft role of the first replica that a failure message mentions, or "".
func (w *World) roleOfNamedServer(checker, text string) string {
	switch checker {
	case "liveness", check.AuditChecker, check.Porcupine, "digest", "budget", stopped:
		return "" // these failures are detected late, after roles have changed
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

// those returns the set of servers that satisfy a predicate.
func (w *World) those(holds func(*Server) bool) (g check.ServerSet) {
	for _, s := range w.Servers {
		if holds(s) {
			g |= 1 << s.ID
		}
	}
	return g
}
