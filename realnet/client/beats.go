package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/realnet/wire"
)

// A trunk with feeds asks its server for beats. They replace most probes, and name the servers that the cluster has
// lost. So feeds and commands leave a frozen server before their own timeouts end. A server of version 0.4 sends none.

var errLost = errors.New("the other servers go on without it")

// wantBeats tells the server if that has changed.
func (t *trunk) wantBeats(want bool) {
	if want == t.probing.beatsWanted {
		return
	}
	t.probing.beatsWanted = want
	t.next.Beats = &wire.Beats{}
	if want {
		t.next.Beats.EveryMs = uint32(beatEvery.Milliseconds())
	}
	t.touch()
}

func (t *trunk) beatHeard(b *wire.Beat) {
	now := t.owner.clock()
	p := &t.probing
	if len(b.GetLost()) > len(p.lost) {
		p.rushUntil = now + rushFor
	}
	if b.GetCurrent() && len(b.GetLost()) == 0 { // all servers are back, so the next failure is noticed in time
		p.rushUntil = 0
	}
	p.beat(now, b.GetCurrent())
	p.lost = b.GetLost()
	t.tick()
	if len(b.GetLost()) == 0 {
		return
	}
	t.wakeWaiting()
	for _, l := range t.links {
		if !l.client.machine.Idle() {
			l.client.avoidLostServer()
		}
	}
}

// namesLost says whether a recent beat on t has named the server of a link.
func (c *Client) namesLost(t *trunk, l *clientLink, now time.Duration) bool {
	return c.names(t.probing.lost, l.trunk.key.Address) && t.probing.beating(now) &&
		!c.watcher.Outdated(t.hello.GetEpoch())
}

// names says whether one of ids is the server at an address.
func (c *Client) names(ids []uint64, address string) bool {
	return slices.ContainsFunc(ids, func(id uint64) bool {
		if place, ok := c.nodes[raft.ID(id)]; ok {
			return c.servers[place].address == address
		}
		return addressIn(c.hello, raft.ID(id)) == address
	})
}

// expectRush is for a client whose server has died or sent it away: all its other clients are on their way too.
func (c *Client) expectRush(now time.Duration) {
	for _, s := range c.servers {
		if s.link != nil {
			s.link.trunk.probing.rushUntil = now + rushFor
		}
	}
}

// avoidLostServer has requests go elsewhere if the cluster has lost their server. It is called only when there is a
// request, so that idle clients do not all connect at once. A link with feeds stays until its own beat is late.
func (c *Client) avoidLostServer() {
	l := c.servers[c.machine.Server()].link
	if l == nil || len(c.feeds) == 0 || c.hasFeedOn(l) {
		return
	}
	now := c.owner.clock()
	if slices.ContainsFunc(c.servers, func(s place) bool {
		return s.link != nil && c.namesLost(s.link.trunk, l, now)
	}) {
		c.dropLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, errLost))
	}
}

// inquire asks one other server about that of l, whose beat is late. It gives that server's address once it says that
// the cluster has lost l's. Asking all would cost each of them a handshake, just when they have the least time.
func (c *Client) inquire(l *clientLink, now time.Duration) string {
	others := slices.DeleteFunc(c.othersThan(l, now), func(s place) bool {
		return c.names(l.trunk.probing.lost, s.address)
	})
	if len(others) == 0 {
		return ""
	}
	t := c.wantTrunk(others[int(c.cfg.Device[1])%len(others)], l, now)
	t.watch()
	if !c.namesLost(t, l, now) {
		return ""
	}
	return t.key.Address
}
