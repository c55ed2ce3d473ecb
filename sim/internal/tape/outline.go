package tape

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// Outline is the part of a tape that spans steps: what state servers and links were in, and what became of each call.
// The picture of a run is drawn from it. All lists are in the order of time.
type Outline struct {
	Phases   []Phase
	States   []StateChange
	Links    []LinkChange
	Calls    []*Call
	Refusals []RefusedVote
	Spared   []int // the steps in which damage was left out, because the cluster could not have survived it
	Skipped  []SkippedSend
	Logs     Logs
	Versions []Version

	// Of a run that has failed. The most telling entries come first.
	Related  []RelatedEntry // they share a value with the failure
	Upgrades []RelatedEntry
}

// Version says that a server has started with a program that knows the feature levels up to Level.
type Version struct {
	Step  int
	On    Who
	Level int
}

// RelatedEntry is a committed entry that may bear on a failure.
type RelatedEntry struct {
	At        time.Duration
	Index     uint64
	Text, Why string
}

// OutlineOf returns the outline of a tape. It is no field, because package sim exports the fields of Tape.
func OutlineOf(t *Tape) *Outline { return &t.outline }

// Phase is the beginning of a phase of a run.
type Phase struct {
	At   time.Duration
	Name string
}

// State is what a server does, as the picture names it.
type State string

// The states of a server.
const (
	Down      State = "down"
	Stopped   State = "stopped" // for good: it was removed, or its disk is beyond repair
	Paused    State = "paused"
	Repairing State = "repairing"
	Follower  State = "follower"
	PreVote   State = "pre-vote" // it asks who would vote for it, and has not raised its term
	Candidate State = "candidate"
	Leader    State = "leader"
)

// StateChange says that a server is in another state or term after a step.
type StateChange struct {
	Step    int
	On      Who
	State   State
	Term    uint64
	LogTerm uint64 // of its last entry
}

// Position names an entry of a log.
type Position struct {
	Index raft.Index
	Term  raft.Term
}

func (p Position) String() string { return fmt.Sprintf("entry %d of term %d", p.Index, p.Term) }

// RefusedVote says that a server has refused a candidate whose log is behind its own.
type RefusedVote struct {
	Step, Sent             int // as in Hop
	Voter, Candidate       Who
	VoterLog, CandidateLog Position // where they end
	PreVote                bool
}

// LinkChange says that a step has cut or restored one direction of a link.
type LinkChange struct {
	Step     int
	From, To Who
	Cut      bool
}

// Call is one command or read of a client, with all its attempts.
type Call struct {
	By      Who
	Text    string
	Body    string // of a message
	Outcome Outcome
	Began   int // a step
	Ended   int // the step of its outcome, or else of its last attempt
	Hops    []Hop

	Read []string // the texts that the answer shows; nil: it is no answered read of a conversation
}

// Has says that the call has a hop of this kind.
func (c *Call) Has(kind HopKind) bool {
	return slices.ContainsFunc(c.Hops, func(h Hop) bool { return h.Kind == kind })
}

// Outcome is what a client has learned about its call.
type Outcome string

// The outcomes of a call.
const (
	Unanswered   Outcome = "unanswered"
	Acknowledged Outcome = "acknowledged"
	Refused      Outcome = "refused"
)

// Hop is one thing that happened to a call.
type Hop struct {
	Kind    HopKind
	Step    int
	On      Who
	Peer    Who    // the other end of an attempt, an answer or a delivery
	Sent    int    // the step in which Peer sent what has arrived; 0: nothing has arrived
	Attempt int    // the step of the attempt that has arrived or is answered
	Number  uint64 // under which an attempt sends its command; 0: it is a read
	Entry   Position
	Disks   []Who  // that have the entry when it is committed
	Leader  Who    // whom an answer names
	Code    string // of an answer
	Replay  bool   // the answer came from the table of sessions

	// Own is the entry of its own term with which a new leader begins, or by which it commits an Entry of an earlier
	// term. Disks are then those that have Own. LeaderTerm is set for each such commit, also for one without an Own,
	// which is a bug.
	Own        Position
	LeaderTerm raft.Term
}

// HopKind says what a Hop tells.
type HopKind string

// What happens to a call, in the usual order.
const (
	HopAttempt  HopKind = "attempt"
	HopArrival  HopKind = "arrival"
	HopSave     HopKind = "save" // has begun
	HopCommit   HopKind = "commit"
	HopAnswer   HopKind = "answer"
	HopDelivery HopKind = "delivery"

	HopLoss      HopKind = "loss"       // a crash has come before the save was durable
	HopKept      HopKind = "kept"       // … but the disk has it all the same
	HopDrop      HopKind = "drop"       // the entry is cut from a log
	HopNewLeader HopKind = "new leader" // Entry is zero if its log lacks the call
)

// SkippedSend is a timed send or read that its client could not give.
type SkippedSend struct {
	Step int
	ID   uint64
	By   Who
	Why  string

	IsRead bool
}
