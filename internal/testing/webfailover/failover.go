package webfailover

import (
	"slices"
	"time"
)

// This file models failover.js, which explains the reasons for these rules. Names follow that file, in which a beat is
// a heartbeat and a rush is the surge of reconnections after a busy server fails.

const (
	probeBusy    = 400 * time.Millisecond
	probeVisible = 2 * time.Second
	probeHidden  = 30 * time.Second
	basePatience = 1200 * time.Millisecond
	openingTrips = 4
	maxTrip      = 2 * time.Second
	maxStrikes   = 4
	hiddenBeat   = 4900 * time.Millisecond
	lateAfter    = 500 * time.Millisecond
	hiddenReturn = 4 * time.Second
	maxLag       = 3 * time.Second
	rushFor      = 20 * time.Second
	rushReturns  = 4
)

// VisibleHeartbeat is the heartbeat interval that a visible tab requests.
const VisibleHeartbeat = 700 * time.Millisecond

type phase uint8

const (
	opening phase = iota
	well
	probed
	suspected
)

// failureDetector is the failure detector for one socket.
type failureDetector struct {
	phase   phase
	since   time.Duration // when the phase began
	heard   time.Duration // when the last frame arrived
	asked   time.Duration // when the last probe was sent
	trip    time.Duration
	strikes int // consecutive sockets abandoned as silent; each doubles the timeouts

	wanted   time.Duration // the heartbeat interval that the tab requested
	beat     time.Duration // equal to wanted once the first heartbeat has arrived
	lag      int           // a hidden tab's random delay, as a fraction of RandomRange
	inquired bool          // a standby server has been asked about the current silence
	spread   time.Duration // the period over which hidden tabs spread their reconnections

	crowd     time.Duration // the last non-zero spread; it decreases only while the cluster is healthy
	rushUntil time.Duration
	refusedAt time.Duration // when the server first reported that it is not ready, or Never
	lost      int           // number of lost servers that heartbeats have reported
}

func newWatch(now, trip time.Duration, last failureDetector) failureDetector {
	w := failureDetector{since: now, heard: now, asked: now, trip: min(trip, maxTrip), strikes: last.strikes,
		spread: hiddenReturn}
	w.crowd = last.crowd
	w.rushUntil = now + rushFor
	w.refusedAt = Never
	if last.phase == suspected {
		w.strikes = min(w.strikes+1, maxStrikes)
	}
	return w
}

func (w *failureDetector) enter(next phase, now time.Duration) {
	w.phase = next
	w.since = now
}

func (w *failureDetector) opened(now time.Duration) {
	w.heard = now
	w.enter(well, now)
}

func (w *failureDetector) hear(now time.Duration) {
	w.heard = now
	w.inquired = false
	if w.phase == suspected {
		w.enter(probed, now)
	}
}

// wantBeats returns the heartbeat interval to request, or 0 if the tab has already requested one.
func (w *failureDetector) wantBeats(visible bool, chance int) time.Duration {
	if w.wanted != 0 {
		return 0
	}
	w.wanted = hiddenBeat
	w.lag = chance
	if visible {
		w.wanted = VisibleHeartbeat
		w.lag = 0
	}
	return w.wanted
}

func (w *failureDetector) beatHeard(now time.Duration, b Heartbeat, busy bool) {
	w.beat = w.wanted
	w.spread = b.Return
	calm := b.Current && b.Lost == 0
	if b.Return > w.crowd || (calm && b.Return > 0) {
		w.crowd = b.Return
	}
	if b.Lost > w.lost {
		w.expectRush(now)
	}
	if calm {
		w.rushUntil = 0
	}
	if b.Current || b.Lost > 0 {
		w.lost = b.Lost
	}
	if !b.Current || w.phase != well {
		return
	}
	if !busy {
		w.strikes = 0
	}
	w.since = now
	w.refusedAt = Never
}

func (w *failureDetector) expectRush(now time.Duration) { w.rushUntil = now + rushFor }

// rush returns the extra time that is added to every timeout during a surge of reconnections.
func (w *failureDetector) rush() time.Duration {
	return max(0, min(w.rushUntil-w.heard, rushReturns*w.crowd))
}

// lateAt returns when a heartbeat is late enough to ask a standby server about it.
func (w *failureDetector) lateAt() time.Duration {
	if w.beat == 0 || w.inquired {
		return Never
	}
	lag := min(2*w.spread, maxLag) * time.Duration(w.lag) / RandomRange
	return w.heard + w.beat + lag + (lateAfter+w.trip)<<w.strikes + w.rush()
}

// suspectAt returns when an unanswered probe times out.
func (w *failureDetector) suspectAt() time.Duration { return max(w.since, w.heard) + w.patience(1) }

func (w *failureDetector) probe(now time.Duration) {
	w.asked = now
	w.enter(probed, now)
}

// probeAnswered handles the response to a probe, and reports whether the tab should stay with the server.
func (w *failureDetector) probeAnswered(now time.Duration, v Readiness, busy bool) bool {
	w.trip = (w.trip + min(now-w.asked, maxTrip)) / 2
	if !busy {
		w.strikes = 0
	}
	w.enter(well, now)
	if v == Ready {
		w.refusedAt = Never
		return true
	}
	w.refusedAt = min(w.refusedAt, now)
	return w.rush() > 0 || now < w.refusedAt+w.crowd
}

func (w *failureDetector) patience(trips time.Duration) time.Duration {
	return (basePatience+trips*w.trip)<<w.strikes + w.rush()
}

func (w *failureDetector) due(busySince time.Duration, visible bool) time.Duration {
	switch w.phase {
	case opening:
		return w.since + w.patience(openingTrips)
	case probed:
		return min(w.suspectAt(), w.lateAt())
	case suspected:
		return w.since + w.patience(2)
	}
	every := probeHidden
	if visible {
		every = probeVisible
	}
	return min(w.since+every, max(busySince, w.heard)+probeBusy, w.lateAt())
}

const (
	headStart    = 300 * time.Millisecond
	refusedPause = 250 * time.Millisecond
	silentPause  = 1500 * time.Millisecond
	settleAfter  = 5 * time.Second
	giveUpAfter  = 10 * time.Second
)

// search polls the servers and picks the first one that is ready.
type search struct {
	began time.Duration
	rush  time.Duration
	best  searchResult
	all   []candidate // by server
}

type searchResult struct {
	server  int
	verdict Readiness
	trip    time.Duration
}

type candidate struct {
	due      time.Duration
	tries    int // requests sent since the server's last response
	answered bool
}

func newSearch(servers, current int, leaving bool, now, rush time.Duration) *search {
	s := &search{began: now, rush: rush, all: make([]candidate, servers)}
	for i := range s.all {
		s.all[i].due = now
		if servers > 1 && (i == current) == leaving {
			s.all[i].due += headStart
		}
	}
	return s
}

func (s *search) toAsk(now time.Duration) (servers []int) {
	for i := range s.all {
		if c := &s.all[i]; c.due <= now {
			c.due = now + silentPause<<c.tries + s.rush
			c.tries++
			servers = append(servers, i)
		}
	}
	return servers
}

func (s *search) answered(a SearchResponse, now time.Duration) {
	pause := refusedPause
	if a.Readiness == NoResponse {
		pause += s.rush / rushReturns
	}
	s.all[a.Request.Server] = candidate{due: now + pause, answered: true}
	waiting := slices.ContainsFunc(s.all, func(c candidate) bool { return c.tries > 0 })
	for i, c := range s.all {
		if !waiting && !c.answered {
			s.all[i].due = now
		}
	}
	if a.Readiness > s.best.verdict {
		s.best = searchResult{a.Request.Server, a.Readiness, now - a.Request.asked}
	}
}

func (s *search) end() time.Duration {
	switch {
	case s.best.verdict == Ready, !slices.ContainsFunc(s.all, func(c candidate) bool { return !c.answered }):
		return s.began
	case s.best.verdict == NotReady:
		return s.began + settleAfter
	}
	return s.began + giveUpAfter + s.rush
}

func (s *search) due() time.Duration {
	at := s.end()
	for _, c := range s.all {
		at = min(at, c.due)
	}
	return at
}
