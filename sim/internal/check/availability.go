package check

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Availability is the name of the checker for failovers as clients experience them. This file contains the rules for
// single steps of a server. The rules for a cluster under load are in package load.
const Availability = "availability"

const (
	feedsHeld     plan.Mark = "feeds held without a leader"
	feedMoved     plan.Mark = "feed moved before a stop"
	lossAnnounced plan.Mark = "loss of a member announced"
)

func availabilityChecker() Checker {
	return Checker{
		Name:   Availability,
		Demand: "healthy servers keep their leader and their clients, and clients of unhealthy servers fail over in time",
		Marks:  []plan.Mark{feedsHeld, feedMoved, lossAnnounced},
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: func(step view.Step) {
				now := k.w.LocalTime(step.Server)
				k.checkLossAnnouncement(step, now)
				k.checkLeaderlessFeeds(step, now)
				k.checkDrain(step.Server, now)
			}}
		},
	}
}

// feedFacts holds the times, on a server's own clock, that determine how long it may keep its clients' event feeds
// open.
type feedFacts struct {
	lastRaftMessageAt time.Duration // when the last Raft message arrived
	leaderLostAt      time.Duration // when the server last lost its leader
	// drainRequestedAt is when the server was asked to move its clients away before a shutdown, or 0 if it never was.
	drainRequestedAt time.Duration
}

// checkLossAnnouncement fails if a server reports itself or a peer that it has just heard from as lost, because browser
// tabs would then leave that server.
func (k *Checks) checkLossAnnouncement(step view.Step, now time.Duration) {
	in, ok := step.In.(replica.Peer)
	if !ok || in.Message.Raft == nil {
		return
	}
	s := step.Server
	k.facts[s.ID].feeds.lastRaftMessageAt = now
	lost := s.Machine.DownMembers(now)
	if len(lost) == 0 {
		return
	}
	k.reporter.Mark(lossAnnounced, s.Name)
	if slices.Contains(lost, in.Message.From) || slices.Contains(lost, s.ID) {
		k.fail(Availability, "n%d has just received a message from n%d, but reported %v as unreachable",
			s.ID, in.Message.From, lost)
	}
}

// checkLeaderlessFeeds verifies that a server without a leader closes its feeds in time, so that clients move to
// another server.
func (k *Checks) checkLeaderlessFeeds(step view.Step, now time.Duration) {
	s := step.Server
	f := &k.facts[step.Server.ID].feeds
	if step.Before.Role != s.Status.Raft.Role && step.Before.Role.Leader != 0 {
		f.leaderLostAt = now
	}
	if s.Status.Raft.Role.Leader != 0 || s.Status.Feeds == 0 {
		return
	}
	k.Looked(Availability)
	if now < f.leaderLostAt+timing.ElectionBase {
		return
	}
	k.reporter.Mark(feedsHeld, s.Name)
	if now >= min(f.lastRaftMessageAt, f.leaderLostAt)+timing.FeedGracePeriod {
		k.fail(Availability, "n%d has had no leader for %v and should have closed its feeds, but %d are still open",
			s.ID, now-f.leaderLostAt, s.Status.Feeds)
	}
}

// checkDrain verifies that a server moves feeds away only during a graceful shutdown, accepts no new feeds during it,
// and finishes draining in time.
func (k *Checks) checkDrain(s *view.Server, now time.Duration) {
	asked := k.facts[s.ID].feeds.drainRequestedAt
	moves := slices.ContainsFunc(s.Out.Closings, func(c replica.Closing) bool { return c.Moved })
	switch {
	case moves && asked == 0:
		k.fail(Availability, "n%d told a feed to move to another server, although it is not shutting down", s.ID)
	case asked != 0 && len(s.Out.Attached) > 0:
		k.fail(Availability, "n%d accepted a new feed while shutting down", s.ID)
	case asked != 0 && s.Status.Feeds > 0 && now > asked+replica.DrainWithin:
		k.fail(Availability, "n%d still has %d open feeds %v after it was asked to shut down, expected none",
			s.ID, s.Status.Feeds, now-asked)
	case moves:
		k.reporter.Mark(feedMoved, s.Name)
	}
}
