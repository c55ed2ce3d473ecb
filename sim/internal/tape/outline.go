package tape

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// Outline is the part of a recording that spans steps: the states of servers and links, and the outcome of each call.
// The HTML report is drawn from it. All lists are in chronological order.
type Outline struct {
	Phases       []Phase
	States       []StateChange
	Links        []LinkChange
	Calls        []*Call
	RefusedVotes []RefusedVote
	// SkippedCorruptions lists the steps in which disk corruption was skipped, because the cluster could not have
	// survived it.
	SkippedCorruptions []int
	Skipped            []SkippedSend
	Logs               Logs
	Versions           []Version

	// These fields are set only for a failed run, with the most relevant entries first.
	Related  []RelatedEntry // entries that share a value with the failure
	Upgrades []RelatedEntry
}

// Version records that a server has started with a binary that supports the feature levels up to Level.
type Version struct {
	Step  int
	On    Who
	Level int
}

// RelatedEntry is a committed entry that may be relevant to a failure.
type RelatedEntry struct {
	At        time.Duration
	Index     uint64
	Text, Why string
}

// OutlineOf returns the outline of a recording. It is not an exported field, because package sim exports the fields of
// Tape.
func OutlineOf(t *Tape) *Outline { return &t.outline }

// Phase marks the start of a phase of a run.
type Phase struct {
	At   time.Duration
	Name string
}

// State is a server's role or running state, as the HTML report names it.
type State string

// The states of a server.
const (
	Down      State = "down"
	Stopped   State = "stopped" // permanently, because it was removed or its disk is beyond repair
	Paused    State = "paused"
	Repairing State = "repairing"
	Follower  State = "follower"
	PreVote   State = "pre-vote" // it is requesting pre-votes, and has not raised its term
	Candidate State = "candidate"
	Leader    State = "leader"
)

// StateChange records that a step has changed a server's state or term.
type StateChange struct {
	Step    int
	On      Who
	State   State
	Term    uint64
	LogTerm uint64 // the term of its last entry
}

// Position identifies a log entry.
type Position struct {
	Index raft.Index
	Term  raft.Term
}

func (p Position) String() string { return fmt.Sprintf("entry %d of term %d", p.Index, p.Term) }

// RefusedVote records that a server has denied its vote to a candidate whose log is behind its own.
type RefusedVote struct {
	Step, Sent             int // the steps in which the request arrived and was sent
	Voter, Candidate       Who
	VoterLog, CandidateLog Position // the last entry of each log
	PreVote                bool
}

// LinkChange records that a step has cut or restored one direction of a link.
type LinkChange struct {
	Step     int
	From, To Who
	Cut      bool
}

// Call is one command or read of a client, with all of its attempts.
type Call struct {
	By      Who
	Text    string
	Body    string // the text, if the call sends a message
	Outcome Outcome
	Began   int // the step in which the call began
	Ended   int // the step of its outcome, or otherwise of its last attempt
	Hops    []Hop

	Read []string // the texts in the response; nil unless it is a completed read of a conversation
}

// Has reports whether the call has a hop of the given kind.
func (c *Call) Has(kind HopKind) bool {
	return slices.ContainsFunc(c.Hops, func(h Hop) bool { return h.Kind == kind })
}

// Outcome is the result of a call, as its client sees it.
type Outcome string

// The outcomes of a call.
const (
	Unanswered   Outcome = "unanswered"
	Acknowledged Outcome = "acknowledged"
	Refused      Outcome = "refused"
)

// Hop is one event in the progress of a call.
type Hop struct {
	Kind       HopKind
	Step       int
	On         Who
	Peer       Who    // the other end of an attempt, a response or a delivery
	Sent       int    // for an arriving packet, the step in which Peer sent it; otherwise 0
	Attempt    int    // for an arrival or a response, the step of the attempt
	Number     uint64 // an attempt's command number; 0 for a read
	Entry      Position
	Disks      []Who  // the servers that have the entry on disk when it is committed
	Leader     Who    // the leader that a response names
	Code       string // a response's error code
	IsReplayed bool   // the response was replayed from the session table

	// LeaderEntry is an entry of the leader's own term. It is either a new leader's first entry, or the entry through
	// which the leader commits an Entry of an earlier term, in which case Disks lists the servers that have
	// LeaderEntry. LeaderTerm is set for every commit of an earlier term's entry, even one without LeaderEntry, which
	// is a bug.
	LeaderEntry Position
	LeaderTerm  raft.Term
}

// HopKind is the type of a Hop.
type HopKind string

// The kinds of hops, in their usual order.
const (
	HopAttempt  HopKind = "attempt"
	HopArrival  HopKind = "arrival"
	HopSave     HopKind = "save" // a server has started to save the entry
	HopCommit   HopKind = "commit"
	HopAnswer   HopKind = "answer"
	HopDelivery HopKind = "delivery"

	HopLoss      HopKind = "loss"       // a crash has lost the entry before it was durable
	HopKept      HopKind = "kept"       // the entry has survived a crash although it was not synced
	HopDrop      HopKind = "drop"       // the entry is truncated from a log
	HopNewLeader HopKind = "new leader" // Entry is zero if the new leader's log lacks the call
)

// SkippedSend is a timed send or read that its client could not submit.
type SkippedSend struct {
	Step int
	ID   uint64
	By   Who
	Why  string

	IsRead bool
}
