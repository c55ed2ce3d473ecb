package load

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/webfailover"
)

// heartbeatState models the heartbeats with which a server tells browser tabs that it is usable. It mirrors realnet's
// heartbeats and transport.ProbeCoalescer.
type heartbeatState struct {
	ticks          int
	hasRecentProbe bool      // a probe has succeeded since the last tick
	lostMembers    []raft.ID // the unreachable members that were last announced
	freshUntil     time.Duration
	probes         []func(current bool) // callbacks that wait for the same barrier read
}

type heartbeat struct {
	webfailover.Heartbeat
	lost []raft.ID
}

const (
	heartbeatTick = 700 * time.Millisecond
	freshFor      = 100 * time.Millisecond
)

func (p *process) probe(answer func(current bool)) {
	if p.now() < p.freshUntil {
		answer(true)
		return
	}
	p.probes = append(p.probes, answer)
	if len(p.probes) == 1 {
		p.enqueueInput(replica.Calls{List: []replica.Call{{Conn: localConn, ID: p.newID(), Query: replica.Barrier{}}}})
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

func (p *process) startHeartbeats(c *connection, every time.Duration) {
	p.runOnCPU(&p.stepper, inputCost, func() {
		c.heartbeatTicks = int(max(1, every/heartbeatTick))
		p.sendHeartbeat(c, p.newHeartbeat(false))
	})
}

func (p *process) tickHeartbeats() {
	p.runOnCPU(&p.stepper, roundCost, func() {
		p.connections = slices.DeleteFunc(p.connections, func(c *connection) bool { return c.closed })
		beat := p.newHeartbeat(p.hasRecentProbe)
		p.ticks++
		p.hasRecentProbe = false
		for _, c := range p.connections {
			if c.heartbeatTicks == 0 {
				continue
			}
			c.idleTicks++
			hasTurn := (p.ticks+c.tab.number)%c.heartbeatTicks == 0
			// During setup, every tab gets every heartbeat, so that the tabs start out like tabs that have been open
			// for a long time.
			if c.idleTicks >= c.heartbeatTicks || p.phase == settingUp || (hasTurn && c.lastHeartbeat.Heartbeat != beat.Heartbeat) {
				p.sendHeartbeat(c, beat)
			}
		}
		p.probe(func(current bool) { p.hasRecentProbe = current })
		p.after(heartbeatTick, p.tickHeartbeats)
	})
}

// announceLosses immediately reports a newly unreachable member to the tabs without a feed, which have connected to ask
// about another server.
func (p *process) announceLosses() {
	lost := p.machine.DownMembers(p.now())
	more := slices.ContainsFunc(lost, func(id raft.ID) bool { return !slices.Contains(p.lostMembers, id) })
	p.lostMembers = lost
	if !more {
		return
	}
	beat := p.newHeartbeat(false)
	for _, c := range p.connections {
		if c.heartbeatTicks != 0 && !c.hasFeed {
			p.sendHeartbeat(c, beat)
		}
	}
}

func (p *process) newHeartbeat(current bool) *heartbeat {
	lost := p.machine.DownMembers(p.now())
	return &heartbeat{webfailover.Heartbeat{Current: current, Return: replica.ReconnectWindow(len(p.byID)), Lost: len(lost)}, lost}
}

func (p *process) sendHeartbeat(c *connection, beat *heartbeat) {
	if c.heartbeatTicks != 0 && !p.frameFor(c).asksToReconnect {
		p.frameFor(c).heartbeat = beat
		c.lastHeartbeat = beat
	}
}

func readinessOf(ready bool) webfailover.Readiness {
	if ready {
		return webfailover.Ready
	}
	return webfailover.NotReady
}
