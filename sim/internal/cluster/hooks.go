package cluster

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Hooks connect the cluster to the packages above it. Each package sets its own hooks before the first event. A server
// calls an output hook only if its step produced that kind of output.
type Hooks struct {
	// Package service performs the I/O that leaves the cluster.
	ScanFiles         func(*Server) // a replica has started
	StartFileJobs     func(*Server, *replica.Output)
	CheckProofs       func(*Server, *replica.Output) // verifies sign-in credentials and refreshes SSO tokens
	SendNotifications func(*Server, *replica.Output)
	SendMails         func(*Server, *replica.Output)

	// Package client owns the connections between clients and servers.
	SendToClients     func(*Server, *replica.Output)
	BreakConnections  func(*Server) // the server has crashed
	LeaveSilentServer func(*Server) // clients must leave a server that stays paused for the rest of the phase
	ClientOf          func(*Server, replica.Conn) tape.Who

	// Package world injects faults and describes failures.
	Inject            func(plan.Fault)                  // the fault's time or trigger has come
	ExplainFailure    func(checker, text string) string // returns lines to append to the failure's text
	AddFailureContext func(*result.Failure)
	DescribeState     func() string
}

// Overrides are temporary changes to how servers behave. The zero value changes nothing. Whoever sets a field also
// resets it.
type Overrides struct {
	ProductionLimits bool                  // servers that start from now on accept as many concurrent calls as in production
	SlowReads        bool                  // reads take ten times as long, so that commands overtake them
	FileWait         time.Duration         // if it is not 0, replica.Config.FileWait for servers that start from now on
	AbsentAfter      time.Duration         // replica.Config.AbsentAfter for servers that start from now on
	KeepsOldVersions bool                  // no operator upgrades servers, although the fault phase is over
	Even             bool                  // every packet takes the same time; see plan.Liveness.Even
	Conditions       *DegradedConditions   // slow disks and links; may be nil
	Interceptor      Interceptor           // may be nil
	Monitor          *LivenessMonitor      // non-nil during a liveness phase
	OnReplies        func([]replica.Reply) // called with each step's replies; may be nil
}

// Interceptor can delay a server's inputs and the start of its I/O.
type Interceptor interface {
	Deliver(s *Server, in replica.Input) // calls s.Step now or later
	BeginRead(s *Server, read func())
	BeginExport(s *Server, export func())
}

// LivenessMonitor observes the servers while their progress is being timed.
type LivenessMonitor struct {
	Since   time.Duration // when the phase began
	Stepped func(*Server, replica.Input)
	// Arriving and Arrived are called before and after a server handles a packet. m is nil unless it is a Raft message.
	Arriving func(m *raft.Message, sent time.Duration)
	Arrived  func(s *Server, m *raft.Message, which tape.Copy)
}
