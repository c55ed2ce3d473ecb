package realnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
)

// Anyone can ask whether an invite or reset link still works, so the answer must not be a cheaper way to guess links
// than using them. Each server therefore limits its answers about dead links more tightly than the leader limits failed
// sign-ups and resets. Past the limit it answers for no link at all, and clients find out when they use the link.

// ErrTooManyLinkChecks means that a link was not checked, because too many recent checks were for dead links.
var ErrTooManyLinkChecks = errors.New("too many links were checked")

// IsLinkOpen reports whether a link can still be used, without using it.
func (g *Gateway) IsLinkOpen(ctx context.Context, from netip.Addr, link chat.Link) (bool, error) {
	s := g.server
	refund, ok := g.linkChecks.charge(networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))), s.now())
	if !ok {
		return false, ErrTooManyLinkChecks
	}
	isOpen, err := readChat(ctx, s, func(state *chat.State) bool {
		return link.IsOpen(state, s.machine.ClusterTime(s.now()))
	})
	if isOpen {
		refund()
	}
	return isOpen, err
}

const (
	linkCheckWindow     = 10 * time.Minute
	deadLinksPerNetwork = 10
	deadLinksPerServer  = 200
)

// linkChecks counts the checks of the current window that have not found an open link.
type linkChecks struct {
	mu        sync.Mutex
	windowEnd time.Duration
	networks  []string // the client network of each check; has at most deadLinksPerServer entries
}

// charge counts a check before it is made, so that concurrent checks can't exceed the limits. ok is false if a limit has
// been reached.
func (c *linkChecks) charge(network string, now time.Duration) (refund func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now >= c.windowEnd {
		c.windowEnd = now + linkCheckWindow
		c.networks = nil
	}
	own := 0
	for _, other := range c.networks {
		if other == network {
			own++
		}
	}
	if own >= deadLinksPerNetwork || len(c.networks) >= deadLinksPerServer {
		return nil, false
	}
	c.networks = append(c.networks, network)
	window := c.windowEnd
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if i := slices.Index(c.networks, network); i >= 0 && window == c.windowEnd {
			c.networks = slices.Delete(c.networks, i, i+1)
		}
	}, true
}
