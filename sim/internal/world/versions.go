package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// A rolling upgrade. Some replicas begin as the version before, which knows one feature level less and says nothing of
// levels. Half of the starts bring the new version; when all heals, the others have it, too. Meanwhile somebody asks for
// the newest level again and again, on any server of the new version. No replica ever stops because of an entry that its
// version does not know.

// upgrades says that versions are mixed in this world.
func (w *World) upgrades() bool { return len(w.Plan.Older) > 0 }

// installs decides which version a life is.
func (s *Server) installs() {
	if s.Older && (s.w.healed || s.Life > 0 && s.w.dice.Draw(lifePurpose, uint64(s.ID), 1<<41|uint64(s.Life))&1 == 0) {
		s.Older = false
	}
}

func (s *Server) levelsBehind() uint8 {
	if s.Older && s.w.operators.active {
		return beforeMembers
	}
	if s.Older {
		return 1
	}
	return 0
}

func (s *Server) knowsLevel() uint8 { return chat.NewestLevel - s.levelsBehind() }

// said is between which lives of two replicas the listener heard last what the other knows.
type said struct{ listener, other int }

// hearsLevel has a link tell what the replica on its other end knows, once for each life on either side.
func (s *Server) hearsLevel(from *Server, life int) {
	k, now := s.knows(from.ID), said{s.Life, life}
	if !s.w.upgrades() && k.Level != 0 || s.Older || from.Life != life || k.said == now {
		return
	}
	k.said = now
	level := from.knowsLevel()
	s.later(0, "level", func() {
		k.Level = level
		s.take(replica.Knows{Member: from.ID, Level: level})
	})
}

// recallLevels begins a life with what earlier ones heard. Where all are of one version, they have said so.
func (s *Server) recallLevels() {
	if s.Older {
		return
	}
	s.knows(s.ID).Level = s.knowsLevel()
	for _, o := range s.w.Servers {
		if !s.w.upgrades() && int(o.ID) <= s.w.Plan.Voters {
			s.knows(o.ID).Level = s.knowsLevel()
		}
		if level := s.knows(o.ID).Level; level != 0 && s.Up {
			s.take(replica.Knows{Member: o.ID, Level: level})
		}
	}
}

// demand asks for the newest level, now and then.
func (w *World) demand(nth uint64) {
	r := w.dice.Roll(lifePurpose, 1<<44|nth)
	w.After(r.Between(100*time.Millisecond, 2*time.Second), "demand", 0, func() {
		if s := w.Servers[r.UpTo(len(w.Servers))]; s.Up && !s.Paused && !s.Older {
			s.take(replica.Calls{List: []replica.Call{{ID: nth, Query: replica.Require{Level: chat.NewestLevel}}}})
			for i := range s.Out.Replies {
				if a := &s.Out.Replies[i]; a.Conn == 0 && a.ID == nth {
					w.Checks.UpgradeAnswered(&s.Server, a)
				}
			}
		}
		if !w.healed || w.lagging() != "" { // who could not be heard yet may be: a packet comes late
			w.demand(nth + 1)
		}
	})
}

// raiseAtBirth asks for the newest level until it is in force, as the shells of a new cluster do.
func (w *World) raiseAtBirth(nth uint64) {
	w.After(200*time.Millisecond, "raise", 0, func() {
		if w.healed || w.Checks.Ledger.Chat.Level() == chat.NewestLevel {
			return
		}
		r := w.dice.Roll(lifePurpose, 1<<45|nth)
		w.Servers[r.UpTo(w.Plan.Voters)].Call(replica.Call{ID: r.Next(), Query: replica.Require{Level: chat.NewestLevel}})
		w.raiseAtBirth(nth + 1)
	})
}

// outdated says what keeps the newest level from being in force everywhere.
func (w *World) outdated() string {
	if !w.upgrades() || w.atlas.excused() {
		return ""
	}
	for _, s := range w.members() {
		if s.Halted != "" && (s.Older || slices.ContainsFunc(w.standing(), func(o *Server) bool { return o.knows(s.ID).Level < chat.NewestLevel })) {
			return "" // it will never say that it knows it
		}
	}
	return w.lagging()
}

// lagging names a server on which the newest level is not in force.
func (w *World) lagging() string {
	for _, s := range w.standing() {
		if s.Status.Level != chat.NewestLevel {
			return fmt.Sprintf("n%d has feature level %d in force, the newest is %d", s.ID, s.Status.Level, chat.NewestLevel)
		}
	}
	return ""
}
