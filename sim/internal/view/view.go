// Package view defines everything that checkers and coverage marks can see of a simulation run: each step as plain
// data, and a read-only view of the remaining state.
package view

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// World is what checkers may ask of a world. No method changes anything.
type World interface {
	Now() time.Duration
	Plan() *plan.Plan
	Clients() int  // how many there are, with the probes of the liveness phases
	Healed() bool  // the faults of the plan are over
	Epoch() uint64 // of the cluster: a restore raises it
	Fork() uint64  // the last entry that the cluster has from a backup; 0: it was not restored

	Servers() []*Server // by id, from 1 on; also spares that have not joined, and removed servers
	Members() []*Server // those of the committed configuration
	Leader() *Server    // of the newest term; nil: none is up
	MembersMayChange() bool
	Leaving(raft.ID) bool // an operator has asked to remove or replace it

	// settled: a phase is on, and all healthy servers follow one leader
	LivenessPhase() (nth int, settled bool)
	KeptBroken(raft.ID) bool                              // it is in the minority that stays broken during this phase
	LinkClear(from, to raft.ID, since time.Duration) bool // it has neither lost nor delayed a packet
	AnswersUntaken(s *Server, since time.Duration) bool   // a client has left long answers there

	HoldsEntry(*Server, raft.Index, raft.Chain) bool // durably, or it did until its disk was damaged
	Broken(*Server) bool                             // its disk does not hold what it was told is saved
	Damaged(*Server) bool                            // it is broken, or holds other rows than the log makes
	MayHalt(*Server) bool                            // damage gives it a reason to stop
	Excused() bool                                   // damage went so far that nothing more can be asked of the cluster
	WrongRows() []row.Row                            // that faults have written, and the log did not ask for

	Leapt() time.Duration             // by how much faults and epilogues have moved monotonic clocks on, all together
	Exports(*Server) []*replica.Held  // the snapshots that it has made and not dropped; nil where that has failed
	Bucket(place string) *disk.Folder // the objects at a chat.Bucket.Place

	Config(*Server) replica.Config              // what its replica runs with
	FirstDisk() *disk.Disk                      // a new copy of what the founders began with in this epoch
	LocalTime(*Server) time.Duration            // on its monotonic clock
	Date(*Server) int64                         // on its wall clock, in Unix milliseconds
	Password(s *Server, c *replica.Call) string // that came with a call
}

// Server is what can be seen of one server. Only package world writes to it.
type Server struct {
	ID     raft.ID
	Name   plan.Target
	Life   int // how often it was started
	Up     bool
	Paused bool
	Halted string // why it waits for a person; empty: it does not

	Machine *replica.Machine // nil while it is down
	Status  replica.Status   // after the last step
	Out     replica.Output   // of the last step
	Disk    *disk.Disk
	Files   disk.Folder

	Self       raft.Server     // address and key
	Moved      bool            // from its first address
	Joined     *replica.Change // what a spare joined with
	Older      bool            // it runs the version before
	RolledBack bool            // its disk is one of the past
	Forgetful  bool            // it was rolled back, and its disk has not yet regained what it lost

	Stalled     int           // stalls of its disk that are on
	StallAfter  time.Duration // as in its replica.Config
	Adaptive    bool          // raft.Config.Adaptive of this life
	SaveAt      time.Duration // when its last save began
	WokeAt      time.Duration // when its last pause ended
	Troubled    time.Duration // until when it was slow, or changed its role
	FirstCommit raft.Term     // the last term in which it committed something as leader
}

// Leads is the term that the server leads, or 0.
func (s *Server) Leads() raft.Term {
	if r := s.Status.Raft.Role; r.Kind == raft.Leader {
		return r.Term
	}
	return 0
}

// InForce is the configuration that a running replica counts by.
func (s *Server) InForce() *raft.Members { return s.Machine.Raft().Members() }

// Joining says that a newcomer waits for its first rows.
func (s *Server) Joining() bool { return s.Joined != nil && s.Status.Applied == 0 }

// Step is one step of a replica. Its output and its new status are in Server.
type Step struct {
	Now    time.Duration
	Server *Server
	In     replica.Input
	Was    *raft.Status // before the step
}
