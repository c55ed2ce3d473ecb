package client

import "time"

// prober decides when a connection is probed, and when its server is suspect. It has no clock and no socket:
// failover.go tells it what happens, and sends what it asks for.
//
// A probe is a linearizable read. A server that answers it runs, reaches a majority and has applied all that was
// acknowledged before. Suspicion alone moves no feed: another server must answer a probe that was sent later. So a line
// that is slow or down for all servers moves none.
type prober struct {
	sentAt      time.Duration // of the probe that has no answer yet; 0: none
	nextAt      time.Duration // when the next probe is due
	confirmedAt time.Duration // when the last probe was sent that found the server current
	took        time.Duration // until that one was answered
	roundTrip   time.Duration // of recent probes

	quietSince   time.Duration // an answer is expected, and no byte has come since; 0: none is expected
	received     uint64        // bytes, at the last tick
	suspectSince time.Duration // 0: the server is not suspect
	refused      bool          // the last answer said that the server is not current

	rushUntil time.Duration // another server has failed, and its clients keep this one busy until then
	beatAt    time.Duration // of the last beat; 0: none has come
	late      bool          // the next one is overdue, so another server is asked about this one

	wakeAt time.Duration // when to tick next; 0: not before the demand changes
	waited bool          // the last tick came late and gave no verdict
}

// demand is what the users of a connection want of its server.
type demand uint8

const (
	noDemand  demand = iota
	attaching        // feeds wait to be granted. That answer does for a probe, which would count as a call before login
	following        // feeds run, or may come here from a suspect server
)

const (
	probeEvery     = time.Second // from an answer to the next probe
	answerWithin   = time.Second // plus two round trips
	mostRoundTrip  = 2 * time.Second
	suspectRecheck = 100 * time.Millisecond
	lateTick       = 250 * time.Millisecond // a tick so late shows that this process did not run

	beatEvery  = 700 * time.Millisecond
	beatWithin = beatEvery + 500*time.Millisecond // plus a round trip

	// In a rush, answers may take rushPatience longer. Clients that left a busy server would only add handshakes.
	rushFor        = 10 * time.Second
	rushPatience   = 4 * time.Second
	slowestRecheck = probeEvery / 2
)

// tick takes the demand and the count of bytes that the connection has received. send says that a probe is to leave
// now. leave says that feeds are to go to any server that replaces this one.
func (p *prober) tick(now time.Duration, d demand, received uint64) (send, leave bool) {
	if d == noDemand {
		p.quietSince = 0
		p.suspectSince = 0
		p.refused = false
		p.wakeAt = 0
		p.beatAt = 0
		p.late = false
		return false, false
	}
	// After a pause of this process, what has arrived meanwhile is read first. Only once: a busy process
	// is always late.
	p.waited = !p.waited && p.wakeAt != 0 && now > p.wakeAt+lateTick
	if send = d == following && p.sentAt == 0 && now >= p.nextAt; send {
		p.sentAt = now
	}
	switch {
	case d == following && p.sentAt == 0:
		p.quietSince = 0
	case send || p.quietSince == 0 || received != p.received: // the answer may stand behind a long backlog
		p.quietSince = now
	}
	p.received = received

	lateAt, overdueAt := p.limits()
	p.late = p.quietSince != 0 && now >= lateAt && !p.waited
	refused := p.refused && now >= p.rushUntil // in a rush, a server that is cut off ends its feeds by itself
	switch suspect := refused || (p.quietSince != 0 && now >= overdueAt); {
	case suspect:
		if p.suspectSince == 0 {
			p.suspectSince = now
		}
		p.wakeAt = now + min(suspectRecheck+now-p.suspectSince, slowestRecheck)
		return send, !p.waited
	case p.late:
		p.suspectSince = 0
		p.wakeAt = min(overdueAt, now+slowestRecheck)
	case p.quietSince != 0:
		p.suspectSince = 0
		p.wakeAt = min(overdueAt, max(lateAt, now+suspectRecheck))
	default:
		p.suspectSince = 0
		p.wakeAt = p.nextAt
	}
	return send, false
}

// limits says when the present silence makes the server late, and when suspect.
func (p *prober) limits() (lateAt, overdueAt time.Duration) {
	overdueAt = p.quietSince + answerWithin + 2*p.roundTrip
	lateAt = overdueAt
	if p.beatAt != 0 { // the probe leaves before the beat is late, and has the rest of that time
		lateAt = max(p.beatAt, p.quietSince-probeEvery) + beatWithin + p.roundTrip
	}
	if p.quietSince < p.rushUntil {
		overdueAt += rushPatience
		lateAt += rushPatience
	}
	return lateAt, overdueAt
}

// answered takes the answer to the probe. A tick must follow.
func (p *prober) answered(now time.Duration, current bool) {
	if p.sentAt == 0 {
		return
	}
	p.nextAt = now + probeEvery
	if current {
		// The estimate falls at once and rises in steps, so one slow answer does not delay the next verdict much.
		p.roundTrip = min(now-p.sentAt, 2*p.roundTrip+100*time.Millisecond, mostRoundTrip)
		p.confirmedAt = p.sentAt
		p.took = now - p.sentAt
	} else if !p.refused { // the probe may have met an election: the server gets the same chance as the others
		p.nextAt = now
	}
	p.sentAt = 0
	p.refused = !current
}

// beat takes a beat. One that is current does for a probe, once a probe has measured the round trip. A
// tick must follow.
func (p *prober) beat(now time.Duration, current bool) {
	switch {
	case p.confirmedAt == 0 || p.refused:
	case current:
		p.nextAt = now + probeEvery
	default:
		p.nextAt = min(p.nextAt, now)
	}
	p.beatAt = now
}

// beating says that the last beat is recent.
func (p *prober) beating(now time.Duration) bool { return p.beatAt != 0 && now < p.beatAt+beatWithin }

// granted notes that the server has granted a feed, which is as good as an answer until the next probe is due.
func (p *prober) granted(now time.Duration) {
	if p.nextAt == 0 {
		p.nextAt = now + probeEvery
	}
}

// replaces says whether feeds are to come here from a suspect server. This server must have answered a probe that was
// sent since the suspicion began; if it has not, such a probe is due at once, and a tick must follow. A connection that
// is still being made gets the three round trips that this takes.
func (p *prober) replaces(now time.Duration, suspect *prober) bool {
	switch {
	case p.refused:
		return false
	case p.confirmedAt < suspect.suspectSince:
		p.nextAt = min(p.nextAt, now)
		return false
	}
	return suspect.received > 0 || now >= suspect.suspectSince+3*p.took
}
