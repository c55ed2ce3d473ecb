package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/realnet/wire"
)

// A trunk with feeds asks its server for beats. They replace most probes, and name the servers that the cluster has lost.
// So feeds and commands leave a frozen server before their own timeouts end. A server of version 0.4 sends none.

var errLost = errors.New("the other servers go on without it")

// wantBeats tells the server if that has changed.
func (t *trunk) wantBeats(want bool) {
	if want == t.probing.beatsWanted {
		return
	}
	t.probing.beatsWanted, t.next.Beats = want, &wire.Beats{}
	if want {
		t.next.Beats.EveryMs = uint32(beatEvery.Milliseconds())
	}
	t.touch()
}

func (t *trunk) beatHeard(b *wire.Beat) {
	t.probing.beat(clock(), b.GetCurrent())
	t.probing.lost = b.GetLost()
	t.tick()
	if len(b.GetLost()) == 0 {
		return
	}
	for _, l := range t.links {
		if !l.client.machine.Idle() {
			l.client.avoidLostServer()
		}
	}
}

// namesLost says whether a recent beat on t has named the server of a link.
func (c *Client) namesLost(t *trunk, l *clientLink, now time.Duration) bool {
	isThere := func(id uint64) bool {
		place, ok := c.nodes[raft.ID(id)]
		return ok && place == l.server
	}
	return slices.ContainsFunc(t.probing.lost, isThere) && t.probing.beating(now) && !c.watcher.Outdated(t.hello.GetEpoch())
}

// avoidLostServer has requests go elsewhere if the cluster has lost their server. It is called only when there is a
// request, so that idle clients do not all connect at once. A link with feeds stays until its own beat is late.
func (c *Client) avoidLostServer() {
	l := c.servers[c.machine.Server()].link
	if l == nil || len(c.feeds) == 0 || c.hasFeedOn(l) {
		return
	}
	now := clock()
	if slices.ContainsFunc(c.servers, func(s place) bool { return s.link != nil && c.namesLost(s.link.trunk, l, now) }) {
		c.dropLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, errLost))
	}
}

// inquire asks one other server about that of l, whose beat is late. It gives that server's address once it says that
// the cluster has lost l's. Asking all would cost each of them a handshake, just when they have the least time.
func (c *Client) inquire(l *clientLink, now time.Duration) string {
	others := c.othersThan(l)
	if len(others) == 0 {
		return ""
	}
	t := c.wantTrunk(others[int(c.cfg.Device[1])%len(others)], now)
	t.watch()
	if !c.namesLost(t, l, now) {
		return ""
	}
	return t.key.Address
}
