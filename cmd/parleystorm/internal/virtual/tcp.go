package virtual

// This file models the kernel's side of a connection: when segments arrive, and when TCP times out. ACKs are not
// modelled. Instead, a segment stays with its sender until it arrives. All callers hold the network's lock.

import (
	"cmp"
	"syscall"
	"time"
)

const (
	// window is how many bytes a writer may be ahead of the reader. It represents both sockets' buffers.
	window     = 512 << 10
	maxSegment = 16 << 10

	// Go enables TCP keepalive: an idle connection is probed every 15 s, and closed after nine unanswered probes.
	probeEvery       = 15 * time.Second
	keepaliveTimeout = 10 * probeEvery

	// Linux first retransmits after one round trip plus 200 ms. It doubles that timeout up to 2 minutes, and gives up
	// after about 15 minutes.
	minRTO            = 200 * time.Millisecond
	maxRTO            = 2 * time.Minute
	retransmitTimeout = 15 * time.Minute
)

const (
	errReset    = syscall.ECONNRESET
	errTimedOut = syscall.ETIMEDOUT
)

// sender is the state of one direction of a connection. A zero time means that the field does not currently apply.
type sender struct {
	inFlight      []segment // oldest first
	inFlightBytes int
	timer         *time.Timer // calls advance
	timerAt       time.Time

	openSince    time.Time // when the link last became open
	lastArrival  time.Time // arrival time of the segment before inFlight[0]
	silentSince  time.Time // when the peer stopped acknowledging
	retransmitAt time.Time // the first retransmission after the link healed
	fullSince    time.Time // see checkZeroWindow
	probeAt      time.Time // see sendKeepalive
}

type segment struct {
	kind  segmentKind
	bytes []byte
	sent  time.Time
	lag   time.Duration // applies while the link has a Path
}

type segmentKind uint8

const (
	data segmentKind = iota
	fin
	reset
)

// sendWindow returns how many bytes can be written without blocking.
func (c *conn) sendWindow() int { return window - c.inFlightBytes - c.peer.received.Len() }

func (c *conn) link() Link {
	from := c.process.machine
	to := c.peer.process.machine
	link := from.network.effectiveLink(from, to)
	switch {
	case from != to && (from.ip != c.ip || to.ip != c.peer.ip):
		link.State = Dropping
	case c.silenceMode != Open:
		link.State = max(link.State, c.silenceMode)
	case link.State == Open && (c.process.frozen || c.peer.process.frozen):
		link.State = Holding
	}
	return link
}

func (c *conn) markLinkUsed() {
	c.process.machine.network.markLinkUsed(c.process.machine, c.peer.process.machine)
}

func (c *conn) send(kind segmentKind, b []byte) {
	c.inFlight = append(c.inFlight, segment{kind: kind, bytes: b, sent: time.Now(), lag: c.enterPath(len(b))})
	c.inFlightBytes += len(b)
	if len(c.inFlight) == 1 {
		c.advance()
	}
}

// advance delivers the segments that are due, times out a peer that has been silent for too long, and sets the timer
// for the next such event. It must be called whenever a link changes.
func (c *conn) advance() {
	link := c.link()
	if len(c.inFlight) > 0 {
		c.markLinkUsed()
	}
	c.planRetransmission(link)
	switch {
	case link.State == Dropping || time.Now().Before(c.retransmitAt):
		c.openSince = time.Time{}
		c.checkAckTimeout()
	case link.State == Holding:
		c.openSince = time.Time{}
		c.silentSince = time.Time{}
	default:
		c.openSince = cmp.Or(c.openSince, time.Now())
		c.silentSince = time.Time{}
		c.deliver(link)
	}
	c.checkZeroWindow()
	if c.isDone() && c.peer.isDone() {
		c.unregister()
		c.peer.unregister()
	}
}

func (c *conn) isDone() bool { return c.closed && len(c.inFlight) == 0 }

func (c *conn) unregister() {
	c.timer.Stop()
	delete(c.process.machine.network.conns, c)
}

func (c *conn) deliver(link Link) {
	for len(c.inFlight) > 0 {
		s := c.inFlight[0]
		due := c.arrivalTime(s, link)
		if time.Now().Before(due) {
			c.wakeAt(due)
			return
		}
		c.lastArrival = due
		c.inFlight[0] = segment{}
		c.inFlight = c.inFlight[1:]
		c.inFlightBytes -= len(s.bytes)
		c.peer.receiveSegment(s)
	}
	c.sendKeepalive()
}

// arrivalTime returns when s will arrive if the link does not change. s must be the oldest segment in flight.
func (c *conn) arrivalTime(s segment, link Link) time.Time {
	if link.Path != (Path{}) {
		link.Delay += s.lag
	}
	due := laterOf(laterOf(s.sent, c.openSince).Add(link.Delay), c.lastArrival)
	if link.BytesPerSecond > 0 {
		due = due.Add(time.Duration(len(s.bytes)) * time.Second / time.Duration(link.BytesPerSecond))
	}
	return due
}

// receiveSegment handles an incoming segment. A closed or failed end responds to data with a reset.
func (c *conn) receiveSegment(s segment) {
	switch {
	case s.kind == reset:
		c.abort(errReset)
	case c.failure != 0 || (c.closed && s.kind == data):
		c.send(reset, nil)
	case s.kind == fin:
		c.gotFIN = true
	default:
		c.received.Write(s.bytes)
		c.process.machine.bytesReceived += len(s.bytes)
	}
	c.changed.Broadcast()
}

// sendKeepalive models keepalive on an open link. A probe has an effect only if the peer is gone, so only that case is
// simulated.
func (c *conn) sendKeepalive() {
	peerIsGone := c.peer.failure != 0 && len(c.peer.inFlight) == 0
	if peerIsGone && c.failure == 0 && !c.closed {
		c.probeAt = cmp.Or(c.probeAt, time.Now().Add(probeEvery))
		c.abortAt(c.probeAt, errReset)
	}
}

// checkAckTimeout aborts the connection once TCP would have timed out waiting for acknowledgements.
func (c *conn) checkAckTimeout() {
	if c.failure != 0 && len(c.inFlight) == 0 {
		return
	}
	c.silentSince = cmp.Or(c.silentSince, time.Now())
	switch {
	case len(c.inFlight) > 0:
		c.abortAt(c.firstLossTime().Add(cmp.Or(c.ackTimeout, retransmitTimeout)), errTimedOut)
	case c.ackTimeout > 0: // this overrides the probe count, but Linux checks it only from the second probe
		c.abortAt(c.silentSince.Add(max(c.ackTimeout, 2*probeEvery)), errTimedOut)
	default:
		c.abortAt(c.silentSince.Add(keepaliveTimeout), errTimedOut)
	}
}

// firstLossTime returns when the oldest segment was first lost.
func (c *conn) firstLossTime() time.Time { return laterOf(c.silentSince, c.inFlight[0].sent) }

// planRetransmission computes the time of the first retransmission after a link that dropped segments has healed.
func (c *conn) planRetransmission(link Link) {
	if link.State == Dropping || c.silentSince.IsZero() || len(c.inFlight) == 0 {
		c.retransmitAt = time.Time{}
		return
	}
	if c.retransmitAt.IsZero() {
		c.retransmitAt = c.firstLossTime()
		for pause := minRTO + 2*link.Delay; !c.retransmitAt.After(time.Now()); pause = min(2*pause, maxRTO) {
			c.retransmitAt = c.retransmitAt.Add(pause)
		}
	}
	c.wakeAt(c.retransmitAt)
}

// checkZeroWindow aborts a connection whose window stays full for ackTimeout because the peer is not reading. See
// TCP_USER_TIMEOUT in tcp(7). Data that a link holds or delays does not count.
func (c *conn) checkZeroWindow() {
	isFull := c.sendWindow() == 0 && (len(c.inFlight) == 0 || c.peer.process.frozen)
	if !isFull || c.ackTimeout == 0 || c.failure != 0 {
		c.fullSince = time.Time{}
		return
	}
	c.fullSince = cmp.Or(c.fullSince, time.Now())
	c.abortAt(c.fullSince.Add(c.ackTimeout), errTimedOut)
}

// abortAt aborts the connection if at has passed. Otherwise it schedules advance to re-evaluate at that time.
func (c *conn) abortAt(at time.Time, why syscall.Errno) {
	if time.Now().Before(at) {
		c.wakeAt(at)
		return
	}
	c.markLinkUsed()
	c.abort(why)
}

// abort makes the kernel drop the connection without notifying the peer.
func (c *conn) abort(why syscall.Errno) {
	c.failure = cmp.Or(c.failure, why)
	c.inFlight = nil
	c.inFlightBytes = 0
	c.silentSince = time.Time{}
	c.changed.Broadcast()
	c.peer.wakeAt(time.Now()) // the peer may need to start probing
}

// wakeAt schedules a call to advance no later than at.
func (c *conn) wakeAt(at time.Time) {
	if c.timerAt.IsZero() || at.Before(c.timerAt) {
		c.timerAt = at
		c.timer.Reset(time.Until(at))
	}
}

func laterOf(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
