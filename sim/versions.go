package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// A rolling upgrade. Some replicas begin as the version before, which knows one feature level less and says nothing of
// levels. Half of the starts bring the new version; when all heals, the others have it, too. Meanwhile somebody asks for
// the newest level again and again, on any server of the new version. No replica ever stops because of an entry that its
// version does not know.
//
// The checker "levels": the level in force is the one that the committed log says, on every replica and at every index;
// it is refused only where a member is behind, and is there at the end. A level above Rooms comes only when an operator asks for it.

// LevelRaised is the moment at which a replica has a newer level in force.
const LevelRaised Mark = "a newer feature level is in force"

// Outdated is never made: no version stops at an entry that it does not know. Programs written against 0423539 may name it.
const Outdated Mark = "older version stopped at an entry of a newer one"

func drawOlder(r *roll, voters int) []int {
	if !r.ppm(200_000) {
		return nil
	}
	return slices.DeleteFunc([]int{1, 2, 3, 4, 5, 6, 7}[:voters], func(int) bool { return r.upTo(2) == 0 })
}

// upgrades says that versions are mixed in this world.
func (w *world) upgrades() bool { return len(w.plan.Older) > 0 }

// installs decides which version a life is.
func (s *server) installs() {
	if s.older && (s.w.healed || s.life > 0 && s.w.dice.draw(diceLife, uint64(s.id), 1<<41|uint64(s.life))&1 == 0) {
		s.older = false
	}
}

func (s *server) levelsBehind() uint8 {
	if s.older && s.w.operators.active {
		return beforeMembers
	}
	if s.older {
		return 1
	}
	return 0
}

func (s *server) knowsLevel() uint8 { return chat.NewestLevel - s.levelsBehind() }

// said is between which lives of two replicas the listener heard last what the other knows.
type said struct{ listener, other int }

// hearsLevel has a link tell what the replica on its other end knows, once for each life on either side.
func (s *server) hearsLevel(from *server, life int) {
	k, now := s.knows(from.id), said{s.life, life}
	if !s.w.upgrades() && k.Level != 0 || s.older || from.life != life || k.said == now {
		return
	}
	k.said = now
	level := from.knowsLevel()
	s.later(0, "level", func() {
		k.Level = level
		s.take(replica.Knows{Member: from.id, Level: level})
	})
}

// recallLevels begins a life with what earlier ones heard. Where all are of one version, they have said so.
func (s *server) recallLevels() {
	if s.older {
		return
	}
	s.knows(s.id).Level = s.knowsLevel()
	for _, o := range s.w.servers {
		if !s.w.upgrades() && int(o.id) <= s.w.plan.Voters {
			s.knows(o.id).Level = s.knowsLevel()
		}
		if level := s.knows(o.id).Level; level != 0 && s.up {
			s.take(replica.Knows{Member: o.id, Level: level})
		}
	}
}

// demand asks for the newest level, now and then.
func (w *world) demand(nth uint64) {
	r := w.dice.roll(diceLife, 1<<44|nth)
	w.after(r.between(100*time.Millisecond, 2*time.Second), "demand", 0, func() {
		if s := w.servers[r.upTo(len(w.servers))]; s.up && !s.paused && !s.older {
			s.take(replica.Calls{List: []replica.Call{{ID: nth, Query: replica.Require{Level: chat.NewestLevel}}}})
			for i := range s.out.Replies {
				if a := &s.out.Replies[i]; a.Conn == 0 && a.ID == nth {
					w.checks.demanded(s, a)
				}
			}
		}
		if !w.healed || w.lagging() != "" { // who could not be heard yet may be: a packet comes late
			w.demand(nth + 1)
		}
	})
}

// raiseAtBirth asks for the newest level until it is in force, as the shells of a new cluster do.
func (w *world) raiseAtBirth(nth uint64) {
	w.after(200*time.Millisecond, "raise", 0, func() {
		if w.healed || w.checks.ledger.chat.Level() == chat.NewestLevel {
			return
		}
		r := w.dice.roll(diceLife, 1<<45|nth)
		w.servers[r.upTo(w.plan.Voters)].askAside(replica.Call{ID: r.next(), Query: replica.Require{Level: chat.NewestLevel}})
		w.raiseAtBirth(nth + 1)
	})
}

// outdated says what keeps the newest level from being in force everywhere.
func (w *world) outdated() string {
	if !w.upgrades() || w.atlas.excused() {
		return ""
	}
	for _, s := range w.members() {
		if s.halted != "" && (s.older || slices.ContainsFunc(w.standing(), func(o *server) bool { return o.knows(s.id).Level < chat.NewestLevel })) {
			return "" // it will never say that it knows it
		}
	}
	return w.lagging()
}

// lagging names a server on which the newest level is not in force.
func (w *world) lagging() string {
	for _, s := range w.standing() {
		if s.status.Level != chat.NewestLevel {
			return fmt.Sprintf("n%d has feature level %d in force, the newest is %d", s.id, s.status.Level, chat.NewestLevel)
		}
	}
	return ""
}

// levelCheck knows from which entry on which level is in force.
type levelCheck []raised

type raised struct {
	after raft.Index
	level uint8
}

func (l levelCheck) at(i raft.Index) uint8 {
	level := chat.FirstLevel
	for _, r := range l {
		if r.after <= i {
			level = r.level
		}
	}
	return level
}

// upgradeAsked is among checks.attempts once an operator has asked for a level. Those outlast a restore, as the level does.
func upgradeAsked() commandID {
	return commandID{fingerprint: chat.Fingerprint(chat.EncodeCommand(chat.Raise{Level: chat.NewestLevel}))}
}

// leveled looks at an entry that was just committed.
func (k *checks) leveled(e *raft.Entry) {
	if e.Kind == raft.Noop || len(e.Data) == 0 || e.Data[0] <= k.levels.at(e.Index) {
		return
	}
	if e.Kind == raft.Configuration && e.Data[0] == chat.Members {
		k.levels = append(k.levels, raised{e.Index, chat.Members})
		return
	}
	req, err := replica.DecodeRequest(e.Data)
	if up, ok := req.Command.(chat.Raise); err == nil && ok {
		if _, asked := k.attempts[upgradeAsked()]; up.Level > chat.Rooms && !asked {
			k.fail(ofLevels, "entry %d puts feature level %d in force, and no operator has asked for that", e.Index, up.Level)
		}
		k.levels = append(k.levels, raised{e.Index, up.Level})
		return
	}
	k.fail(ofLevels, "entry %d needs feature level %d, and level %d is in force", e.Index, e.Data[0], k.levels.at(e.Index))
}

// inForce looks at the level that a replica has after a step.
func (k *checks) inForce(s *server, was raft.Index) {
	st := &s.status
	if st.Quarantine != "" || int(st.Applied) > len(k.ghost) {
		return
	}
	k.looked(ofLevels)
	if want := k.levels.at(st.Applied); st.Level != want {
		k.fail(ofLevels, "n%d has applied %d entries and has level %d in force; the log says %d", s.id, st.Applied, st.Level, want)
	}
	k.w.markIf(st.Level > k.levels.at(was), LevelRaised, s.name)
}

// demanded looks at the answer to who asked for the newest level.
func (k *checks) demanded(s *server, r *replica.Reply) {
	k.looked(ofLevels)
	behind := func(id raft.ID) bool { return s.knows(id).Level < chat.NewestLevel }
	if r.Code == string(replica.OlderServer) && s.up && !slices.ContainsFunc(s.inForce().IDs(), behind) {
		k.fail(ofLevels, "n%d refuses the newest level, though all have said that they know it: %s", s.id, r.Why)
	}
	if r.Code == "" && s.status.Level < chat.NewestLevel {
		k.fail(ofLevels, "n%d grants the newest level, and has %d in force", s.id, s.status.Level)
	}
}
