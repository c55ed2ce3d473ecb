package sim

import (
	"encoding/binary"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
)

// What the shells of replicas do on both ends of a link, before anything else: they tell each other in
// which life they are and what they have seen of the other. core/replica decides what follows. A real shell
// writes down at once what lives it has seen, and what they promised a few seconds later; here nothing is forgotten.

// known is what a replica's shell remembers of its peers.
type known map[raft.ID]*sighting

// sighting is what was seen of a peer.
type sighting struct {
	replica.Seen
	life    int    // the newest that came
	refused []int  // lives
	said    said   // see versions.go
	linked  said   // in which lives they last told each other their members …
	address string // … and where the peer was then
}

// opening is how a life of a store names itself.
type opening struct {
	boot uint64
	life replica.Life
}

func (s *server) opening() opening { return opening{s.disk.boot, *s.disk.drawn(s.disk.boot)} }

// drawLife gives the life that begins its name, and has the disk keep it.
func (s *server) drawLife() {
	d := s.disk
	for uint64(len(d.lives)) <= d.boot {
		d.lives = append(d.lives, replica.Life{})
	}
	binary.BigEndian.PutUint64(d.lives[d.boot][:], s.w.dice.draw(diceLife, uint64(s.id), 1<<43|uint64(s.life)))
}

// drawn is what was drawn when the store was opened for the boot-th time.
func (d *disk) drawn(boot uint64) *replica.Life {
	if boot >= uint64(len(d.lives)) {
		return new(replica.Life)
	}
	return &d.lives[boot]
}

func (s *server) knows(peer raft.ID) *sighting {
	if s.known == nil {
		s.known = known{}
	}
	if s.known[peer] == nil {
		s.known[peer] = &sighting{}
	}
	return s.known[peer]
}

// meets says whether a replica listens to that life of a peer. What comes late from an earlier one was let
// in then. A life that ended before anybody met it had no link.
func (s *server) meets(from *server, life int, o opening) bool {
	k := s.knows(from.id)
	switch {
	case life <= k.life:
		if slices.Contains(k.refused, life) {
			return false
		}
		s.hearsLevel(from, life)
		return true
	case !from.up || from.life != life:
		return false
	}
	k.life = life
	why := from.kept.Forgot(s.id, &k.Seen, from.disk.drawn(k.Boot))
	if why == "" && k.Admits(o.boot, o.life) {
		k.Boot, k.Life = o.boot, o.life
		s.hearsLevel(from, life)
		return true
	}
	k.refused = append(k.refused, life)
	s.w.mark(PeerNotBelieved, s.name)
	if why != "" {
		from.halt(replica.Rollback.String() + ": " + why)
	}
	return false
}

// greet lets a new life and its peers tell each other who they are, as far as links stand.
func (w *world) greet(s *server) {
	for _, o := range w.servers {
		if o != s && s.up && o.up && w.open(s.id, o.id) && w.open(o.id, s.id) {
			w.linked(s, o, s.life, s.opening())
		}
	}
}

// linked says whether both ends let a packet through.
func (w *world) linked(from, to *server, life int, o opening) bool {
	return w.admitted(from, to) && to.meets(from, life, o) && from.meets(to, to.life, to.opening())
}
