package successor

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// Input is one thing that a server finds out.
type Input interface{ isInput() }

// Proof is what a successor has shown, with what this server knows of it. The shell has checked its signatures.
type Proof struct {
	Of, By string  // the ids of the cluster that it says to replace, and of its own
	Signer raft.ID // the server of whose data it was made

	// InPlace is how far the signer's store had come when its own directory was recovered. Nil: it was
	// made of a backup or a copy.
	InPlace *replica.Kept

	Member   bool         // the signer is one, with the key that has signed
	Seen     replica.Seen // of the signer's store
	AtMember bool         // the successor answers at the address of a member
}

// Status is what a server tells a member that asks who is at its address.
type Status struct {
	Running bool // it knows a leader
	Checked bool // its check at the start is over
}

// Answer is that of a member to a poll. A member whose version does not know the question has no objection.
type Answer struct {
	Member  raft.ID
	Objects bool
}

// The inputs.
type (
	// Tick says that time has passed. The first one begins the check at the start.
	Tick struct {
		Peers int  // the other members
		Known bool // this server has ever had a link with one of them
	}

	// Leader says whether the replica knows a leader.
	Leader struct{ Known bool }

	// Dialed reports how long a member's address took to accept or refuse a connection.
	Dialed struct{ RoundTrip time.Duration }

	// Met says who is at a member's address. If that is a successor, Shown and its poll come first.
	Met struct {
		Member  raft.ID
		Present bool // the member itself has answered
		Status  Status
	}

	// Shown is a proof from a successor, or from a member that it has stopped.
	Shown Proof

	// Asked is the poll of a member that is about to stop for a proof.
	Asked Proof

	// Polled ends a poll, with the answers that have come in time.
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

// Output is what a step asks of the shell. Step overwrites it.
type Output struct {
	Look  bool // after Tick: give a Met for each member without a link, and a Leader once the server has begun
	Begin bool // the check at the start has found no successor, so the server may make links

	Dismiss bool   // add the proof's By to Config.Dismissed, durably and before any answer
	Objects bool   // the answer to Asked
	Poll    uint64 // after Shown, unless 0: ask all other members about the proof, and give a Polled with this number
	// after Polled: store the proof, end the server, never start it again, and show the proof to the other members
	Stop bool
}
