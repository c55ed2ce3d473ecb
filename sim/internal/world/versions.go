package world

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

// previousLevel is the highest feature level that the previous release supports. No older release can be a peer.
const previousLevel = chat.NewestLevel - 1

// hasMixedVersions reports whether servers run different versions in this run.
func (w *World) hasMixedVersions() bool { return len(w.Plan.Older) > 0 || w.olderInstalled }

// Downgrades returns the feature that installs the previous release on a server.
func Downgrades() Feature {
	return Feature{Name: "downgrades", Mix: retireOlder, Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.FoundedWithRooms, Once: true, Chance: 400_000, Aim: nobody},
			func(*World, plan.Fault) {}},
		{plan.FaultSpec{Kind: plan.Downgrade, Chance: 200_000, Aim: aimServerOrRole}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); s.Up && s.levelsBehind() == 0 {
				w.kill(s, time.Duration(f.For))
				w.installOlder(s, chat.NewestLevel-previousLevel)
			}
		}},
	}}
}

// retireOlder makes some plans replace or remove their only older server, which must work without upgrading it first.
func retireOlder(p *plan.Plan, r *plan.Roll) {
	if len(p.Older) == 0 || p.Spares > 0 || p.Voters < 3 || r.UpTo(5) > 0 {
		return
	}
	p.Spares = 1
	p.Older = p.Older[:1]
	p.Faults = append(p.Faults, plan.Fault{ID: uint64(len(p.Faults) + 1), At: plan.Span(500 * time.Millisecond),
		Kind: []plan.FaultKind{plan.ReplaceServer, plan.ReplaceServer, plan.RemoveServer}[r.UpTo(3)],
		On:   plan.Target(fmt.Sprintf("n%d", p.Older[0]))})
}

// foundedLevel returns the feature level with which the server considers its cluster to have been created
// (replica.Config.Level). It is 0 unless the plan has the FoundedWithRooms fault.
func (s *Server) foundedLevel() uint8 {
	p := &s.w.Plan
	if len(p.Older) > 0 && s.levelsBehind() == 0 && p.Expects(plan.FoundedWithRooms) {
		return chat.NewestLevel
	}
	return 0
}

// downgrade records how many feature levels a server's binary is behind, starting with its next incarnation.
type downgrade struct {
	levels uint8
	after  int
}

// installOlder makes a server's next incarnation run an older version. From then on, operators keep requesting the
// newest level.
func (w *World) installOlder(s *Server, levels uint8) {
	s.downgrade = downgrade{levels, s.Life}
	w.Mark(coverage.OlderInstalled, s.Name)
	if !w.hasMixedVersions() {
		w.olderInstalled = true
		w.requestNewestLevel(0)
	}
}

// upgradeIfTooOld restarts a stopped server with the newest version if a leader has proposed a level that it doesn't
// support. It reports whether it did.
func (s *Server) upgradeIfTooOld() bool {
	w := s.w
	if s.downgrade.levels == 0 || max(w.Checks.LevelProposed, w.Checks.Level()) <= s.supportedLevel() {
		return false
	}
	w.Mark(coverage.OlderStopped, s.Name)
	s.crash()
	s.downgrade = downgrade{}
	w.After(timing.Heartbeat, "restart", uint64(s.ID), s.start)
	return true
}

// chooseVersion decides which version a new incarnation runs.
func (s *Server) chooseVersion() {
	w := s.w
	getsNew := w.release.upgrading || w.dice.Draw(lifePurpose, uint64(s.ID), 1<<41|uint64(s.Life))&1 == 0
	upgradesAll := w.healed && !w.unattended
	if upgradesAll || (s.Life > s.downgrade.after && getsNew) {
		s.downgrade = downgrade{}
	}
	if w.keepsOldLevel() && !upgradesAll && s.downgrade.levels == 0 {
		s.downgrade = downgrade{chat.NewestLevel - w.release.level, s.Life}
	}
}

func (s *Server) levelsBehind() uint8 { return s.downgrade.levels }

func (s *Server) supportedLevel() uint8 { return chat.NewestLevel - s.levelsBehind() }

// said is the pair of incarnations between which two replicas last exchanged information.
type said struct{ listener, other int }

// hearsLevel tells the replica which feature level a peer supports, once after each start of either server.
func (s *Server) hearsLevel(from *Server, life int) {
	k := s.knows(from.ID)
	now := said{s.Life, life}
	knownForGood := !s.w.hasMixedVersions() && k.Level != 0
	if knownForGood || from.Life != life || k.said == now {
		return
	}
	k.said = now
	level := from.supportedLevel()
	s.later(0, "level", func() {
		k.Level = level
		s.take(replica.Knows{Member: from.ID, Level: level})
	})
}

// restoreKnownLevels tells a restarted replica the feature levels that it had learned its peers support. If all servers
// run one version, the founders' levels count as known.
func (s *Server) restoreKnownLevels() {
	s.knows(s.ID).Level = s.supportedLevel()
	for _, o := range s.w.Servers {
		if !s.w.hasMixedVersions() && int(o.ID) <= s.w.Plan.Voters {
			s.knows(o.ID).Level = s.supportedLevel()
		}
		if level := s.knows(o.ID).Level; level != 0 && s.Up {
			s.take(replica.Knows{Member: o.ID, Level: level})
		}
	}
}

// RequestLevel asks the server for a feature level, as parleyd upgrade does.
func (s *Server) RequestLevel(r *plan.Roll, level uint8) {
	s.Call(replica.Call{ID: r.Next(), Query: replica.Require{Level: level}})
}

// requestNewestLevel periodically requests the newest feature level.
func (w *World) requestNewestLevel(nth uint64) {
	r := w.dice.Roll(lifePurpose, 1<<44|nth)
	w.After(r.Between(100*time.Millisecond, 2*time.Second), "demand", 0, func() {
		s := w.Servers[r.UpTo(len(w.Servers))]
		if standing := w.standing(); w.healed && !s.Up && len(standing) > 0 { // most machines may be spares
			s = standing[r.UpTo(len(standing))]
		}
		if s.Up && !s.Paused && !w.needsNoOperator() {
			s.take(replica.Calls{List: []replica.Call{{ID: nth, Query: replica.Require{Level: chat.NewestLevel}}}})
			for i := range s.Out.Replies {
				if a := &s.Out.Replies[i]; a.Conn == 0 && a.ID == nth {
					w.Checks.UpgradeAnswered(&s.Server, a)
				}
			}
		}
		if !w.healed || w.describeOldLevel() != "" { // keep trying, because a peer's level may be reported late
			w.requestNewestLevel(nth + 1)
		}
	})
}

// raiseAtBirth requests the newest level until it is active, as the servers of a new cluster do. A fifth of these
// clusters start at the previous level, to test its rules and the upgrade of data stored under it.
func (w *World) raiseAtBirth(nth uint64) {
	w.After(200*time.Millisecond, "raise", 0, func() {
		if w.healed || w.Checks.Ledger.Chat.Level() == chat.NewestLevel {
			return
		}
		r := w.dice.Roll(lifePurpose, 1<<45|nth)
		level := chat.NewestLevel
		if founder := w.dice.Roll(lifePurpose, plan.HashText("founder")); founder.UpTo(5) == 0 &&
			nth < uint64(founder.UpTo(200)) {
			level = previousLevel
		}
		w.Servers[r.UpTo(w.Plan.Voters)].RequestLevel(r, level)
		w.raiseAtBirth(nth + 1)
	})
}

// describeOutdated describes a server whose feature level is lower than it should be by now, or returns "".
func (w *World) describeOutdated() string {
	if w.atlas.excused() {
		return ""
	}
	if w.Checks.Level() < chat.FloorLevel {
		return fmt.Sprintf("the cluster has not raised itself from feature level %d to the floor", w.Checks.Level())
	}
	if !w.hasMixedVersions() || w.keepsOldLevel() {
		return ""
	}
	for _, s := range w.members() {
		if s.Halted != "" && slices.ContainsFunc(w.standing(), func(o *Server) bool {
			return o.knows(s.ID).Level < chat.NewestLevel
		}) {
			return "" // the halted server will never report support for the newest level
		}
	}
	return w.describeOldLevel()
}

// describeOldLevel describes a server on which the newest feature level isn't active, or returns "".
func (w *World) describeOldLevel() string {
	for _, s := range w.standing() {
		if s.Status.Level != chat.NewestLevel {
			return fmt.Sprintf("n%d is at feature level %d, expected the newest, %d",
				s.ID, s.Status.Level, chat.NewestLevel)
		}
	}
	return ""
}
