// Package view defines everything that checkers and coverage points can see of a simulation run: each step as plain
// data, and a read-only view of the remaining state.
package view

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// World is the checkers' read-only view of a simulation run.
type World interface {
	Now() time.Duration
	Plan() *plan.Plan
	Clients() int  // number of clients, including the probes of the liveness phases
	Healed() bool  // all planned faults have ended
	Epoch() uint64 // the cluster's epoch, which a restore raises
	Fork() uint64  // the last entry that came from a backup; 0 if the cluster was not restored

	Servers() []*Server // in ID order from 1, including unused spares and removed servers
	Members() []*Server // the servers in the committed configuration
	Leader() *Server    // the running leader of the newest term, or nil
	MembersMayChange() bool

	// LivenessPhase returns the number of the liveness phase. settled is true if that phase is active and all healthy
	// servers follow one leader.
	LivenessPhase() (nth int, settled bool)
	// The server is in the minority that stays faulty during this phase.
	StaysFaulty(raft.ID) bool
	LinkClear(from, to raft.ID, since time.Duration) bool   // no packet was lost or delayed since then
	HasUnreadResponses(s *Server, since time.Duration) bool // a client has left large responses unread

	// HoldsEntry reports whether a server has an entry durably, or had it until its disk was corrupted.
	HoldsEntry(*Server, raft.Index, raft.Chain) bool
	Broken(*Server) bool  // its disk does not hold what it has reported as saved
	Damaged(*Server) bool // it is Broken, or its rows differ from the result of the log
	MayHalt(*Server) bool // corruption gives it a reason to halt
	// Corruption is so widespread that the cluster is no longer expected to work.
	LivenessWaived() bool
	WrongRows() []row.Row // rows that faults have injected

	TimeSkipped() time.Duration       // the total time by which faults and scenarios have advanced monotonic clocks
	Exports(*Server) []*store.Held    // the snapshots that a server still holds; nil for a failed export
	Bucket(place string) *disk.Folder // the objects at a chat.Bucket.FolderURL

	Config(*Server) replica.Config              // the configuration of the server's replica
	FirstDisk() *disk.Disk                      // a fresh copy of the initial disk of this epoch
	LocalTime(*Server) time.Duration            // the time on the server's monotonic clock
	Date(*Server) int64                         // the time on the server's wall clock, in Unix milliseconds
	Password(s *Server, c *replica.Call) string // the password that a call carries
}

// Server is the observable state of one server. Only the packages that execute a run modify it.
type Server struct {
	ID     raft.ID
	Name   plan.Target
	Life   int // incarnation number: how often the server has been started
	Up     bool
	Paused bool
	Halted string // why it has halted and needs an operator; empty if it has not

	Machine  *replica.Machine // nil while it is down
	Status   replica.Status   // the status after the last step
	Out      replica.Output   // the output of the last step
	Deadline time.Duration    // when the replica wants its next tick, as of the last step
	Disk     *disk.Disk
	Files    disk.Folder

	Self        raft.Server     // its address and key
	Moved       bool            // it has moved from its first address
	Joined      *replica.Change // the request with which a spare server joined
	RolledBack  bool            // its disk was replaced by an older copy
	HasLostData bool            // it was rolled back, and its disk has not yet regained what it lost

	Stalled    int           // number of active disk stalls
	StallAfter time.Duration // see replica.Config.StallAfter
	SaveAt     time.Duration // when its last save began
	WokeAt     time.Duration // when its last pause ended
	// DisturbedUntil is the time until which the server counts as disturbed by a slowdown or a role change. It may be in the
	// future.
	DisturbedUntil time.Duration
	// FirstCommit is the last term in which this incarnation committed an entry as leader.
	FirstCommit raft.Term
}

// LeaderTerm returns the term that the server leads, or 0.
func (s *Server) LeaderTerm() raft.Term {
	if r := s.Status.Raft.Role; r.Kind == raft.Leader {
		return r.Term
	}
	return 0
}

// InForce returns the active configuration of a running replica.
func (s *Server) InForce() *raft.Members { return s.Machine.Raft().Members() }

// Joining reports whether a new server is waiting for its first snapshot.
func (s *Server) Joining() bool { return s.Joined != nil && s.Status.Applied == 0 }

// Step is one step of a replica. Its output and its new status are in Server.
type Step struct {
	Now    time.Duration
	Server *Server
	In     replica.Input
	Before *raft.Status // the Raft status before the step
}
