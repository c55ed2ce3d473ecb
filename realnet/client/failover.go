package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/watch"
	"parley/realnet/wire"
)

// This file moves event feeds away from unhealthy servers.
//
// A server that is frozen, partitioned or far behind sends no events, which looks the same as a quiet server. Each
// trunk (a stream to one server, shared by several clients) that carries feeds is therefore probed, once on behalf of
// all its feeds, and probe.go decides when. While a server is suspect, the others are probed too, and the feeds move to
// the first one that responds. Heartbeats speed up detection (see heartbeats.go).

// probing is the failure detection state of one trunk, the stream to a server that several clients share.
type probing struct {
	prober
	timer *time.Timer // fires at nextTickAt; nil until first needed
	due   bool        // a probe must be sent in the next frame
	// probeUntil keeps this server probed until the given time, because the event feeds on a suspect server may move
	// here.
	probeUntil time.Duration
	// suspectTrunks lists the streams to suspect servers whose event feeds may move here. They are ticked when this
	// server next responds.
	suspectTrunks   []*trunk
	wantsHeartbeats bool
	lostServers     []uint64 // IDs of the servers that the last heartbeat reported as lost
}

// probeID is the call ID of a health probe. It can't collide with the ID of a client's call, which is a call number of
// at least 1 shifted left by laneBits.
const probeID = 1

var errUnresponsive = errors.New("it is unresponsive or behind, and another server is responding")

// probeTick is the event that the probe timer of a server stream (trunk) posts when it fires.
type probeTick struct{ trunk *trunk }

func (e probeTick) happen(*Client) {
	if t := e.trunk; !t.closed {
		t.tick()
	}
}

// tick advances the prober and acts on its result: it queues a probe, resets the timer or starts a failover.
func (t *trunk) tick() {
	now := t.owner.clock()
	p := &t.probing
	d := t.currentFeedDemand(now)
	send, leave := p.tick(now, d, t.received.Bytes())
	if send {
		p.due = true
		t.touch()
	}
	t.requestHeartbeats(d == feedsRunning)
	if p.nextTickAt != 0 {
		t.scheduleTick(p.nextTickAt - now)
	}
	// The stream was opened as a failover target, but no event feed moved to it.
	if d == noDemand && len(t.links) == 0 {
		t.close()
	}
	if leave || p.heartbeatLate {
		for _, l := range t.links {
			l.client.failOver(l, now, leave)
		}
	}
}

func (t *trunk) scheduleTick(d time.Duration) {
	if p := &t.probing; p.timer == nil {
		p.timer = time.AfterFunc(d, func() { t.owner.post(nil, probeTick{t}) })
	} else {
		p.timer.Reset(d)
	}
}

// watch schedules an immediate run of the failure detector, unless one is already scheduled. It is called when
// the use of this stream by event feeds has changed.
func (t *trunk) watch() {
	if p := &t.probing; p.nextTickAt == 0 {
		p.nextTickAt = t.owner.clock()
		t.scheduleTick(0)
	}
}

func (t *trunk) currentFeedDemand(now time.Duration) feedDemand {
	if now < t.probing.probeUntil {
		return feedsRunning
	}
	d := noDemand
	for _, l := range t.links {
		for _, f := range l.client.feeds {
			switch {
			case !f.uses(l):
			case f.subscription().Granted:
				return feedsRunning
			default:
				d = feedsAttaching
			}
		}
	}
	return d
}

func (f *Feed) uses(l *clientLink) bool {
	s := f.subscription()
	return s.Server == l.server && s.Sub != 0
}

func (c *Client) hasFeedOn(l *clientLink) bool {
	return slices.ContainsFunc(c.feeds, func(f *Feed) bool { return f.uses(l) })
}

// probeAnswered handles the response to a probe. An up-to-date server responds that it doesn't know the probe's device.
func (t *trunk) probeAnswered(r *wire.Reply) {
	code := replica.Code(r.GetCode())
	t.probing.recordResponse(t.owner.clock(),
		code != replica.Unavailable && code != replica.NotLeader && code != replica.Busy)
	t.tick()
	t.tickSuspectTrunks()
}

func (t *trunk) tickSuspectTrunks() {
	for _, other := range t.probing.suspectTrunks {
		t.owner.post(nil, probeTick{other})
	}
	t.probing.suspectTrunks = nil
}

// failOver moves the client's event feeds off link l, whose server is late or suspect, if a healthy server has been
// found.
func (c *Client) failOver(l *clientLink, now time.Duration, suspect bool) {
	if !c.hasFeedOn(l) {
		return
	}
	address := c.askOtherServerAbout(l, now)
	if address == "" && suspect {
		address = c.findUpToDateServer(l, now)
	}
	if address == "" {
		return
	}
	// Put the target first among the spare servers, so that it takes over the link's slot.
	if slices.Contains(c.spare, address) {
		c.spare = slices.Insert(without(c.spare, address), 0, address)
	}
	lost := c.machine.Server() == l.server
	// Closing the link moves commands to another server too.
	c.closeLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, errUnresponsive))
	c.stepFeeds(watch.Failover{From: l.server, To: max(c.placeOf(address), 0)})
	// The user is notified of the lost connection, and only a response clears that status, so send a query.
	if lost {
		c.Start(Request{Query: replica.Whoami{}, Timeout: c.cfg.Timeout})
	}
}

// trySpare replaces a server that has declined a feed with a spare server. A server with a full disk keeps declining
// feeds, but responds too quickly to become suspect. Without this, a client that was configured with only that server's
// address would receive no events.
func (c *Client) trySpare(l *clientLink) {
	// Keep a link with calls in flight, because dropping it would leave their outcome unknown.
	if len(c.spare) == 0 || l.closed || len(l.sent) > 0 {
		return
	}
	lost := c.machine.Server() == l.server
	c.dropLink(l, errRedirected)
	c.servers[l.server].failing = false
	// As in failOver, send a query so that its response clears the disconnected status.
	if lost && c.machine.Idle() {
		c.Start(Request{Query: replica.Whoami{}, Timeout: c.cfg.Timeout})
	}
}

// findUpToDateServer starts probing all servers except that of l. It returns the address of one that has responded
// since l's server became suspect, or "" if none has yet.
func (c *Client) findUpToDateServer(l *clientLink, now time.Duration) string {
	var current []string
	for _, s := range c.otherServers(l, now) {
		t := c.failoverTrunk(s, l, now)
		p := &t.probing
		if p.canReplace(now, &l.trunk.probing.prober) && !c.watcher.Outdated(t.hello.GetEpoch()) {
			current = append(current, t.key.Address)
		}
		if p.nextTickAt == 0 || (p.probeSentAt == 0 && p.nextProbeAt <= now) {
			t.scheduleTick(0)
		}
	}
	if len(current) == 0 {
		return ""
	}
	// Choose by device ID, to spread the feeds of many clients across the servers.
	return current[int(c.cfg.Device[1])%len(current)]
}

// otherServers returns all servers, including spares, except that of l. It omits servers whose connection has just
// failed, because thousands of clients would otherwise dial a dead server on every tick.
func (c *Client) otherServers(l *clientLink, now time.Duration) []place {
	others := slices.Delete(slices.Clone(c.servers), l.server, l.server+1)
	for _, address := range c.spare {
		others = append(others, place{address: address})
	}
	return slices.DeleteFunc(others, func(s place) bool {
		return s.link == nil && now < c.owner.shunnedUntil[s.address]
	})
}

// failoverTrunk returns a stream to server s, and registers it as a possible failover target for the event feeds on
// link l.
func (c *Client) failoverTrunk(s place, l *clientLink, now time.Duration) (t *trunk) {
	if s.link != nil {
		t = s.link.trunk
	} else {
		t = c.owner.trunk(c.pool, trunkKey{c.target(s.address), c.cfg.Agent}, helloOrigin(c.hello))
	}
	t.probing.probeUntil = now + probeEvery
	if !slices.Contains(t.probing.suspectTrunks, l.trunk) {
		t.probing.suspectTrunks = append(t.probing.suspectTrunks, l.trunk)
	}
	return t
}

// feedServer returns the index of the server that a new feed tries first. It spreads clients across the servers by
// device ID. If that server is failing or has unanswered calls from this client, it returns the server that currently
// handles requests instead.
func (c *Client) feedServer() int {
	i := int(c.cfg.Device[0]) % len(c.servers)
	if s := c.servers[i]; s.failing || (s.link != nil && len(s.link.sent) > 0) {
		return c.machine.Server()
	}
	return i
}
