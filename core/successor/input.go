package successor

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// Input is an event that the shell passes to Machine.Step.
type Input interface{ isInput() }

// Proof is a successor's claim to replace a cluster, together with this server's knowledge of the signer. The shell has
// already verified the signatures.
type Proof struct {
	// Of is the ID of the cluster that the successor claims to replace, and By is the successor's own cluster ID.
	Of, By string
	Signer raft.ID // the old member from whose data the successor was created

	// InPlace is the progress of the signer's store at the time when its own data directory was recovered. It is nil if
	// the successor was created from a backup or a copy.
	InPlace *replica.Kept

	Member   bool         // the signer is a member, and has signed with its own key
	Seen     replica.Seen // the progress of the signer's store that this server has seen
	AtMember bool         // the successor responds at a member's address
}

// Status is a server's response to a member that probes its address.
type Status struct {
	Running bool // the server knows a leader
	Checked bool // the server has finished its startup check
}

// Answer is a member's response to a poll. A member whose version doesn't support polls does not object.
type Answer struct {
	Member  raft.ID
	Objects bool
}

// The types that implement Input.
type (
	// Tick reports that time has passed. The first Tick starts the startup check.
	Tick struct {
		Peers int  // number of other members
		Known bool // this server has been connected to one of the peers at some time
	}

	// Leader reports whether the replica knows a leader.
	Leader struct{ Known bool }

	// Dialed reports how long a member's address took to accept or refuse a connection.
	Dialed struct{ RoundTrip time.Duration }

	// Met is the result of probing a member's address. If a successor responded there, the shell must deliver Shown and
	// the result of its poll first.
	Met struct {
		Member  raft.ID
		Present bool // the member itself responded
		Status  Status
	}

	// Shown delivers a proof, either from the successor or from a member that has stopped because of the proof.
	Shown Proof

	// Asked delivers the poll of a member that is about to stop because of a proof.
	Asked Proof

	// Polled ends a poll, and contains the responses that arrived in time.
	Polled struct {
		Poll    uint64
		Answers []Answer
	}
)

func (Tick) isInput()   {}
func (Leader) isInput() {}
func (Dialed) isInput() {}
func (Met) isInput()    {}
func (Shown) isInput()  {}
func (Asked) isInput()  {}
func (Polled) isInput() {}

// Output lists the actions that the shell must perform after a step. Step overwrites it.
type Output struct {
	// Look is set after Tick. It asks the shell to probe each unconnected member and to deliver a Met for it. Once the
	// server has started, the shell also delivers a Leader.
	Look bool
	// Begin means that the startup check has found no successor, so the server may connect to its peers.
	Begin bool

	// Dismiss asks the shell to add the proof's By to Config.Dismissed, and to persist that before it responds.
	Dismiss bool
	// Objects is the response to Asked. It is true if this server objects to the shutdown.
	Objects bool
	// Poll may be set after Shown. If it is not 0, the shell must ask all other members about the proof, and then
	// deliver a Polled with this ID.
	Poll uint64
	// Stop may be set after Polled. The shell must store the proof, shut the server down permanently, and pass the
	// proof on to the other members.
	Stop bool
}
