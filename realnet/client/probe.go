package client

import "time"

// prober is the failure detector for one connection. It decides when to send a probe and when the server is suspect. It
// has no clock or socket: failover.go supplies its inputs and sends the probes.
//
// A probe is a linearizable read, so a server that responds is running, can reach a majority and has applied everything
// that was acknowledged earlier. Suspicion alone never moves a feed, because another server must also respond to a
// later probe. A network that is slow or down for all servers therefore causes no failover.
type prober struct {
	probeSentAt  time.Duration // when the outstanding probe was sent; 0 if there is none
	nextProbeAt  time.Duration // when the next probe is due
	confirmedAt  time.Duration // when the last successful probe was sent
	probeLatency time.Duration // response time of the last successful probe
	roundTrip    time.Duration // round-trip time estimated from recent probes

	// quietSince is when the client began waiting for a response without receiving any bytes, or 0 if it isn't waiting.
	quietSince    time.Duration
	receivedBytes uint64        // total bytes received, as of the last tick
	suspectSince  time.Duration // when the server became suspect; 0 if it isn't
	notCurrent    bool          // the last probe found that the server was not up to date

	// rushUntil is the end of a rush: a period in which this server is busy accepting the clients of a failed server.
	rushUntil time.Duration
	beatAt    time.Duration // when the last heartbeat arrived; 0 if none has
	// heartbeatLate is set when a heartbeat is overdue, in which case the client asks another server about this one.
	heartbeatLate bool

	// wakeAt is the time of the next tick. It is 0 if no tick is needed until event feeds start using the connection.
	wakeAt          time.Duration
	verdictDeferred bool // the last tick ran late, so it made no failover decision
}

// feedDemand describes how feeds are using a connection, which determines whether it is probed.
type feedDemand uint8

const (
	noDemand feedDemand = iota
	// feedsAttaching means that event feeds are waiting for the server to accept their subscriptions. That response
	// stands in for a probe, which would count against the server's limit on calls before sign-in.
	feedsAttaching
	// feedsRunning means that event feeds are running on this connection, or may move to it from a suspect server.
	feedsRunning
)

const (
	probeEvery = time.Second // delay between a response and the next probe
	// probeTimeout, plus two round trips, is how long a server may stay silent after a probe before it is suspect.
	probeTimeout   = time.Second
	maxRoundTrip   = 2 * time.Second
	suspectRecheck = 100 * time.Millisecond
	lateTick       = 250 * time.Millisecond // a tick delayed this long means that the process was paused

	beatEvery = 700 * time.Millisecond
	// beatTimeout, plus one round trip, is how long after the previous heartbeat the next one counts as late.
	beatTimeout = beatEvery + 500*time.Millisecond

	// After another server fails, timeouts are extended by rushExtraTimeout for a period of rushDuration. Clients that left
	// a server because it was busy would only add more handshakes.
	rushDuration     = 10 * time.Second
	rushExtraTimeout = 4 * time.Second
	maxRecheck       = probeEvery / 2
)

// tick advances the detector, given the current demand and the total bytes received on the connection. send reports
// that a probe should be sent now. leave reports that feeds should move to any server for which canReplace is true.
func (p *prober) tick(now time.Duration, d feedDemand, received uint64) (send, leave bool) {
	if d == noDemand {
		p.quietSince = 0
		p.suspectSince = 0
		p.notCurrent = false
		p.wakeAt = 0
		p.beatAt = 0
		p.heartbeatLate = false
		return false, false
	}
	// If this process was paused, defer the decision so that data that arrived in the meantime is read first. Defer
	// only once in a row, because a busy process is always late.
	p.verdictDeferred = !p.verdictDeferred && p.wakeAt != 0 && now > p.wakeAt+lateTick
	if send = d == feedsRunning && p.probeSentAt == 0 && now >= p.nextProbeAt; send {
		p.probeSentAt = now
	}
	switch {
	case d == feedsRunning && p.probeSentAt == 0:
		p.quietSince = 0
	case send || p.quietSince == 0 || received != p.receivedBytes:
		// Any received bytes restart the timeout, because the response may be queued behind a long backlog.
		p.quietSince = now
	}
	p.receivedBytes = received

	lateAt, overdueAt := p.deadlines()
	p.heartbeatLate = p.quietSince != 0 && now >= lateAt && !p.verdictDeferred
	// While clients are reconnecting after another server's failure (a rush), ignore a failed probe. A partitioned
	// server closes its event feeds anyway.
	refused := p.notCurrent && now >= p.rushUntil
	switch suspect := refused || (p.quietSince != 0 && now >= overdueAt); {
	case suspect:
		if p.suspectSince == 0 {
			p.suspectSince = now
		}
		p.wakeAt = now + min(suspectRecheck+now-p.suspectSince, maxRecheck)
		return send, !p.verdictDeferred
	case p.heartbeatLate:
		p.suspectSince = 0
		p.wakeAt = min(overdueAt, now+maxRecheck)
	case p.quietSince != 0:
		p.suspectSince = 0
		p.wakeAt = min(overdueAt, max(lateAt, now+suspectRecheck))
	default:
		p.suspectSince = 0
		p.wakeAt = p.nextProbeAt
	}
	return send, false
}

// deadlines returns the times at which the current silence makes the server late and suspect, respectively.
func (p *prober) deadlines() (lateAt, overdueAt time.Duration) {
	overdueAt = p.quietSince + probeTimeout + 2*p.roundTrip
	lateAt = overdueAt
	// A probe is sent before the heartbeat becomes late, and has the remaining time to get a response.
	if p.beatAt != 0 {
		lateAt = max(p.beatAt, p.quietSince-probeEvery) + beatTimeout + p.roundTrip
	}
	if p.quietSince < p.rushUntil {
		overdueAt += rushExtraTimeout
		lateAt += rushExtraTimeout
	}
	return lateAt, overdueAt
}

// noteResponse records the response to the outstanding probe. The caller must then call tick.
func (p *prober) noteResponse(now time.Duration, current bool) {
	if p.probeSentAt == 0 {
		return
	}
	p.nextProbeAt = now + probeEvery
	if current {
		// The estimate falls immediately but rises gradually, so that one slow response doesn't delay failure detection
		// much.
		p.roundTrip = min(now-p.probeSentAt, 2*p.roundTrip+100*time.Millisecond, maxRoundTrip)
		p.confirmedAt = p.probeSentAt
		p.probeLatency = now - p.probeSentAt
	} else if !p.notCurrent {
		// The probe may have coincided with an election, so retry at once to give this server the same chance as the
		// others.
		p.nextProbeAt = now
	}
	p.probeSentAt = 0
	p.notCurrent = !current
}

// noteHeartbeat records a heartbeat. Once a probe has measured the round trip, a heartbeat from an up-to-date server replaces
// the next probe. The caller must then call tick.
func (p *prober) noteHeartbeat(now time.Duration, current bool) {
	switch {
	case p.confirmedAt == 0 || p.notCurrent:
	case current:
		p.nextProbeAt = now + probeEvery
	default:
		p.nextProbeAt = min(p.nextProbeAt, now)
	}
	p.beatAt = now
}

// beating reports whether a heartbeat has arrived recently.
func (p *prober) beating(now time.Duration) bool { return p.beatAt != 0 && now < p.beatAt+beatTimeout }

// granted records that the server has accepted a subscription to an event feed. That counts as a probe response
// until the next probe is due.
func (p *prober) granted(now time.Duration) {
	if p.nextProbeAt == 0 {
		p.nextProbeAt = now + probeEvery
	}
}

// canReplace reports whether feeds should move to this server from a suspect one. This server must have responded to a
// probe that was sent after the suspicion began. If it hasn't, such a probe becomes due immediately, and the caller
// must call tick. A suspect connection that is still being established is first allowed the three round trips that this
// needs.
func (p *prober) canReplace(now time.Duration, suspect *prober) bool {
	switch {
	case p.notCurrent:
		return false
	case p.confirmedAt < suspect.suspectSince:
		p.nextProbeAt = min(p.nextProbeAt, now)
		return false
	}
	return suspect.receivedBytes > 0 || now >= suspect.suspectSince+3*p.probeLatency
}
