// Package plan describes a simulation run as data: the participants, the faults and the clients' operations. It
// generates a plan from a seed, reads and writes plans as JSON, and provides a run's random values.
//
// A [Catalog] defines the available faults and operations. Package sim provides the simulator's catalog and executes
// plans.
package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// Plan is all that goes into a run: who takes part, under which conditions, what happens to them
// and what they do. Generate makes one from a seed; it can be written by hand as well, and parts can
// be cut out of it: what is left means the same as before.
type Plan struct {
	Format   int        `json:"format"` // planFormat
	Seed     uint64     `json:"seed"`   // of the dice
	Profile  Profile    `json:"profile"`
	Note     string     `json:"note,omitempty"` // for people
	Voters   int        `json:"voters"`
	Clients  int        `json:"clients"`
	Multi    bool       `json:"multi,omitempty"`    // login policy multi
	Password bool       `json:"password,omitempty"` // accounts have passwords
	Search   bool       `json:"search,omitempty"`   // the history is judged without its positions, too
	Older    []int      `json:"older,omitempty"`    // replicas that begin as the version before: a rolling upgrade
	Beyond   bool       `json:"beyond,omitempty"`   // damage may exceed what is survived; then who halts is right, too
	Chaos    Span       `json:"chaos"`              // how long faults happen; then all heals
	Knobs    Knobs      `json:"knobs"`
	Network  Network    `json:"network"`
	Liveness Liveness   `json:"liveness,omitzero"` // the second phase …
	Again    []Liveness `json:"again,omitempty"`   // … and more of them, one after the other
	Faults   []Fault    `json:"faults"`
	Ops      []Op       `json:"ops"` // of each client in this order

	// Still turns the dice of links and disks off: packets and saves take the least time they may, and
	// nothing is lost, doubled or late but what Deviations lists.
	Still      bool        `json:"still,omitempty"`
	Deviations []Deviation `json:"deviations,omitempty"`

	Moves []Move `json:"moves,omitempty"` // if there are any, crowds make only these

	Failovers bool `json:"failovers,omitempty"` // at its end the world times some failovers: Stats.Failovers
	Restarts  bool `json:"restarts,omitempty"`  // the run ends with restarts while other servers are silent

	Degraded *Degraded `json:"degraded,omitempty"` // nil: the run ends without that scenario

	Spares int  `json:"spares,omitempty"` // machines that may join; their ids follow those of the voters
	Prefer bool `json:"prefer,omitempty"` // the winner of an election hands over to a lower voter, as in production
	Newest bool `json:"newest,omitempty"` // the cluster is founded with the newest feature level, as in production
	Team   bool `json:"team,omitempty"`   // it is founded with a minimum for passwords and a schedule of backups

	AllRules bool `json:"all_rules,omitempty"` // a crowd also gives the commands that it otherwise leaves to clients

	Load *Load `json:"load,omitempty"` // nil: work takes no time

	// Unstruck are the kinds of faults that a run had planned, and of which none struck. Its pinned plan names them,
	// because some kinds change a world by being planned: they bring spare machines, operators or a drill.
	Unstruck []FaultKind `json:"unstruck,omitempty"`
}

// planFormat is raised when an older plan would mean something else.
const planFormat = 1

// Profile says how large the worlds of a sweep are.
type Profile string

// The profiles.
const (
	Lite Profile = "lite" // some ten virtual seconds, some two hundred operations
	Std  Profile = "std"  // a minute, some fifteen hundred operations
	Long Profile = "long" // ten minutes, with what only builds up in them

	UnderLoad Profile = "load" // thousands of pages, and servers whose work takes time
)

// Knobs make rare things common, without a hook in production code.
type Knobs struct {
	KeepEntries    int  `json:"keep_entries"` // log entries kept behind the applied index
	MaxAppend      int  `json:"max_append"`   // bytes per append message
	MaxQueue       int  `json:"max_queue"`    // undelivered events per account
	Lease          Span `json:"lease"`        // cluster time
	Effects        Span `json:"effects"`      // how long row changes wait for company
	Window         int  `json:"window"`       // commands a client may have in flight
	Page           int  `json:"page"`         // messages a client asks for at once, at most
	SaveMin        Span `json:"save_min"`     // a save takes between these
	SaveMax        Span `json:"save_max"`
	MaxInflight    int  `json:"max_inflight,omitempty"`    // bytes of entries on their way to a peer
	MaxUncommitted int  `json:"max_uncommitted,omitempty"` // bytes of entries not committed, then calls are busy
	SnapshotChunk  int  `json:"snapshot_chunk,omitempty"`  // bytes of a snapshot per message
	DigestEvery    int  `json:"digest_every,omitempty"`    // entries between two comparisons of rows
	DriftPpm       int  `json:"drift_ppm"`                 // clocks run up to so much too fast or too slow

	MaxDevices int  `json:"max_devices,omitempty"` // of one account; 0: as in production
	Hashing    Span `json:"hashing,omitempty"`     // how long it takes to check or hash a password
	Outbox     Span `json:"outbox,omitempty"`      // a client's save takes up to so long; 0: 3 ms
	Scrub      Span `json:"scrub,omitempty"`       // the pause of the scrubber; 0: two seconds

	CutWithRows bool `json:"cut_with_rows,omitempty"` // as in production; without, the log is cut at more moments
	KeepAway    Span `json:"keep_away,omitempty"`     // how long the log is kept for a silent peer
	// stale reads end so long after the last contact with a majority; 0: never
	StaleFor Span `json:"stale_for,omitempty"`

	// how long the log keeps an erased text; 0: as in production, and nobody waits for that
	PurgeAfter Span `json:"purge_after,omitempty"`

	BusyDelay Span `json:"busy_delay,omitempty"` // row changes wait so much longer after a batch with many hot rows
	SlowSave  Span `json:"slow_save,omitempty"`  // a leader hands over for its disk after so long at the earliest

	Distant bool `json:"distant,omitempty"` // servers have raft.Config.EagerReads and GiveWay, as in production

	Adaptive bool `json:"adaptive,omitempty"` // as in raft.Config, except on servers of an older release

	// as in replica.Config; plans with an old-image fault use production's
	SurveyWait Span `json:"survey_wait,omitempty"`

	// as in replica.Config. It is so low that a room of three counts as large
	BroadcastBytes int `json:"broadcast_bytes,omitempty"`

	TakeBursts bool `json:"take_bursts,omitempty"` // as in replica.Config

	Sizes chat.Sizes `json:"sizes,omitzero"`

	// As in replica.Config:
	TrackLost   bool `json:"track_lost,omitempty"`
	ShortDelay  Span `json:"short_delay,omitempty"`
	CountQueued bool `json:"count_queued,omitempty"`
	DrainEvery  Span `json:"drain_every,omitempty"` // 0: a planned stop resigns at once
	// a server whose save takes so long stops serving; 0: it ends, and starts again
	StallAfter Span `json:"stall_after,omitempty"`
}

// Op is one thing that a client does when it has done the one before.
type Op struct {
	ID     uint64 `json:"id"` // its own draws hang on it
	Client int    `json:"client"`
	Kind   OpKind `json:"op"`
	To     int    `json:"to,omitempty"`   // of an account
	Rest   Span   `json:"rest,omitempty"` // before it

	// A send with a Text is timed: the client gives that one message at At, whatever its script is doing. It is left
	// out if the client is not signed in then, or if the chaos is over. A history with an At is timed too: the client
	// reads its conversation with To.
	At   Span   `json:"at,omitempty"`
	Text string `json:"text,omitempty"`
}

// IsTimed says that the operation happens at At, and is no part of its client's script.
func (o Op) IsTimed() bool { return o.Text != "" || o.At != 0 }

// Fault is one thing that goes wrong, at a time, for a time.
type Fault struct {
	ID   uint64    `json:"id"` // its own draws hang on it
	At   Span      `json:"at"`
	For  Span      `json:"for,omitempty"`
	Kind FaultKind `json:"kind"`
	On   Target    `json:"on,omitempty"`
	Arg  uint64    `json:"arg,omitempty"` // what the kind makes of it

	// A fault with When looks before it strikes: it waits, from At on, for the Nth time that the mark is
	// made.
	When Mark `json:"when,omitempty"`
	Nth  int  `json:"nth,omitempty"`
}

func (f Fault) String() string {
	on := ""
	if f.On != "" {
		on = " on " + string(f.On)
	}
	return fmt.Sprintf("fault %d: %s%s at %v for %v", f.ID, f.Kind, on, f.At, f.For)
}

// FaultKind names a kind of fault.
type FaultKind string

// OpKind names what a client does next.
type OpKind string

// Mark names something that should happen sometimes: a sweep in which it never does has a hole. A mark
// is also a moment at which a fault may strike.
type Mark string

// The largest worlds that make sense.
const (
	MaxVoters   = 7
	MaxMachines = 12 // voters and spares
	maxClients  = 64
	maxText     = 1000 // bytes of a timed send
	MaxChaos    = Span(10_000 * time.Hour)
	maxLiveness = Span(10 * time.Minute) // somebody is busy all that time
)

// VoterIDs returns the ids of the founders.
func (p *Plan) VoterIDs() []raft.ID {
	var ids []raft.ID
	for i := range p.Voters {
		ids = append(ids, raft.ID(i+1))
	}
	return ids
}

// Script is what one client does, without its timed operations.
func (p *Plan) Script(client int) []Op {
	var ops []Op
	for _, o := range p.Ops {
		if o.Client == client && !o.IsTimed() {
			ops = append(ops, o)
		}
	}
	return ops
}

// Settings are those of the cluster's birth.
func (p *Plan) Settings() chat.Settings {
	set := chat.DefaultSettings()
	set.OpenAuth = !p.Password
	set.MultiLogin = p.Multi
	set.SendPerSec = 0
	set.MaxQueue = p.Knobs.MaxQueue
	set.LeaseNs = int64(p.Knobs.Lease)
	set.MaxDevices = cmp.Or(p.Knobs.MaxDevices, set.MaxDevices)
	if p.Team {
		set.MinPassword = 10
		set.BackupEverySec = 24 * 3600
	}
	return set
}

// Has says that the plan has a fault of this kind.
func (p *Plan) Has(kind FaultKind) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == kind })
}

// Expects says that the world is made ready for a fault of this kind: the plan has one, or names the kind in Unstruck.
func (p *Plan) Expects(kind FaultKind) bool { return p.Has(kind) || slices.Contains(p.Unstruck, kind) }

// HasErasure says that purges come soon, so that a world can wait for them.
func (p *Plan) HasErasure() bool { return p.Knobs.PurgeAfter > 0 }

// Items counts what a plan is made of: faults, exiles, operations, deviations.
func (p *Plan) Items() int {
	n := len(p.Faults) + len(p.Ops) + len(p.Deviations)
	for _, l := range p.Phases() {
		n += len(l.Exiles)
	}
	return n
}

// PlainKnobs are those that make nothing rare happen.
func PlainKnobs() Knobs {
	ms := Span(time.Millisecond)
	return Knobs{KeepEntries: 1 << 20, MaxAppend: 1 << 20, MaxQueue: 10_000, Lease: 30_000 * ms, Effects: 20 * ms,
		Window: 1, Page: 50, SaveMin: ms / 10, SaveMax: ms}
}

// PlainNetwork loses nothing.
func PlainNetwork() Network {
	return Network{DelayMin: Span(100 * time.Microsecond), DelayMax: Span(time.Millisecond)}
}
