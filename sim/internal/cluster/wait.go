package cluster

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// This file has the conditions for which phases and scenarios wait.

// MustConverge fails the run unless all replicas have applied the whole log within a minute.
func (cl *Cluster) MustConverge(after string) {
	if !cl.RunUntil(time.Minute, func() bool { return cl.DescribeUnconverged() == "" }) {
		cl.Fail("liveness", "the replicas have not converged a minute after %s: %s", after, cl.DescribeUnconverged())
	}
}

// DescribeUnconverged describes a replica that hasn't converged, or returns "".
func (cl *Cluster) DescribeUnconverged() string {
	if cl.Atlas.Excused() {
		return ""
	}
	for _, s := range cl.Standing() {
		if !s.Up {
			return fmt.Sprintf("n%d is down", s.ID)
		}
		if st := &s.Status; int(st.Applied) != len(cl.Checks.Log) || int(st.Durable) < cl.countOldEntries() {
			return fmt.Sprintf("n%d has applied %d of %d committed entries, and saved its state up to entry %d",
				s.ID, st.Applied, len(cl.Checks.Log), st.Durable)
		}
	}
	return ""
}

// countOldEntries returns the number of committed entries that are so old that every server must have saved their
// effects. Recent entries are excluded, because leases and acknowledgements keep adding new ones.
//
// Busy servers delay writes longer, and may never all write at about the same time, so a long wait also allows for
// BusyDelay. By then, every entry committed before the wait is old by either measure.
func (cl *Cluster) countOldEntries() int {
	age := time.Duration(cl.Plan.Knobs.Effects) + 2*time.Second
	if cl.now-cl.waitBegan > 45*time.Second {
		age += 2 * time.Duration(cl.Plan.Knobs.BusyDelay) // once for the batch, and once for a server's turn
	}
	n := len(cl.Checks.CommittedAt)
	for n > 0 && cl.Checks.CommittedAt[n-1] > cl.now-age {
		n--
	}
	return n
}

// WaitUntilCaughtUp runs until all replicas follow one leader and have applied its whole log. It reports whether the
// run is still passing.
func (cl *Cluster) WaitUntilCaughtUp() bool {
	if !cl.RunUntil(time.Minute, cl.AllCaughtUp) {
		cl.Fail("liveness",
			"after a minute without faults or clients, there is still no leader whose whole log every server has applied")
	}
	return cl.failure == nil
}

// AllCaughtUp reports whether all replicas follow one leader and have applied its whole log.
func (cl *Cluster) AllCaughtUp() bool {
	lead := cl.Leader()
	return lead != nil && len(cl.Checks.Calls[lead.ID]) == 0 && !slices.ContainsFunc(cl.Members(), func(s *Server) bool {
		keepsUp := s.Up && s.Status.Raft.Role.Leader == lead.ID && s.Status.Applied == lead.Status.Raft.Last.Index
		return s.Halted == "" && (!keepsUp || s.Status.Quarantine != "")
	})
}

// HasNewLeader reports whether a server other than old is the leader and has committed an entry in its term.
func (cl *Cluster) HasNewLeader(old *Server) bool {
	s := cl.Leader()
	return s != nil && s != old && s.FirstCommit == s.LeaderTerm()
}

// CanFailOver reports whether the cluster is uncorrupted, can survive losing its leader, and has a signed-in device to
// send commands.
func (cl *Cluster) CanFailOver() bool {
	return cl.failure == nil && len(cl.Checks.Members().Voters) >= 3 &&
		!slices.ContainsFunc(cl.Servers, cl.Atlas.Damaged) && len(cl.Checks.Ledger.SignedInDevices(0)) > 0
}

// IsUncorrupted reports whether the run is passing and no server's disk is corrupt.
func (cl *Cluster) IsUncorrupted() bool {
	return cl.failure == nil && !cl.Atlas.Excused() && !slices.ContainsFunc(cl.Servers, cl.Atlas.Damaged)
}

// LeaderTerm returns the term of the current leader, or 0.
func (cl *Cluster) LeaderTerm() uint64 {
	if s := cl.Leader(); s != nil {
		return uint64(s.LeaderTerm())
	}
	return 0
}

// AppliedUpTo sums how many entries up to goal the healthy members have applied. Any increase means that a member is
// catching up. Later entries don't count, because leases keep adding new ones.
func (cl *Cluster) AppliedUpTo(goal raft.Index) (n uint64) {
	for _, s := range cl.Members() {
		if !cl.Exiles.Holds(s.ID) {
			n += uint64(min(s.Status.Applied, goal))
		}
	}
	return n
}

// retryInterval is deliberately not a multiple of one second, the interval at which a leader expires old reservations.
// Reservations may last only milliseconds here, so an upload retried in step with the leader would lose its reservation
// every time (std seed 1150764012).
const retryInterval = 1300 * time.Millisecond

// ThrottleRetries returns a function that calls do at most once per retryInterval.
func (cl *Cluster) ThrottleRetries(do func()) func() {
	next := cl.now
	return func() {
		if cl.now >= next {
			next = cl.now + retryInterval
			do()
		}
	}
}

// RecordClientDelay records that something is legitimately delaying clients now.
func (cl *Cluster) RecordClientDelay() { cl.lastClientDelay = cl.now }

// LastClientDelay returns the time of the last event that could legitimately delay clients.
func (cl *Cluster) LastClientDelay() time.Duration { return cl.lastClientDelay }
