package realnet

import (
	"slices"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/wire"
)

// This file sends heartbeats to clients.
//
// A machine that freezes or loses power doesn't close its connections. Its clients notice because the heartbeats stop,
// and then ask another server whether the cluster has also lost contact with it. Heartbeats are cheaper than client
// probes at the same rate, because they are all sent in one iteration of the event loop and share one linearizable
// read.

// heartbeatInterval is the time between two heartbeat ticks. parley.proto documents this value.
const heartbeatInterval = 700 * time.Millisecond

// beats is the server's heartbeat schedule. Only the event loop accesses it.
type beats struct {
	due       time.Duration // time of the next tick; 0 if no session wants heartbeats
	tickCount uint64
	// lostServers lists the unreachable servers as of the previous iteration.
	lostServers    []raft.ID
	probeSucceeded atomic.Bool // whether a read probe has succeeded since the last tick
}

// sessionBeats is the heartbeat state of one session. Only the event loop accesses it.
type sessionBeats struct {
	intervalTicks uint64 // interval in ticks; 0 if the client wants no heartbeats
	quiet         uint64 // ticks since the last frame was sent
	lastSent      *wire.Beat
}

// beatsAsked carries a client's request for heartbeats (wire.Beats) to the event loop.
type beatsAsked struct {
	conn     replica.Conn
	interval time.Duration
}

func (l *loop) startBeats(asked *beatsAsked) {
	c := l.conns[asked.conn]
	if c == nil {
		return
	}
	if asked.interval == 0 {
		c.beats.intervalTicks = 0
		return
	}
	c.beats.intervalTicks = uint64(max(1, asked.interval/heartbeatInterval))
	if l.beats.due == 0 {
		l.beats.due = l.now() + heartbeatInterval
		l.beats.probeSucceeded.Store(false)
	}
	c.beat(l.newHeartbeat(false))
}

// sendBeats announces newly unreachable servers and sends the heartbeats that are due. The event loop calls it at the
// end of each iteration.
func (l *loop) sendBeats() {
	b := &l.beats
	if b.due == 0 {
		return
	}
	now := l.now()
	if lost := l.machine.DownMembers(now); !slices.Equal(lost, b.lostServers) {
		isNew := func(id raft.ID) bool { return !slices.Contains(b.lostServers, id) }
		if slices.ContainsFunc(lost, isNew) {
			l.announceLostServers()
		}
		b.lostServers = lost
	}
	if now >= b.due {
		l.tickHeartbeats(now)
	}
}

// announceLostServers sends an immediate heartbeat with the unreachable servers to two kinds of session: those without
// a feed, which have connected to ask about another server, and gRPC clients, whose commands may be waiting at a frozen
// leader.
func (l *loop) announceLostServers() {
	beat := l.newHeartbeat(false)
	for _, c := range l.conns {
		_, isStream := c.line.(*streamSession)
		if c.beats.intervalTicks != 0 && (isStream || len(c.subs) == 0) {
			c.beat(beat)
		}
	}
}

// tickHeartbeats sends one tick's heartbeats and starts the read probe for the next tick. It doesn't wait for the probe,
// because an election must not look like a frozen server.
func (l *loop) tickHeartbeats(now time.Duration) {
	b := &l.beats
	b.due = 0
	b.tickCount++
	beat := l.newHeartbeat(b.probeSucceeded.Swap(false))
	for _, c := range l.conns {
		s := &c.beats
		if s.intervalTicks == 0 {
			continue
		}
		b.due = now + heartbeatInterval
		s.quiet++
		// Stagger the sessions, so that a change isn't sent to all of them in the same tick.
		hasTurn := (b.tickCount+uint64(c.conn))%s.intervalTicks == 0
		if s.quiet >= s.intervalTicks || (hasTurn && heartbeatChanged(beat, s.lastSent)) {
			c.beat(beat)
		}
	}
	if b.due != 0 {
		l.probe(b.probeSucceeded.Store)
	}
}

// heartbeatChanged reports whether beat differs from last. Only a changed heartbeat is sent to a client that already
// receives enough other frames.
func heartbeatChanged(beat, last *wire.Beat) bool {
	return beat.Current != last.Current || beat.ReturnMs != last.ReturnMs || !slices.Equal(beat.Lost, last.Lost)
}

func (l *loop) newHeartbeat(current bool) *wire.Beat {
	beat := &wire.Beat{Current: current, ReturnMs: uint32(replica.ReconnectWindow(len(l.conns)).Milliseconds())}
	for _, id := range l.machine.DownMembers(l.now()) {
		beat.Lost = append(beat.Lost, uint64(id))
	}
	return beat
}

// beat sends a heartbeat, which may be shared between sessions. Unauthenticated clients get a copy without ReturnMs,
// which would reveal the number of sessions.
func (c *chatSession) beat(beat *wire.Beat) {
	if !c.known.Load() {
		beat = &wire.Beat{Current: beat.Current, Lost: beat.Lost}
	}
	c.beats.quiet = 0
	c.beats.lastSent = beat
	c.out.beat(beat)
	c.send()
}

// beat queues a heartbeat. It replaces any heartbeat in the last queued frame, so that they don't accumulate for a
// client that isn't reading.
func (o *outbox) beat(w *wire.Beat) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.frames); n == 0 || o.frames[n-1].long != nil {
		o.frames = append(o.frames, outFrame{ServerFrame: &wire.ServerFrame{}})
		o.rank = helloRank
		o.parts = 0
	}
	o.frames[len(o.frames)-1].Beat = w
}
