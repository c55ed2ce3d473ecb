package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/realnet/wire"
)

// A trunk (a stream to one server, shared by several clients) that carries feeds asks its server for heartbeats.
// Heartbeats replace most probes and list the servers that the cluster has lost contact with, so feeds and commands can
// leave a frozen server before their own timeouts expire.

var errPartitioned = errors.New("it has lost contact with the other servers")

// requestHeartbeats asks the server to start or stop sending heartbeats. It does nothing if the setting is unchanged.
func (t *trunk) requestHeartbeats(want bool) {
	if want == t.probing.wantsHeartbeats {
		return
	}
	t.probing.wantsHeartbeats = want
	t.next.Beats = &wire.Beats{}
	if want {
		t.next.Beats.EveryMs = uint32(heartbeatInterval.Milliseconds())
	}
	t.touch()
}

func (t *trunk) beatHeard(b *wire.Beat) {
	now := t.owner.clock()
	p := &t.probing
	if len(b.GetLost()) > len(p.lostServers) {
		p.reconnectSurgeUntil = now + reconnectSurgeDuration
	}
	// All servers are back, so restore the normal timeouts to detect the next failure promptly.
	if b.GetCurrent() && len(b.GetLost()) == 0 {
		p.reconnectSurgeUntil = 0
	}
	p.recordHeartbeat(now, b.GetCurrent())
	p.lostServers = b.GetLost()
	t.tick()
	if len(b.GetLost()) == 0 {
		return
	}
	t.tickSuspectTrunks()
	for _, l := range t.links {
		if !l.client.machine.Idle() {
			l.client.avoidLostServer()
		}
	}
}

// isReportedLost reports whether a recent heartbeat on stream t said that the cluster has lost contact with the server
// of link l.
func (c *Client) isReportedLost(t *trunk, l *clientLink, now time.Duration) bool {
	return c.includesServer(t.probing.lostServers, l.trunk.key.Address) && t.probing.beating(now) &&
		!c.watcher.Outdated(t.hello.GetEpoch())
}

// includesServer reports whether one of ids identifies the server at address.
func (c *Client) includesServer(ids []uint64, address string) bool {
	return slices.ContainsFunc(ids, func(id uint64) bool {
		if place, ok := c.nodes[raft.ID(id)]; ok {
			return c.servers[place].address == address
		}
		return addressIn(c.hello, raft.ID(id)) == address
	})
}

// expectRush extends the probe timeouts of all connected servers. It is called when a server has died or disconnected
// this client, because that server's other clients are about to reconnect to the remaining servers too.
func (c *Client) expectRush(now time.Duration) {
	for _, s := range c.servers {
		if s.link != nil {
			s.link.trunk.probing.reconnectSurgeUntil = now + reconnectSurgeDuration
		}
	}
}

// avoidLostServer drops the link that requests use if the cluster has lost its server. It is called only when there is
// a request, so that idle clients don't all reconnect at once. A link with feeds is kept until its own heartbeat is
// late.
func (c *Client) avoidLostServer() {
	l := c.servers[c.machine.Server()].link
	if l == nil || len(c.feeds) == 0 || c.hasFeedOn(l) {
		return
	}
	now := c.owner.clock()
	if slices.ContainsFunc(c.servers, func(s place) bool {
		return s.link != nil && c.isReportedLost(s.link.trunk, l, now)
	}) {
		c.dropLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, errPartitioned))
	}
}

// askOtherServerAbout asks one other server about the server of l, whose heartbeat is late. It returns that other
// server's address once it reports l's server as lost, and "" until then. Asking all servers would cost each of them a
// handshake just when they are busiest.
func (c *Client) askOtherServerAbout(l *clientLink, now time.Duration) string {
	others := slices.DeleteFunc(c.otherServers(l, now), func(s place) bool {
		return c.includesServer(l.trunk.probing.lostServers, s.address)
	})
	if len(others) == 0 {
		return ""
	}
	t := c.failoverTrunk(others[int(c.cfg.Device[1])%len(others)], l, now)
	t.watch()
	if !c.isReportedLost(t, l, now) {
		return ""
	}
	return t.key.Address
}
