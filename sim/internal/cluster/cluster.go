package cluster

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/record"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Cluster is the simulated servers of one run, with their network, clocks and event queue. It shares no state with
// other runs, and changes only when an event is processed.
type Cluster struct {
	Plan      plan.Plan     // scenarios may replace parts of it for a while
	Servers   []*Server     // in ID order from 1, including unused spares and removed servers
	Checks    *check.Checks // the checkers, which also track the committed log
	Hooks     Hooks
	Overrides Overrides
	Operators Operators
	Upgrades  Upgrades
	Atlas     atlas          // decides which corruption the cluster must survive
	Exiles    faultyMinority // the servers that stay faulty in the current liveness phase
	Without   []string       // the checkers whose failures are ignored

	// The record of the run, to which all packages add.
	Stats          result.Stats
	Trace          record.Trace
	History        record.Recorder
	ServerRecorder *record.ServerRecorder // records calls at the servers if it is not nil
	Tape           *tape.Tape             // nil unless the run is recorded for a report
	Outliner       *record.Outliner       // nil unless the run is recorded for a report

	Dice       plan.Dice // the source of all random values
	now        time.Duration
	queue      queue
	budget     uint64             // the maximum number of events
	until      uint64             // stop after this event; 0 means never
	waitBegan  time.Duration      // when RunUntil was last called
	onProgress func(event uint64) // see Config.Progress
	panics     bool               // see Config.Panics

	links           links
	deliveries      []*delivery // a free list of packet deliveries, kept for reuse
	codec           Codec       // copies packets; nil means a deep copy
	scriptedNetwork scriptedNetwork
	packetFilters   []packetFilter // active user-supplied faults that drop packets

	healed        bool // the fault phase is over
	waitingFaults []waitingFault
	winnerFaults  []killWinnersFault
	astray        []row.Row // injected rows that no log entry produced
	damagedDigest bool      // a server with a corrupt row has sent its digest
	digests       digestTracker
	exiled        []plan.Exile   // the plan's entries for Exiles, with their targets resolved
	exilesByPhase [][]plan.Exile // the value of exiled in each liveness phase so far

	chain         raft.Chain  // the start of the log's hash chain
	epoch         uint64      // the cluster's epoch, which a restore increments
	backup        *store.Held // the latest backup, or nil
	wasRolledBack bool        // the whole cluster was rolled back

	usesPush           bool          // caches Plan.HasNotifications
	totalClockLeaps    time.Duration // the sum of all jumps of monotonic clocks
	skippedMs          int64         // how far long outages have advanced all wall clocks
	lastCallID         uint64        // counts the calls that the simulator makes directly, to give them IDs
	identifierPoolSize uint64        // the number of shared identifiers; 0 means that identifiers are unique

	views           []*view.Server // the checkers' view of each server
	coverageWatcher *coverage.Watcher
	tape            tapeRecorder
	customChecks    []activeCheck // user-supplied checks
	steppingServer  *Server       // the server whose replica is in the middle of a step
	failure         *result.Failure
	longestWait     time.Duration // see Config.LongestWait
	// lastClientDelay is the time of the last event that can legitimately delay clients: the arrival of a late copy, a
	// further snapshot chunk, or a rejection for too many password guesses.
	lastClientDelay time.Duration
	// stateBeforeFailure describes the state just before the event at which the caller asked to stop, if that event
	// failed.
	stateBeforeFailure string
}

// Config holds a run's settings other than its plan. Package sim documents the fields, as Options.
type Config struct {
	Tape        *tape.Tape
	Until       uint64
	Events      uint64
	Codec       Codec
	Without     []string
	Checks      []Check
	Panics      bool
	Progress    func(event uint64) // called before each event, and with 0 before the history is checked; may be nil
	LongestWait time.Duration      // limits every wait after the fault phase; 0 means the "liveness" checker's limits
}

// New returns a cluster without servers. The caller sets its Hooks, and then calls StartCheckers and StartServers.
func New(p plan.Plan, o Config) *Cluster {
	cl := &Cluster{Plan: p, Dice: plan.DiceOf(&p), Tape: o.Tape, tape: tapeRecorder{o.Tape}, until: o.Until, Without: o.Without,
		chain: raft.Chain{'s', 'i', 'm'}, codec: o.Codec, epoch: 1, usesPush: p.HasNotifications(),
		longestWait: o.LongestWait, panics: o.Panics, onProgress: o.Progress}
	cl.beginCustomChecks(o.Checks)
	cl.Stats.Faults = result.FaultCounts{}
	cl.Stats.Marks = map[plan.Mark]int{}
	cl.Operators = Operators{Cluster: cl, active: p.ChangesMembers()}
	cl.Upgrades = Upgrades{Cluster: cl}
	for a := range raft.ID(p.Machines() + 1) {
		for b := range raft.ID(p.Machines() + 1) {
			*cl.Link(a, b) = link{from: a, to: b}
		}
	}
	cl.budget = eventBudget(&p)
	if o.Events > 0 {
		cl.budget = min(cl.budget, o.Events)
	}
	cl.History.Reserve(min(100+eventsPerOp*len(p.Ops), 10_000))
	cl.coverageWatcher = coverage.NewWatcher(cl.Mark)
	cl.Atlas = atlas{cl}
	cl.scriptedNetwork.load(p.Deviations)
	return cl
}

// StartCheckers creates the checkers, which observe the run through v, and begins the recording.
func (cl *Cluster) StartCheckers(v view.World) {
	cl.Checks = check.New(v, findingsSink{cl})
	cl.BeginStep("begin", -1)
	cl.Outliner = record.NewOutliner(cl.Tape, v, cl.Checks, cl.Open)
}

// StartServers creates all servers, and schedules the starts of the initial voters (founders). The others are spares,
// which start only if they join the cluster.
func (cl *Cluster) StartServers() {
	for n := 1; n <= cl.Plan.Machines(); n++ {
		s := &Server{cluster: cl, Server: view.Server{ID: raft.ID(n), Name: plan.Target(fmt.Sprintf("n%d", n))}}
		if slices.Contains(cl.Plan.Older, n) {
			s.downgrade.levels = 1
		}
		s.initDisk()
		cl.Servers = append(cl.Servers, s)
		cl.views = append(cl.views, &s.Server)
	}
	for _, s := range cl.Servers[:cl.Plan.Voters] {
		r := cl.Dice.Roll(LifePurpose, uint64(s.ID))
		cl.After(r.Between(0, 300*time.Millisecond), "birth", uint64(s.ID), s.Start)
	}
	switch {
	case check.OldReleaseLevel(&cl.Plan) != 0:
		cl.Upgrades.foundWithOldRelease()
	case cl.Upgrades.HasMixedVersions():
		cl.Upgrades.RequestNewestLevel(0)
	case cl.Plan.Newest:
		cl.Upgrades.raiseLevelOfNewCluster(0)
	}
}

// Now returns the virtual time since the run began.
func (cl *Cluster) Now() time.Duration { return cl.now }

// Codec returns a copy of a message as the receiver would see it. The copy must share no memory with the original.
type Codec func(*replica.PeerMessage) (*replica.PeerMessage, error)

// eventsPerOp is a generous estimate of the history events per operation, used to preallocate the history.
const eventsPerOp = 9

// initDisk gives a server the initial disk of a founder or a spare.
func (s *Server) initDisk() {
	if cl := s.cluster; int(s.ID) <= cl.Plan.Voters {
		s.Disk = disk.New(cl.chain, store.Genesis(cl.Plan.Settings()))
		s.Self = machineIdentity(int(s.ID))
		s.knownMembers = cl.Checks.Members()
	} else {
		s.Disk = disk.New(cl.chain, nil)
		s.Halted = NotJoined
	}
}

// Server returns the server with the given ID.
func (cl *Cluster) Server(id raft.ID) *Server { return cl.Servers[id-1] }

// Leader returns the running leader with the highest term, or nil.
func (cl *Cluster) Leader() *Server {
	var best *Server
	var term raft.Term
	for _, s := range cl.Servers {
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

// Standing returns the members that have not halted permanently.
func (cl *Cluster) Standing() []*Server {
	return slices.DeleteFunc(slices.Clone(cl.Members()), func(s *Server) bool { return s.Halted != "" })
}

// Those returns the set of servers that satisfy a predicate.
func (cl *Cluster) Those(holds func(*Server) bool) (g check.ServerSet) {
	for _, s := range cl.Servers {
		if holds(s) {
			g |= 1 << s.ID
		}
	}
	return g
}

// Best returns the running server with the highest non-zero score, or nil. Ties go to the lowest ID.
func (cl *Cluster) Best(score func(*Server) uint64) *Server {
	var best *Server
	most := uint64(0)
	for _, s := range cl.Servers {
		if s.Up {
			if n := score(s); n > most {
				best = s
				most = n
			}
		}
	}
	return best
}

// Model returns the checkers' model of the committed chat state.
func (cl *Cluster) Model() *chatmodel.Model { return cl.Checks.Ledger.Model }

// Healed reports whether the fault phase is over.
func (cl *Cluster) Healed() bool { return cl.healed }

// Say adds a human-readable note to the recording, if there is one.
func (cl *Cluster) Say(who tape.Who, format string, args ...any) {
	if cl.Tape != nil {
		cl.Tape.Tell(tape.Fact{Kind: tape.FactNote, On: who, Text: fmt.Sprintf(format, args...)})
	}
}
