package realnet

import (
	"slices"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/wire"
)

// A machine that freezes or loses its power closes no connection. Its clients notice because its beats stop, and then
// ask another server whether the cluster has lost it too. Beats cost less than probes at the same rate: all leave in
// one round of the loop, and share one read.

// beatTick is the time between two rounds of beats. parley.proto promises it.
const beatTick = 700 * time.Millisecond

// beats is the loop's schedule.
type beats struct {
	due     time.Duration // of the next tick; 0: no session wants beats
	ticks   uint64
	lost    []raft.ID   // as last announced
	current atomic.Bool // a probe has succeeded since the last tick
}

// sessionBeats is a session's part, which belongs to the loop.
type sessionBeats struct {
	every uint64 // ticks; 0: the client wants none
	quiet uint64 // ticks since the last frame
	last  *wire.Beat
}

// beatsAsked is a client's wire.Beats, on its way to the loop.
type beatsAsked struct {
	conn  replica.Conn
	every time.Duration
}

func (l *loop) startBeats(asked *beatsAsked) {
	c := l.conns[asked.conn]
	if c == nil {
		return
	}
	if asked.every == 0 {
		c.beats.every = 0
		return
	}
	c.beats.every = uint64(max(1, asked.every/beatTick))
	if l.beats.due == 0 {
		l.beats.due = l.now() + beatTick
		l.beats.current.Store(false)
	}
	c.beat(l.newBeat(false))
}

// sendBeats is called at the end of each round.
func (l *loop) sendBeats() {
	b := &l.beats
	if b.due == 0 {
		return
	}
	now := l.now()
	if lost := l.machine.Lost(now); !slices.Equal(lost, b.lost) {
		isNew := func(id raft.ID) bool { return !slices.Contains(b.lost, id) }
		if slices.ContainsFunc(lost, isNew) {
			l.announceLost()
		}
		b.lost = lost
	}
	if now >= b.due {
		l.tickBeats(now)
	}
}

// announceLost tells the sessions that have no feed. They have come to ask about another server.
// It also tells gRPC clients, whose commands may wait at a frozen leader.
func (l *loop) announceLost() {
	beat := l.newBeat(false)
	for _, c := range l.conns {
		_, isStream := c.line.(*streamSession)
		if c.beats.every != 0 && (isStream || len(c.subs) == 0) {
			c.beat(beat)
		}
	}
}

// tickBeats does not wait for its probe, because an election must not look like a frozen server.
func (l *loop) tickBeats(now time.Duration) {
	b := &l.beats
	b.due = 0
	b.ticks++
	beat := l.newBeat(b.current.Swap(false))
	for _, c := range l.conns {
		s := &c.beats
		if s.every == 0 {
			continue
		}
		b.due = now + beatTick
		s.quiet++
		hasTurn := (b.ticks+uint64(c.conn))%s.every == 0 // so that news does not go to all at once
		if s.quiet >= s.every || (hasTurn && isNews(beat, s.last)) {
			c.beat(beat)
		}
	}
	if b.due != 0 {
		l.probe(b.current.Store)
	}
}

// isNews says that a beat is worth sending to a client that gets enough other frames.
func isNews(beat, last *wire.Beat) bool {
	return beat.Current != last.Current || beat.ReturnMs != last.ReturnMs || !slices.Equal(beat.Lost, last.Lost)
}

func (l *loop) newBeat(current bool) *wire.Beat {
	beat := &wire.Beat{Current: current, ReturnMs: uint32(replica.ReturnWindow(len(l.conns)).Milliseconds())}
	for _, id := range l.machine.Lost(l.now()) {
		beat.Lost = append(beat.Lost, uint64(id))
	}
	return beat
}

// beat sends a beat, which sessions may share. Strangers do not learn from it how many people are here.
func (c *chatSession) beat(beat *wire.Beat) {
	if !c.known.Load() {
		beat = &wire.Beat{Current: beat.Current, Lost: beat.Lost}
	}
	c.beats.quiet = 0
	c.beats.last = beat
	c.out.beat(beat)
	c.send()
}

// beat replaces one that waits in the last frame, so beats do not pile up for a client that does not read.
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
