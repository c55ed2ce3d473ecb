package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Checks holds all checkers of one simulation run. Unlike a replica, the checkers can see all replicas at once, and the
// whole history of the run. Other packages must not modify the exported fields.
type Checks struct {
	w        view.World
	reporter Reporter
	Counts   *Counts
	names    []string // checker names, in the order of Counts.Evaluations
	hooks    hookLists
	// defaultLimits holds the values that a replica uses for the limits that the plan leaves at zero.
	defaultLimits replica.Limits

	Log []raft.Entry // the committed log; each entry is written only once
	// The term in which each entry of Log was first known to be committed.
	commitTerms []raft.Term
	CommittedAt []time.Duration                   // when each entry of Log was first known to be committed
	allEntries  entriesByIndex                    // every entry that any server has started to save
	Configs     []*raft.Members                   // the initial configuration and all committed ones
	Calls       [plan.MaxMachines + 1][]*OpenCall // open calls by server, oldest first
	Owners      map[session.DeviceID]chat.UID     // the account that each device was told it belongs to
	Ledger      Ledger
	attempts    map[commandID]commandAttempts
	// liveCallsByIntent counts, for each requested effect (intent), the requests that did not get the response "not
	// applied". It includes requests from before a restore.
	liveCallsByIntent   map[intent]int
	LevelProposed       uint8                               // the highest feature level that a leader has proposed
	readyForUpgradeAt   [plan.MaxMachines + 1]time.Duration // the last call of RecordReadyForUpgrade for each server, or 0
	operatorEvents      []OperatorCommand
	operatorEventsTaken int

	// The following state is shared between checkers. Other checkers keep their state private (see Checker.Begin).
	// facts holds what the checkers have observed about each server since it last started, indexed by server ID.
	facts          [plan.MaxMachines + 1]serverFacts
	leaderRequests map[leaderRequest]leaderRequestSent
	comparisons    digestComparisons
	order          orderCheck
	raft           raftCheck
	digest         digestCheck
	once           onceCheck
	feed           feedCheck
	freshness      freshnessCheck
	levels         levelHistory
	repair         repairCheck
	peerTraffic    peerTrafficCheck
	files          filesCheck
	notify         *notifyCheck // nil if the run has no notifications
	erasure        erasureCheck
	signIn         *signInCheck
	// importedWorkspaces holds the chat exports that were given to simulated importers. It is kept across restores.
	importedWorkspaces []*chatmodel.Workspace
	posts              []replica.Post             // all posts that servers have received; kept across restores
	presentedProofs    map[proofKey]*proofs.Proof // credentials that users have presented; kept across restores
	// rewinding is true while entries are committed again after a restore or a rollback. The disks then don't reflect
	// the time of the original commit.
	rewinding     bool
	quorumContact [plan.MaxMachines + 1]quorumContactBounds
	// diskHungSince is, for each server, the time since which it has been leader with a hung disk, or 0 if that is not
	// the case.
	diskHungSince    [plan.MaxMachines + 1]time.Duration
	latencyCheckedAt time.Duration // when the "latency" checker last ran
}

// Counts are the checkers' contribution to the statistics of a run.
type Counts struct {
	Evaluations []uint64 // rule evaluations per checker, in the order of Evaluations
	Elections   uint64
	Successes   [256]uint32 // commands that succeeded, by chat.Info.Kind
	// LatencyLimitPercent and HungDiskLimitPercent say how close the run came to failing the "latency" and "hung-disk"
	// checkers, as a percentage of their time limits.
	LatencyLimitPercent, HungDiskLimitPercent int
}

// New returns the checkers for a simulation run that has not started yet.
func New(w view.World, found Reporter) *Checks {
	k := &Checks{w: w, reporter: found, names: Names(), presentedProofs: map[proofKey]*proofs.Proof{},
		Counts: &Counts{Evaluations: make([]uint64, len(checkers))}}
	k.reset()
	return k
}

// reset discards the checkers' state. It keeps only the statistics, and the chat exports, posts and credentials that
// clients have submitted.
func (k *Checks) reset() {
	p := k.w.Plan()
	*k = Checks{w: k.w, reporter: k.reporter, Counts: k.Counts, names: k.names, importedWorkspaces: k.importedWorkspaces,
		posts: k.posts, presentedProofs: k.presentedProofs, defaultLimits: replica.Limits{}.WithDefaults(),
		Configs: []*raft.Members{raft.Founders(p.VoterIDs())},
		Owners:  map[session.DeviceID]chat.UID{},
		Ledger:  newLedger(k), attempts: map[commandID]commandAttempts{}, liveCallsByIntent: map[intent]int{},
		leaderRequests: map[leaderRequest]leaderRequestSent{},
		comparisons:    digestComparisons{at: map[raft.Index]*digestComparison{}},
		order:          newOrderCheck(p), raft: newRaftCheck(), digest: newDigestCheck(), once: newOnceCheck(),
		feed: newFeedCheck()}
	for _, checker := range checkers {
		if begin := checker().Begin; begin != nil {
			k.hooks.add(begin(k))
		}
	}
}

// Output is called right after every step of a replica.
func (k *Checks) Output(step view.Step) {
	if step.Server.Out.Fatal == "" {
		k.checkStatusMatchesFacts(step)
	}
	for _, hook := range k.hooks.output {
		hook(step)
	}
}

// Stepped is called after Output, unless the replica is repairing its log or stops.
func (k *Checks) Stepped(step view.Step) {
	s := step.Server
	k.Looked(ofInvariant)
	if err := s.Machine.Raft().Check(); err != nil {
		k.fail(ofOrder, "n%d: %v", s.ID, err)
		return
	}
	for _, hook := range k.hooks.stepped {
		hook(step)
	}
	if save := s.Out.Save; save != nil {
		k.runWritingHooks(s, save.Effects)
	}
	k.order.seen[s.ID-1].look(s)
}

func (k *Checks) runWritingHooks(s *view.Server, effects []row.Effect) {
	for i := range effects {
		if e := &effects[i]; e.Op != row.Delete {
			for _, hook := range k.hooks.writing {
				hook(s, e.Row)
			}
		}
	}
}

// Replying is called last, before the output of the step is carried out.
func (k *Checks) Replying(step view.Step) {
	for _, hook := range k.hooks.replying {
		hook(step)
	}
	k.finishStep(step.Server)
}

// Saved is called when a disk has finished a save.
func (k *Checks) Saved(s *view.Server, saved store.Saved) {
	for _, hook := range k.hooks.saved {
		hook(s, saved)
	}
}

// Crashed is called when a server has crashed or stopped. Its open calls will never get a response.
func (k *Checks) Crashed(s *view.Server) {
	k.durable(s)
	k.Calls[s.ID] = nil
}

// Panicked is called when a replica has violated one of its own invariants in the middle of a step.
func (k *Checks) Panicked(s *view.Server) { k.ordered(s, &s.Status.Raft) }

// Pushed is called when a device receives an event on any subscription.
func (k *Checks) Pushed(dev session.DeviceID, p *replica.Push) {
	for _, hook := range k.hooks.pushed {
		hook(dev, p)
	}
}

// Settled is called when all faults have healed and all replicas have applied the whole log.
func (k *Checks) Settled() {
	if k.w.LivenessWaived() {
		return
	}
	for _, hook := range k.hooks.settled {
		hook()
	}
}

// commit passes a newly committed entry to the checkers, and applies it to the ledger.
func (k *Checks) commit(e *raft.Entry) {
	for _, hook := range k.hooks.committed {
		hook(e)
	}
	k.applyToLedger(e)
}

func (k *Checks) applied(a AppliedCommand) {
	for _, hook := range k.hooks.applied {
		hook(a)
	}
}

// Looked counts one evaluation of a rule by the named checker.
func (k *Checks) Looked(checker string) {
	i := slices.Index(k.names, checker)
	if i < 0 {
		panic(fmt.Errorf("sim: checker %q is not in check/list.go", checker))
	}
	k.Counts.Evaluations[i]++
}

func (k *Checks) fail(checker, format string, args ...any) {
	if !k.reporter.Failed() {
		k.reporter.Fail(checker, fmt.Sprintf(format, args...))
	}
}

// mark records a coverage point for the cluster as a whole. A fault that is triggered by the point hits the first
// server.
func (k *Checks) mark(m plan.Mark) { k.reporter.Mark(m, "n1") }

func (k *Checks) markIf(condition bool, m plan.Mark) { k.markOn(condition, m, "n1") }

// markOn records that the run has reached a coverage point on the given server or other target, if the condition is
// true.
func (k *Checks) markOn(condition bool, m plan.Mark, on plan.Target) {
	if condition {
		k.reporter.Mark(m, on)
	}
}

func (k *Checks) server(id raft.ID) *view.Server { return k.w.Servers()[id-1] }

// unhaltedMembers returns the members that have not halted permanently.
func (k *Checks) unhaltedMembers() []*view.Server {
	return slices.DeleteFunc(k.w.Members(), func(s *view.Server) bool { return s.Halted != "" })
}

// serversWhere returns the set of servers for which holds is true.
func (k *Checks) serversWhere(holds func(*view.Server) bool) (g ServerSet) {
	for _, s := range k.w.Servers() {
		if holds(s) {
			g |= 1 << s.ID
		}
	}
	return g
}

func boolToBit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
