package successor

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// Input is an event that the shell passes to Machine.Step.
type Input interface{ isInput() }

// Proof is a signed claim by a restored or recovered cluster (the successor) that it replaces an older cluster,
// together with this server's knowledge of the signer. The caller has already verified the signatures.
type Proof struct {
	// OldCluster is the ID of the cluster that the successor claims to replace, and NewCluster is the successor's own cluster ID.
	OldCluster, NewCluster string
	Signer                 raft.ID // the old member from whose data the successor was created

	// RecoveredProgress is the progress of the signer's store at the time when its own data directory was recovered. It
	// is nil if the successor was created from a backup or a copy.
	RecoveredProgress *replica.Kept

	IsSignedByMember bool         // the signer is a member, and has signed with its own key
	Seen             replica.Seen // the progress of the signer's store that this server has seen
	// IsAtMemberAddress is true if the replacement cluster responds at the address of one of this cluster's members.
	IsAtMemberAddress bool
}

// Status is a server's response to a member that probes its address.
type Status struct {
	HasLeader bool // the server knows a leader
	// StartupCheckDone is true if the server has finished checking, at startup, whether another cluster has replaced
	// its own.
	StartupCheckDone bool
}

// ObjectionResponse is a member's response when asked whether it objects to shutting down in favour of a replacement cluster. A
// member whose version doesn't support that question does not object.
type ObjectionResponse struct {
	Member  raft.ID
	Objects bool
}

// The types that implement Input.
type (
	// Tick reports that time has passed. The first Tick starts the startup check, which looks for a cluster that has
	// replaced this one.
	Tick struct {
		Peers        int  // number of other members
		WasConnected bool // this server has been connected to one of the peers at some time
	}

	// LeaderStatus reports whether the replica knows a leader.
	LeaderStatus struct{ Known bool }

	// DialResult reports how long a member's address took to accept or refuse a connection.
	DialResult struct{ RoundTrip time.Duration }

	// ProbeResult is the result of probing a member's address. If a replacement cluster responded there, the caller must first
	// deliver ProofReceived and the result of the poll that it triggers.
	ProbeResult struct {
		Member  raft.ID
		Present bool // the member itself responded
		Status  Status
	}

	// ProofReceived delivers a claim that another cluster has replaced this one. It comes either from that cluster or
	// from a member that has shut down because of the claim.
	ProofReceived Proof

	// ObjectionRequest delivers a member's question whether this server objects to its shutting down because another cluster
	// claims to replace this one.
	ObjectionRequest Proof

	// PollResult delivers the members' responses, as far as they arrived in time, to the question whether they object to
	// this server shutting down.
	PollResult struct {
		Poll      uint64
		Responses []ObjectionResponse
	}
)

func (Tick) isInput()             {}
func (LeaderStatus) isInput()     {}
func (DialResult) isInput()       {}
func (ProbeResult) isInput()      {}
func (ProofReceived) isInput()    {}
func (ObjectionRequest) isInput() {}
func (PollResult) isInput()       {}

// Output lists the actions that the shell must perform after a step. Step overwrites it.
type Output struct {
	// Probe is set after Tick. It asks the shell to probe each unconnected member and to deliver a ProbeResult for it. Once the
	// server has started, the shell also delivers a LeaderStatus.
	Probe bool
	// MayConnect means that the startup check has found no cluster that replaces this one, so the server may connect to
	// its peers.
	MayConnect bool

	// Dismiss means that the claiming cluster is only a test restore. The caller must add its ID (Proof.NewCluster) to
	// Config.Dismissed, and persist that before it responds.
	Dismiss bool
	// Objects is the response to ObjectionRequest. It is true if this server objects to the shutdown.
	Objects bool
	// Poll may be set after ProofReceived. If it is not 0, the caller must ask all other members whether they object to
	// shutting down, and then deliver their responses in a PollResult with this ID.
	Poll uint64
	// Stop means that another cluster has replaced this one, and may be set after PollResult. The caller must store the
	// proof, shut the server down permanently, and pass the proof on to the other members.
	Stop bool
}
