package succession

import (
	"parley/core/raft"
	"parley/core/replica"
)

// Verdict is what an old server does about a proof.
type Verdict uint8

// The verdicts.
const (
	Ignore  Verdict = iota // go on, and judge it again when it comes again
	Dismiss                // it is a trial beside this cluster: go on, and never stop for it
	Stop                   // for good, unless another member objects
)

// Majority says when a server last knew a leader.
type Majority uint8

// A server that knew a leader lately may be in an ordinary election.
const (
	NoMajority Majority = iota // not since its start, or not for a long time
	Lately
	Running
)

// View is what an old server knows when it judges a proof.
type View struct {
	Cluster   string
	Self      raft.ID
	Member    bool         // the signer is one, with the key that has signed
	Seen      replica.Seen // of the signer's store
	Dismissed bool         // the successor's cluster, earlier
	AtMember  bool         // the successor answers at the address of a member
	Majority  Majority
}

// Judge decides on a proof.
//
// A member that was recovered in its own directory has left the cluster, so its word counts from anywhere. Anybody can try out a
// backup or a copy. That counts only if it has taken a member's address, and the old cluster does not run.
func Judge(p *Proof, v View) Verdict {
	g := &p.Grant
	switch {
	case g.Cluster != v.Cluster || !v.Member || v.Dismissed:
		return Ignore
	case g.InPlace != nil && g.Signer == v.Self: // of a clone of this server's disk
		return Dismiss
	case g.InPlace != nil && g.InPlace.covers(v.Self, &v.Seen): // else the signer has lived on, and it was a clone
		return Stop
	case !v.AtMember || v.Majority == Lately:
		return Ignore
	case v.Majority == Running:
		return Dismiss
	}
	return Stop
}
