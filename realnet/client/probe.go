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
	isBehind      bool          // the last probe found that the server was not up to date

	// reconnectSurgeUntil is the end of a period in which this server is busy accepting the clients of a failed server.
	reconnectSurgeUntil time.Duration
	lastHeartbeatAt     time.Duration // when the last heartbeat arrived; 0 if none has
	// heartbeatLate is set when a heartbeat is overdue, in which case the client asks another server about this one.
	heartbeatLate bool

	// nextTickAt is the time of the next tick. It is 0 if no tick is needed until event feeds start using the
	// connection.
	nextTickAt       time.Duration
	decisionDeferred bool // the last tick ran late, so it made no failover decision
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
	probeTimeout          = time.Second
	maxRoundTrip          = 2 * time.Second
	suspectRecheck        = 100 * time.Millisecond
	processPauseThreshold = 250 * time.Millisecond // a tick delayed this long means that the process was paused

	heartbeatInterval = 700 * time.Millisecond
	// heartbeatTimeout, plus one round trip, is how long after the previous heartbeat the next one counts as late.
	heartbeatTimeout = heartbeatInterval + 500*time.Millisecond

	// After another server fails, timeouts are extended by reconnectSurgeExtraTimeout for a period of
	// reconnectSurgeDuration. Clients that left a server because it was busy would only add more handshakes.
	reconnectSurgeDuration     = 10 * time.Second
	reconnectSurgeExtraTimeout = 4 * time.Second
	maxRecheck                 = probeEvery / 2
)

// tick advances the detector, given the current demand and the total bytes received on the connection. send reports
// that a probe should be sent now. leave reports that feeds should move to any server for which canReplace is true.
func (p *prober) tick(now time.Duration, d feedDemand, received uint64) (send, leave bool) {
	if d == noDemand {
		p.quietSince = 0
		p.suspectSince = 0
		p.isBehind = false
		p.nextTickAt = 0
		p.lastHeartbeatAt = 0
		p.heartbeatLate = false
		return false, false
	}
	// If this process was paused, defer the decision so that data that arrived in the meantime is read first. Defer
	// only once in a row, because a busy process is always late.
	p.decisionDeferred = !p.decisionDeferred && p.nextTickAt != 0 && now > p.nextTickAt+processPauseThreshold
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
	p.heartbeatLate = p.quietSince != 0 && now >= lateAt && !p.decisionDeferred
	// While clients are reconnecting after another server's failure, ignore a failed probe. A partitioned server closes
	// its event feeds anyway.
	refused := p.isBehind && now >= p.reconnectSurgeUntil
	switch suspect := refused || (p.quietSince != 0 && now >= overdueAt); {
	case suspect:
		if p.suspectSince == 0 {
			p.suspectSince = now
		}
		p.nextTickAt = now + min(suspectRecheck+now-p.suspectSince, maxRecheck)
		return send, !p.decisionDeferred
	case p.heartbeatLate:
		p.suspectSince = 0
		p.nextTickAt = min(overdueAt, now+maxRecheck)
	case p.quietSince != 0:
		p.suspectSince = 0
		p.nextTickAt = min(overdueAt, max(lateAt, now+suspectRecheck))
	default:
		p.suspectSince = 0
		p.nextTickAt = p.nextProbeAt
	}
	return send, false
}

// deadlines returns the times at which the current silence makes the server late and suspect, respectively.
func (p *prober) deadlines() (lateAt, overdueAt time.Duration) {
	overdueAt = p.quietSince + probeTimeout + 2*p.roundTrip
	lateAt = overdueAt
	// A probe is sent before the heartbeat becomes late, and has the remaining time to get a response.
	if p.lastHeartbeatAt != 0 {
		lateAt = max(p.lastHeartbeatAt, p.quietSince-probeEvery) + heartbeatTimeout + p.roundTrip
	}
	if p.quietSince < p.reconnectSurgeUntil {
		overdueAt += reconnectSurgeExtraTimeout
		lateAt += reconnectSurgeExtraTimeout
	}
	return lateAt, overdueAt
}

// recordResponse records the response to the outstanding probe. The caller must then call tick.
func (p *prober) recordResponse(now time.Duration, current bool) {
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
	} else if !p.isBehind {
		// The probe may have coincided with an election, so retry at once to give this server the same chance as the
		// others.
		p.nextProbeAt = now
	}
	p.probeSentAt = 0
	p.isBehind = !current
}

// recordHeartbeat records a heartbeat. Once a probe has measured the round trip, a heartbeat from an up-to-date server
// replaces the next probe. The caller must then call tick.
func (p *prober) recordHeartbeat(now time.Duration, current bool) {
	switch {
	case p.confirmedAt == 0 || p.isBehind:
	case current:
		p.nextProbeAt = now + probeEvery
	default:
		p.nextProbeAt = min(p.nextProbeAt, now)
	}
	p.lastHeartbeatAt = now
}

// beating reports whether a heartbeat has arrived recently.
func (p *prober) beating(now time.Duration) bool {
	return p.lastHeartbeatAt != 0 && now < p.lastHeartbeatAt+heartbeatTimeout
}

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
	case p.isBehind:
		return false
	case p.confirmedAt < suspect.suspectSince:
		p.nextProbeAt = min(p.nextProbeAt, now)
		return false
	}
	return suspect.receivedBytes > 0 || now >= suspect.suspectSince+3*p.probeLatency
}
