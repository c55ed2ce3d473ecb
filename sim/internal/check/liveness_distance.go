package check

import (
	"time"

	"parley/core/raft"
	"parley/sim/internal/view"
)

// distanceFacts is the checker's own measurement of a leader's round trip to its quorum. It decides whether a handover
// for distance is justified. Times are on the leader's clock.
type distanceFacts struct {
	askedAt time.Duration // when it last asked for votes
	sent    uint64        // the last read round of this term
	rounds  []sentRound   // those that no quorum has echoed, oldest first
	slow    int           // rounds that took over remoteRoundTrip, since it last handed over for distance
	slowest time.Duration // of all such rounds in this term
	wasNear bool
}

type sentRound struct {
	round uint64
	at    time.Duration
}

const (
	remoteRoundTrip = 2 * time.Second
	nearRoundTrip   = time.Second
)

// won starts a term. A leader that was chosen by a transfer must have been near before it hands over again. A slow
// election counts as two slow rounds.
func (d *distanceFacts) won(now time.Duration, byTransfer bool) {
	took := now - d.askedAt
	*d = distanceFacts{wasNear: !byTransfer || took < nearRoundTrip+clockStep}
	if took > nearRoundTrip-clockStep {
		d.slow = 2
	}
}

// timeRequests notes the vote requests and new read rounds that a server has just sent.
func (k *Checks) timeRequests(s *view.Server) {
	d := &k.facts[s.ID].leading.distance
	for i := range s.Out.Sends {
		switch m := s.Out.Sends[i].Raft; {
		case m == nil || !s.Adaptive:
		case m.Kind == raft.Vote:
			d.askedAt = k.w.LocalTime(s)
		case m.Kind == raft.Append && m.Round > d.sent:
			d.sent = m.Round
			d.rounds = append(d.rounds, sentRound{m.Round, k.w.LocalTime(s)})
		}
	}
}

// timeEchoes measures the rounds that a quorum has echoed.
func (k *Checks) timeEchoes(s *view.Server) {
	l := &k.facts[s.ID].leading
	d := &l.distance
	hasEchoed := func(id raft.ID) bool {
		return id == s.ID || (int(id) < len(l.answers) && l.answers[id].echo >= d.rounds[0].round)
	}
	for len(d.rounds) > 0 && s.InForce().Quorum(hasEchoed) {
		took := k.w.LocalTime(s) - d.rounds[0].at
		d.rounds = d.rounds[1:]
		d.wasNear = d.wasNear || took < nearRoundTrip+clockStep
		if took > remoteRoundTrip-clockStep {
			d.slow++
			d.slowest = max(d.slowest, took)
		}
	}
}

// justifiesHandover reports whether the leader may hand over because it is remote.
func (d *distanceFacts) justifiesHandover() bool { return d.wasNear && d.slow >= 3 }
