package load

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/pagerules"
)

// heartbeatState models the heartbeats with which a server tells browser tabs that it is usable. It mirrors realnet's
// heartbeats and transport.Freshness.
type beats struct {
	ticks      int
	current    bool      // a probe has succeeded since the last tick
	lost       []raft.ID // the unreachable members that were last announced
	freshUntil time.Duration
	probes     []func(current bool) // callbacks that wait for the same barrier read
}

type beat struct {
	pagerules.Beat
	lost []raft.ID
}

const (
	beatTick = 700 * time.Millisecond
	freshFor = 100 * time.Millisecond
)

func (p *process) probe(answer func(current bool)) {
	if p.now() < p.freshUntil {
		answer(true)
		return
	}
	p.probes = append(p.probes, answer)
	if len(p.probes) == 1 {
		p.post(replica.Calls{List: []replica.Call{{Conn: ownConn, ID: p.newID(), Query: replica.Barrier{}}}})
	}
}

func (p *process) answerProbes(current bool) {
	if current {
		p.freshUntil = p.now() + freshFor
	}
	for _, answer := range p.probes {
		answer(current)
	}
	p.probes = nil
}

func (p *process) startBeats(c *connection, every time.Duration) {
	p.work(&p.stepper, inputCost, func() {
		c.beatTicks = int(max(1, every/beatTick))
		p.sendBeat(c, p.newBeat(false))
	})
}

func (p *process) tickBeats() {
	p.work(&p.stepper, roundCost, func() {
		p.connections = slices.DeleteFunc(p.connections, func(c *connection) bool { return c.closed })
		beat := p.newBeat(p.current)
		p.ticks++
		p.current = false
		for _, c := range p.connections {
			if c.beatTicks == 0 {
				continue
			}
			c.quiet++
			hasTurn := (p.ticks+c.page.number)%c.beatTicks == 0
			// During setup, every tab gets every heartbeat, so that the tabs start out like tabs that have been open
			// for a long time.
			if c.quiet >= c.beatTicks || p.phase == founding || (hasTurn && c.lastBeat.Beat != beat.Beat) {
				p.sendBeat(c, beat)
			}
		}
		p.probe(func(current bool) { p.current = current })
		p.after(beatTick, p.tickBeats)
	})
}

// announceLosses immediately reports a newly unreachable member to the tabs without a feed, which have connected to ask
// about another server.
func (p *process) announceLosses() {
	lost := p.machine.Lost(p.now())
	more := slices.ContainsFunc(lost, func(id raft.ID) bool { return !slices.Contains(p.lost, id) })
	p.lost = lost
	if !more {
		return
	}
	beat := p.newBeat(false)
	for _, c := range p.connections {
		if c.beatTicks != 0 && !c.hasFeed {
			p.sendBeat(c, beat)
		}
	}
}

func (p *process) newBeat(current bool) *beat {
	lost := p.machine.Lost(p.now())
	return &beat{pagerules.Beat{Current: current, Return: replica.ReturnWindow(len(p.byID)), Lost: len(lost)}, lost}
}

func (p *process) sendBeat(c *connection, beat *beat) {
	if c.beatTicks != 0 && !p.frameFor(c).moved {
		p.frameFor(c).beat = beat
		c.lastBeat = beat
	}
}

func verdict(ready bool) pagerules.Verdict {
	if ready {
		return pagerules.Ready
	}
	return pagerules.NotReady
}
