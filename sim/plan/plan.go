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
	"parley/core/replica"
)

// Plan is the complete input of a simulation run: its participants, conditions, faults and operations. A plan can be
// generated from a seed or written by hand. Removing some of its parts doesn't change the meaning of the rest.
type Plan struct {
	Format   int     `json:"format"` // must equal planFormat
	Seed     uint64  `json:"seed"`   // seeds the run's random values
	Profile  Profile `json:"profile"`
	Note     string  `json:"note,omitempty"` // a free-form description
	Voters   int     `json:"voters"`
	Clients  int     `json:"clients"`
	Multi    bool    `json:"multi,omitempty"`    // an account can be signed in on several devices
	Password bool    `json:"password,omitempty"` // accounts have passwords
	Search   bool    `json:"search,omitempty"`   // has no effect; plans that 0.9 and earlier saved contain it
	// Replicas that start on the previous release, for a rolling upgrade.
	Older []int `json:"older,omitempty"`
	// Corruption may exceed what the cluster tolerates, so halting is also correct.
	Beyond   bool       `json:"beyond,omitempty"`
	Chaos    Span       `json:"chaos"` // duration of the fault phase, after which all faults heal
	Knobs    Knobs      `json:"knobs"`
	Network  Network    `json:"network"`
	Liveness Liveness   `json:"liveness,omitzero"` // the first liveness phase
	Again    []Liveness `json:"again,omitempty"`   // further liveness phases, in order
	Faults   []Fault    `json:"faults"`
	Ops      []Op       `json:"ops"` // each client performs its operations in this order

	// Still disables random link and disk behaviour. Packets and saves take the minimum time, and only the packets
	// listed in Deviations are lost, duplicated or delayed.
	Still      bool        `json:"still,omitempty"`
	Deviations []Deviation `json:"deviations,omitempty"`

	Moves []Move `json:"moves,omitempty"` // if not empty, the epilogue's simulated users make only these moves

	Failovers bool `json:"failovers,omitempty"` // the run ends by timing several failovers; see Stats.Failovers
	Restarts  bool `json:"restarts,omitempty"`  // the run ends with restarts while other servers are silent

	// FollowUps makes a restart or a sign-out follow each rare state that the swarm enters.
	FollowUps bool `json:"follow_ups,omitempty"`

	Degraded *Degraded `json:"degraded,omitempty"` // conditions for the degraded-cluster scenario; nil skips it

	Spares int `json:"spares,omitempty"` // machines that may join; their ids follow those of the voters
	// An election winner transfers leadership to a voter with a lower ID, as in production.
	Prefer bool `json:"prefer,omitempty"`
	Newest bool `json:"newest,omitempty"` // the cluster is founded with the newest feature level, as in production
	Team   bool `json:"team,omitempty"`   // the cluster is founded with a minimum password length and a backup schedule

	// The chat fuzzer tries all its stories, and the model compares the state after each of its rounds.
	AllRules bool `json:"all_rules,omitempty"`

	Load *Load `json:"load,omitempty"` // if nil, processing takes no time

	// Unstruck lists the fault kinds that a run planned but never injected. The run's pinned plan keeps them, because
	// merely planning some kinds changes the run by adding spare machines, operators or an epilogue scenario.
	Unstruck []FaultKind `json:"unstruck,omitempty"`

	// RandomSeed, if set, replaces Seed as the source of the run's random values. Shrinking sets it when other random
	// values allow a smaller plan, so that Seed still names the original run.
	RandomSeed *uint64 `json:"random_seed,omitempty"`
}

// planFormat is the version of the plan format. Increment it when the meaning of existing plans changes.
const planFormat = 1

// Profile selects the size of generated runs.
type Profile string

// The profiles.
const (
	Lite Profile = "lite" // about ten virtual seconds and two hundred operations
	Std  Profile = "std"  // about a minute and 1,500 operations
	Long Profile = "long" // ten minutes, to find problems that accumulate slowly

	UnderLoad Profile = "load" // thousands of browser tabs, and servers whose processing takes time
)

// Knobs are settings that make rare conditions common without test hooks in production code.
type Knobs struct {
	KeepEntries int  `json:"keep_entries"` // log entries kept behind the applied index
	MaxAppend   int  `json:"max_append"`   // bytes per append message
	MaxQueue    int  `json:"max_queue"`    // undelivered events per account
	Lease       Span `json:"lease"`        // session lease, in cluster time
	Effects     Span `json:"effects"`      // how long row changes wait to be batched
	Window      int  `json:"window"`       // commands a client may have in flight
	Page        int  `json:"page"`         // maximum messages per history request
	SaveMin     Span `json:"save_min"`     // minimum latency of a save
	SaveMax     Span `json:"save_max"`
	MaxInflight int  `json:"max_inflight,omitempty"` // maximum bytes of entries in flight to a peer
	// Bytes of uncommitted entries above which calls are rejected as busy.
	MaxUncommitted int `json:"max_uncommitted,omitempty"`
	SnapshotChunk  int `json:"snapshot_chunk,omitempty"` // bytes of a snapshot per message
	DigestEvery    int `json:"digest_every,omitempty"`   // entries between two comparisons of row digests
	DriftPpm       int `json:"drift_ppm"`                // maximum clock drift in either direction

	MaxDevices int  `json:"max_devices,omitempty"` // per account; 0 means the production limit
	Hashing    Span `json:"hashing,omitempty"`     // how long it takes to check or hash a password
	Outbox     Span `json:"outbox,omitempty"`      // maximum latency of a client's outbox save; 0 means 3 ms
	Scrub      Span `json:"scrub,omitempty"`       // the scrubber's pause between reads; 0 means two seconds

	KeepAway Span `json:"keep_away,omitempty"` // how long the log is kept for a silent peer
	// StaleFor is how long a server keeps serving stale reads after its last contact with a majority. 0 means no limit.
	StaleFor Span `json:"stale_for,omitempty"`

	// PurgeAfter is how long erased text stays in the log. 0 means the production delay, which the run doesn't wait
	// for.
	PurgeAfter Span `json:"purge_after,omitempty"`

	BusyDelay Span `json:"busy_delay,omitempty"` // extra batching delay after a batch with many hot rows
	SlowSave  Span `json:"slow_save,omitempty"`  // minimum save latency at which a leader transfers leadership

	// SurveyWait is as in replica.Config. Plans with an old-image fault use the production value.
	SurveyWait Span `json:"survey_wait,omitempty"`

	// BroadcastBytes is as in replica.Config, but low enough that a room of three counts as large.
	BroadcastBytes int `json:"broadcast_bytes,omitempty"`

	TakeBursts bool `json:"take_bursts,omitempty"` // as in replica.Config

	KeepLog int `json:"keep_log,omitempty"` // bytes of log entries kept behind the applied index
	Feeds   int `json:"feeds,omitempty"`    // feeds per account and server
	// BusyHashersPpm is how often a server's password workers are too busy for a request during the fault phase.
	BusyHashersPpm uint32 `json:"busy_hashers_ppm,omitempty"`

	Sizes  chat.Sizes     `json:"sizes,omitzero"`
	Limits replica.Limits `json:"limits,omitzero"`

	// These fields are as in replica.Config.
	ShortDelay Span `json:"short_delay,omitempty"`
	DrainEvery Span `json:"drain_every,omitempty"` // if 0, a graceful shutdown resigns immediately
	// StallAfter is the save latency at which a server stops serving. If it is 0, the server exits and restarts
	// instead.
	StallAfter Span `json:"stall_after,omitempty"`

	// These fields appear in saved plans and have no effect, because servers always behave as if they were set.
	CutWithRows bool `json:"cut_with_rows,omitempty"`
	Distant     bool `json:"distant,omitempty"`
	Adaptive    bool `json:"adaptive,omitempty"`
	TrackLost   bool `json:"track_lost,omitempty"`
	CountQueued bool `json:"count_queued,omitempty"`
}

// DiceOf returns the source of the random values with which a plan runs.
func DiceOf(p *Plan) Dice {
	if p.RandomSeed != nil {
		return Dice(*p.RandomSeed)
	}
	return Dice(p.Seed)
}

// Op is one operation in a client's script. It starts when the previous one has finished.
type Op struct {
	ID     uint64 `json:"id"` // seeds the operation's random values
	Client int    `json:"client"`
	Kind   OpKind `json:"op"`
	To     int    `json:"to,omitempty"`   // the index of the target account
	Rest   Span   `json:"rest,omitempty"` // the pause before the operation

	// A send with a Text is timed: the client sends that message at At, independently of its script. It is skipped if
	// the client isn't signed in or the fault phase is over. A history operation with an At is also timed, and reads
	// the client's conversation with To.
	At   Span   `json:"at,omitempty"`
	Text string `json:"text,omitempty"`
}

// IsTimed reports whether the operation runs at At instead of as part of its client's script.
func (o Op) IsTimed() bool { return o.Text != "" || o.At != 0 }

// Fault is an injected fault, with its start time and duration.
type Fault struct {
	ID   uint64    `json:"id"` // seeds the fault's random values
	At   Span      `json:"at"`
	For  Span      `json:"for,omitempty"`
	Kind FaultKind `json:"kind"`
	On   Target    `json:"on,omitempty"`
	Arg  uint64    `json:"arg,omitempty"` // its meaning depends on Kind

	// If When is set, the fault is triggered the Nth time that this coverage point is reached, counting from At. It
	// is injected After later, unless the fault phase has ended by then.
	When  Mark `json:"when,omitempty"`
	Nth   int  `json:"nth,omitempty"`
	After Span `json:"after,omitempty"`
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

// OpKind names a kind of client operation.
type OpKind string

// Mark is a coverage point: a condition that a large batch of runs must reach at least once. A mark can also trigger a
// fault.
type Mark string

// Size limits for plans.
const (
	MaxVoters   = 7
	MaxMachines = 12 // voters and spares
	maxClients  = 64
	maxText     = 1000 // bytes of text in a timed send
	MaxChaos    = Span(10_000 * time.Hour)
	maxLiveness = Span(10 * time.Minute) // a probe client is active throughout the phase
)

// VoterIDs returns the IDs of the founding members.
func (p *Plan) VoterIDs() []raft.ID {
	var ids []raft.ID
	for i := range p.Voters {
		ids = append(ids, raft.ID(i+1))
	}
	return ids
}

// Script returns a client's operations in order, excluding timed ones.
func (p *Plan) Script(client int) []Op {
	var ops []Op
	for _, o := range p.Ops {
		if o.Client == client && !o.IsTimed() {
			ops = append(ops, o)
		}
	}
	return ops
}

// Settings returns the chat settings with which the cluster is founded.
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

// Has reports whether the plan has a fault of this kind.
func (p *Plan) Has(kind FaultKind) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == kind })
}

// IsSetUpFor reports whether the run is set up for a fault of this kind: the plan has one, or lists the kind in Unstruck.
func (p *Plan) IsSetUpFor(kind FaultKind) bool {
	return p.Has(kind) || slices.Contains(p.Unstruck, kind)
}

// HasErasure reports whether log purges happen soon enough for the run to wait for them.
func (p *Plan) HasErasure() bool { return p.Knobs.PurgeAfter > 0 }

// Items returns the total number of faults, exiles, operations and deviations in the plan.
func (p *Plan) Items() int {
	n := len(p.Faults) + len(p.Ops) + len(p.Deviations)
	for _, l := range p.Phases() {
		n += len(l.Exiles)
	}
	return n
}

// DefaultKnobs returns default knobs, which don't provoke any rare conditions.
func DefaultKnobs() Knobs {
	ms := Span(time.Millisecond)
	return Knobs{KeepEntries: 1 << 20, MaxAppend: 1 << 20, MaxQueue: 10_000, Lease: 30_000 * ms, Effects: 20 * ms,
		Window: 1, Page: 50, SaveMin: ms / 10, SaveMax: ms}
}

// ReliableNetwork returns a fast network with no packet loss.
func ReliableNetwork() Network {
	return Network{DelayMin: Span(100 * time.Microsecond), DelayMax: Span(time.Millisecond)}
}
