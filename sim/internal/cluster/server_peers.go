package cluster

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// What the shells of replicas do on both ends of a link, before anything else: they tell each other in
// which life they are and what they have seen of the other. core/replica decides what follows. Like a real
// shell, this one saves the lives that it has seen immediately, and their promises up to ten seconds later.

// known is what a replica's shell remembers of its peers, by their IDs.
type known []*sighting

// sighting is what was seen of a peer.
type sighting struct {
	replica.Seen
	life    int    // the newest that came
	refused []int  // lives
	said    said   // see versions.go
	linked  said   // in which lives they last told each other their members …
	address string // … and where the peer was then

	saved  replica.Seen  // the promises on disk until saveAt
	saveAt time.Duration // when all of Seen is on disk
}

const saveSightingsAfter = 10 * time.Second

func (k *sighting) hear(m *raft.Message, now time.Duration) {
	if now >= k.saveAt {
		k.saved, k.saveAt = k.Seen, now+saveSightingsAfter
	}
	k.Hear(m)
}

// onDisk returns the part of the sighting that would survive a crash.
func (k *sighting) onDisk(now time.Duration) replica.Seen {
	seen := k.Seen
	if now < k.saveAt {
		seen.Term, seen.Voted, seen.In, seen.Acked = k.saved.Term, k.saved.Voted, k.saved.In, k.saved.Acked
	}
	return seen
}

func (s *Server) forgetUnsavedSightings() {
	for _, o := range s.cluster.Servers {
		k := s.Knows(o.ID)
		k.Seen = k.onDisk(s.cluster.now)
	}
}

// opening is how a life of a store names itself.
type opening struct {
	boot uint64
	life replica.Life
}

func (s *Server) opening() opening { return opening{s.Disk.Boot, *s.Disk.LifeAt(s.Disk.Boot)} }

// drawLife gives the life that begins its name, and has the disk keep it.
func (s *Server) drawLife() {
	d := s.Disk
	for uint64(len(d.Lives)) <= d.Boot {
		d.Lives = append(d.Lives, replica.Life{})
	}
	binary.BigEndian.PutUint64(d.Lives[d.Boot][:], s.cluster.Dice.Draw(LifePurpose, uint64(s.ID), 1<<43|uint64(s.Life)))
}

func (s *Server) Knows(peer raft.ID) *sighting {
	if s.known == nil {
		s.known = make(known, plan.MaxMachines+1)
	}
	if s.known[peer] == nil {
		s.known[peer] = &sighting{}
	}
	return s.known[peer]
}

// meets says whether a replica listens to that life of a peer. What comes late from an earlier one was let
// in then. A life that ended before anybody met it had no link.
func (s *Server) meets(from *Server, life int, o opening) bool {
	k := s.Knows(from.ID)
	switch {
	case life <= from.rollback.lostIn: // no connection outlives the restore of a machine
		return false
	case life <= k.life:
		if slices.Contains(k.refused, life) {
			return false
		}
		s.hearsLevel(from, life)
		return true
	case !from.Up || from.Life != life:
		return false
	case s.Paused && from.RolledBack: // it can't shake hands, so it can't expose the rollback yet
		return false
	}
	metLostLife := from.rollback.copiedIn < k.life && k.life <= from.rollback.lostIn
	k.life = life
	why := from.kept.Forgot(s.ID, &k.Seen, from.Disk.LifeAt(k.Boot))
	if why == "" && metLostLife && !s.RolledBack {
		s.cluster.Fail("order",
			"n%d kept running on a rolled-back disk, although n%d told it about an incarnation that the disk does not record",
			from.ID, s.ID)
	}
	if why == "" && k.Admits(o.boot, o.life) {
		k.Boot, k.Life = o.boot, o.life
		s.hearsLevel(from, life)
		return true
	}
	k.refused = append(k.refused, life)
	s.cluster.Mark(coverage.PeerNotBelieved, s.Name)
	if why != "" {
		from.halt(store.Rollback.String() + ": " + why)
	}
	return false
}

// greet lets a new life and its peers tell each other who they are, as far as links stand.
func (cl *Cluster) greet(s *Server) {
	for _, o := range cl.Servers {
		if o != s && s.Up && o.Up && cl.Open(s.ID, o.ID) && cl.Open(o.ID, s.ID) {
			cl.linked(s, o, s.Life, s.opening())
		}
	}
}

// linked says whether both ends let a packet through.
func (cl *Cluster) linked(from, to *Server, life int, o opening) bool {
	return cl.admitted(from, to) && to.meets(from, life, o) && from.meets(to, to.Life, to.opening())
}
