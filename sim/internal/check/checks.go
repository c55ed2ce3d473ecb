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
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Checks are all checkers of one world. They know what no replica can know: all replicas at once, and all that ever
// was. The exported fields are for reading.
type Checks struct {
	w      view.World
	found  Findings
	Counts *Counts
	names  []string // of the checkers, as in Counts.Looks
	on     subscribers

	Log           []raft.Entry                      // the committed log, written once …
	since         []raft.Term                       // … and in which term each was first known to be committed …
	CommittedAt   []time.Duration                   // … and when
	book          book                              // all that anybody ever began to save
	LeasesEnded   map[raft.Index][]chat.DeviceID    // leases that an entry ended
	Configs       []*raft.Members                   // the founders, and all that were committed since
	Calls         [plan.MaxMachines + 1][]*OpenCall // by server, oldest first
	Owners        map[session.DeviceID]chat.UID     // as devices were told
	Ledger        Ledger
	attempts      map[commandID]attempts
	intended      map[intent]int // calls that were not answered "not applied", also before a restore
	LevelProposed uint8          // the highest that a leader has proposed
	operated      []OperatorCommand
	operatedTaken int

	// The state of the checkers that look at each other's. Others keep theirs to themselves: see Checker.Begin.
	facts       [plan.MaxMachines + 1]facts // by server: of its last life
	questions   map[question]asking
	comparisons comparisons
	order       orderCheck
	raft        raftCheck
	digest      digestCheck
	once        onceCheck
	feed        feedCheck
	fresh       freshCheck
	levels      levelCheck
	repair      repairCheck
	chatter     chatterCheck
	files       filesCheck
	notify      *notifyCheck // nil: the world has no notifications
	erasure     erasureCheck
	signIn      *signInCheck
	workspaces  []*chatmodel.Workspace      // that importers have been given. They outlast a restore
	posts       []replica.Post              // that servers have been given, also before a restore
	shown       map[shownWith]*proofs.Proof // that people have shown, also before a restore
	// entries are committed anew after a restore or a rollback, and the disks are not those of that time
	rewinding bool
	contact   [plan.MaxMachines + 1]contact
	hung      [plan.MaxMachines + 1]time.Duration // since when a server leads with a disk that hangs; 0: it does not
	timed     time.Duration                       // when the checker "latency" looked last
}

// Counts are what checkers add to the statistics of a run.
type Counts struct {
	Looks                 []uint64 // by checker, as in Evaluations
	Elections             uint64
	LatencyHeat, HungHeat int // how near the run has come to these limits, in percent
}

// New returns the checkers of a world that has not begun.
func New(w view.World, found Findings) *Checks {
	k := &Checks{w: w, found: found, names: Names(), shown: map[shownWith]*proofs.Proof{},
		Counts: &Counts{Looks: make([]uint64, len(checkers))}}
	k.reset()
	return k
}

// reset forgets all but the counts, the workspaces, the posts and the proofs.
func (k *Checks) reset() {
	p := k.w.Plan()
	*k = Checks{w: k.w, found: k.found, Counts: k.Counts, names: k.names, workspaces: k.workspaces,
		posts: k.posts, shown: k.shown,
		LeasesEnded: map[raft.Index][]chat.DeviceID{}, Configs: []*raft.Members{raft.Founders(p.VoterIDs())},
		Owners: map[session.DeviceID]chat.UID{},
		Ledger: newLedger(k), attempts: map[commandID]attempts{}, intended: map[intent]int{},
		questions: map[question]asking{}, comparisons: comparisons{at: map[raft.Index]*comparison{}},
		order: newOrderCheck(p), raft: newRaftCheck(), digest: newDigestCheck(), once: newOnceCheck(),
		feed: newFeedCheck()}
	for _, checker := range checkers {
		if begin := checker().Begin; begin != nil {
			k.on.add(begin(k))
		}
	}
}

// Output is called right after every step of a replica.
func (k *Checks) Output(step view.Step) {
	if step.Server.Out.Fatal == "" {
		k.statusAgrees(step)
	}
	for _, look := range k.on.output {
		look(step)
	}
}

// Stepped is called next, unless the replica repairs its log or stops.
func (k *Checks) Stepped(step view.Step) {
	s := step.Server
	k.Looked(ofInvariant)
	if err := s.Machine.Raft().Check(); err != nil {
		k.fail(ofOrder, "n%d: %v", s.ID, err)
		return
	}
	for _, look := range k.on.stepped {
		look(step)
	}
	if save := s.Out.Save; save != nil {
		k.writing(s, save.Effects)
	}
	for i := range s.Out.Notes {
		if n := &s.Out.Notes[i]; n.Kind == replica.LeaseEnded {
			k.leaseEnded(n)
		}
	}
	k.order.seen[s.ID-1].look(s)
}

func (k *Checks) writing(s *view.Server, effects []row.Effect) {
	for i := range effects {
		if e := &effects[i]; e.Op != row.Delete {
			for _, look := range k.on.writing {
				look(s, e.Row)
			}
		}
	}
}

// Replying is called last, before the output of the step is carried out.
func (k *Checks) Replying(step view.Step) {
	for _, look := range k.on.replying {
		look(step)
	}
	k.lookedOver(step.Server)
}

// Saved is called when a disk has finished a save.
func (k *Checks) Saved(s *view.Server, saved replica.Saved) {
	for _, look := range k.on.saved {
		look(s, saved)
	}
}

// Crashed is called when a life of a server has ended. Its calls get no answer any more.
func (k *Checks) Crashed(s *view.Server) {
	k.durable(s)
	k.Calls[s.ID] = nil
}

// Panicked is called when a replica has broken an invariant of its own in the middle of a step.
func (k *Checks) Panicked(s *view.Server) { k.ordered(s, &s.Status.Raft) }

// Pushed is called when a device is shown an event, on any subscription.
func (k *Checks) Pushed(dev session.DeviceID, p *replica.Push) {
	for _, look := range k.on.pushed {
		look(dev, p)
	}
}

// Settled is called when all has healed and all replicas have applied the whole log.
func (k *Checks) Settled() {
	if k.w.Excused() {
		return
	}
	for _, look := range k.on.settled {
		look()
	}
}

// commit takes an entry that was just committed.
func (k *Checks) commit(e *raft.Entry) {
	for _, look := range k.on.committed {
		look(e)
	}
	k.decide(e)
}

func (k *Checks) applied(a Applied) {
	for _, look := range k.on.applied {
		look(a)
	}
}

// Looked counts that a checker has evaluated a rule.
func (k *Checks) Looked(checker string) {
	i := slices.Index(k.names, checker)
	if i < 0 {
		panic(fmt.Errorf("sim: checker %q is not in check/list.go", checker))
	}
	k.Counts.Looks[i]++
}

func (k *Checks) fail(checker, format string, args ...any) {
	if !k.found.Failed() {
		k.found.Fail(checker, fmt.Sprintf(format, args...))
	}
}

// mark makes a mark about the cluster as a whole. A fault that waits for it strikes the first server.
func (k *Checks) mark(m plan.Mark) { k.found.Mark(m, "n1") }

func (k *Checks) markIf(so bool, m plan.Mark) { k.markOn(so, m, "n1") }

// markOn makes a mark about somebody, if something is so.
func (k *Checks) markOn(so bool, m plan.Mark, on plan.Target) {
	if so {
		k.found.Mark(m, on)
	}
}

func (k *Checks) server(id raft.ID) *view.Server { return k.w.Servers()[id-1] }

// standing are the members that have not halted for good.
func (k *Checks) standing() []*view.Server {
	return slices.DeleteFunc(k.w.Members(), func(s *view.Server) bool { return s.Halted != "" })
}

// those are the servers of which something holds.
func (k *Checks) those(holds func(*view.Server) bool) (g Group) {
	for _, s := range k.w.Servers() {
		if holds(s) {
			g |= 1 << s.ID
		}
	}
	return g
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
