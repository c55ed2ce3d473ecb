package cluster

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file simulates a rolling upgrade. Some replicas start on the previous release. Each restart installs the new
// version with a probability of one half, and all servers get it when the fault phase ends. Meanwhile, an operator
// repeatedly requests the newest level on any server. No replica may stop because of an entry that its version doesn't
// know.

// PreviousLevel is the highest feature level that the previous release supports. No older release can be a peer.
const PreviousLevel = chat.NewestLevel - 1

// HasMixedVersions reports whether servers run different versions in this run.
func (u *Upgrades) HasMixedVersions() bool { return len(u.Plan.Older) > 0 || u.hasOlderVersion }

// foundedLevel returns the feature level with which the server considers its cluster to have been created
// (replica.Config.Level). It is 0 unless the plan has the FoundedWithRooms fault.
func (s *Server) foundedLevel() uint8 {
	p := &s.cluster.Plan
	if len(p.Older) > 0 && s.LevelsBehind() == 0 && p.IsSetUpFor(plan.FoundedWithRooms) {
		return chat.NewestLevel
	}
	return 0
}

// downgrade says that a server runs an older version.
type downgrade struct {
	levels          uint8 // how many feature levels that version is behind the newest
	installedInLife int   // the incarnation during which that version was installed
}

// InstallOlder makes a server's next incarnation run an older version. From then on, operators keep requesting the
// newest level.
func (u *Upgrades) InstallOlder(s *Server, levels uint8) {
	s.downgrade = downgrade{levels, s.Life}
	u.Mark(coverage.OlderInstalled, s.Name)
	if !u.HasMixedVersions() {
		u.hasOlderVersion = true
		u.RequestNewestLevel(0)
	}
}

// upgradeIfTooOld restarts a stopped server with the newest version if a leader has proposed a level that it doesn't
// support. It reports whether it did.
func (s *Server) upgradeIfTooOld() bool {
	cl := s.cluster
	if s.downgrade.levels == 0 || max(cl.Checks.LevelProposed, cl.Checks.Level()) <= s.supportedLevel() {
		return false
	}
	cl.Mark(coverage.OlderStopped, s.Name)
	s.Crash()
	s.downgrade = downgrade{}
	cl.After(timing.Heartbeat, "restart", uint64(s.ID), s.Start)
	return true
}

// chooseVersion decides which version a new incarnation runs.
func (s *Server) chooseVersion() {
	cl := s.cluster
	getsNew := cl.Upgrades.release.upgrading || cl.Dice.Draw(LifePurpose, uint64(s.ID), 1<<41|uint64(s.Life))&1 == 0
	upgradesAll := cl.healed && !cl.Overrides.KeepsOldVersions
	if upgradesAll || (s.Life > s.downgrade.installedInLife && getsNew) {
		s.downgrade = downgrade{}
	}
	if cl.Upgrades.keepsOldLevel() && !upgradesAll && s.downgrade.levels == 0 {
		s.downgrade = downgrade{chat.NewestLevel - cl.Upgrades.release.level, s.Life}
	}
}

// LevelsBehind returns how many feature levels the server's version is behind the newest.
func (s *Server) LevelsBehind() uint8 { return s.downgrade.levels }

func (s *Server) supportedLevel() uint8 { return chat.NewestLevel - s.LevelsBehind() }

// said identifies the incarnations of a server (listener) and its peer (other) when they last exchanged information. If
// either number changes, the exchange is repeated.
type said struct{ listener, other int }

// hearsLevel tells the replica which feature level a peer supports, once after each start of either server.
func (s *Server) hearsLevel(from *Server, life int) {
	k := s.Knows(from.ID)
	now := said{s.Life, life}
	knownForGood := !s.cluster.Upgrades.HasMixedVersions() && k.Level != 0
	if knownForGood || from.Life != life || k.said == now {
		return
	}
	k.said = now
	level := from.supportedLevel()
	s.Later(0, "level", func() {
		k.Level = level
		s.Take(replica.Knows{Member: from.ID, Level: level})
	})
}

// restoreKnownLevels tells a restarted replica the feature levels that it had learned its peers support. If all servers
// run one version, the founders' levels count as known.
func (s *Server) restoreKnownLevels() {
	s.Knows(s.ID).Level = s.supportedLevel()
	for _, o := range s.cluster.Servers {
		if !s.cluster.Upgrades.HasMixedVersions() && int(o.ID) <= s.cluster.Plan.Voters {
			s.Knows(o.ID).Level = s.supportedLevel()
		}
		if level := s.Knows(o.ID).Level; level != 0 && s.Up {
			s.Take(replica.Knows{Member: o.ID, Level: level})
		}
	}
}

// RequestLevel asks the server for a feature level, as parleyd upgrade does.
func (s *Server) RequestLevel(r *plan.Roll, level uint8) {
	s.Call(replica.Call{ID: r.Next(), Query: replica.Require{Level: level}})
}

// RequestNewestLevel periodically requests the newest feature level.
func (u *Upgrades) RequestNewestLevel(nth uint64) {
	r := u.Dice.Roll(LifePurpose, 1<<44|nth)
	u.After(r.Between(100*time.Millisecond, 2*time.Second), "demand", 0, func() {
		s := u.Servers[r.UpTo(len(u.Servers))]
		if standing := u.Standing(); u.healed && !s.Up && len(standing) > 0 { // most machines may be spares
			s = standing[r.UpTo(len(standing))]
		}
		if s.Up && !s.Paused && !u.needsNoOperator() {
			s.Take(replica.Calls{List: []replica.Call{{ID: nth, Query: replica.Require{Level: chat.NewestLevel}}}})
			for i := range s.Out.Replies {
				if a := &s.Out.Replies[i]; a.Conn == 0 && a.ID == nth {
					u.Checks.UpgradeAnswered(&s.Server, a)
				}
			}
		}
		if !u.healed || u.DescribeOldLevel() != "" { // keep trying, because a peer's level may be reported late
			u.RequestNewestLevel(nth + 1)
		}
	})
}

// raiseLevelOfNewCluster requests the newest level until it is active, as the servers of a new cluster do. A fifth of
// these clusters start at the previous level, to test its rules and the upgrade of data stored under it.
func (u *Upgrades) raiseLevelOfNewCluster(nth uint64) {
	u.After(200*time.Millisecond, "raise", 0, func() {
		if u.healed || u.Checks.Ledger.Chat.Level() == chat.NewestLevel {
			return
		}
		r := u.Dice.Roll(LifePurpose, 1<<45|nth)
		level := chat.NewestLevel
		if founder := u.Dice.Roll(LifePurpose, plan.HashText("founder")); founder.UpTo(5) == 0 &&
			nth < uint64(founder.UpTo(200)) {
			level = PreviousLevel
		}
		u.Servers[r.UpTo(u.Plan.Voters)].RequestLevel(r, level)
		u.raiseLevelOfNewCluster(nth + 1)
	})
}

// DescribeOutdated describes a server whose feature level is lower than it should be by now, or returns "".
func (u *Upgrades) DescribeOutdated() string {
	if u.Atlas.Excused() {
		return ""
	}
	if u.Checks.Level() < chat.FloorLevel {
		return fmt.Sprintf("the cluster has not raised itself from feature level %d to the floor", u.Checks.Level())
	}
	if !u.HasMixedVersions() || u.keepsOldLevel() {
		return ""
	}
	for _, s := range u.Members() {
		if s.Halted != "" && slices.ContainsFunc(u.Standing(), func(o *Server) bool {
			return o.Knows(s.ID).Level < chat.NewestLevel
		}) {
			return "" // the halted server will never report support for the newest level
		}
	}
	return u.DescribeOldLevel()
}

// DescribeOldLevel describes a server on which the newest feature level isn't active, or returns "".
func (u *Upgrades) DescribeOldLevel() string {
	for _, s := range u.Standing() {
		if s.Status.Level != chat.NewestLevel {
			return fmt.Sprintf("n%d is at feature level %d, expected the newest, %d",
				s.ID, s.Status.Level, chat.NewestLevel)
		}
	}
	return ""
}

// UpgradeUnsupported upgrades the servers that are too old for the cluster's feature level, as the manual requires.
func (u *Upgrades) UpgradeUnsupported() {
	for _, s := range u.Standing() {
		if s.supportedLevel() < max(u.Checks.LevelProposed, u.Checks.Level()) {
			s.Crash()
			s.downgrade = downgrade{}
			s.Start()
		}
	}
}
