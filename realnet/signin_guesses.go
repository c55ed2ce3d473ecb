package realnet

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Unauthenticated clients control the number of wrong passwords, so only maxGuessLines of them are logged per
// guessPeriod. The per-account limit prevents guesses at one account, or at unknown names, from hiding guesses at
// another.
const (
	guessPeriod             = 10 * time.Minute
	maxGuessLines           = 200
	maxGuessLinesPerAccount = 3 // for each kind of event
)

// guessLog counts and logs wrong passwords, and logs wrong 2FA codes. Only the event loop accesses it.
type guessLog struct {
	wrong, refused uint64
	periodStart    time.Duration  // start of the current period
	loggedEvents   []replica.Note // events logged in the current period
}

func (g *guessLog) record(log *slog.Logger, now time.Duration, n replica.Note) {
	write := log.Info
	text := "wrong password"
	switch n.Kind {
	case replica.GuessRefused:
		write = log.Warn
		text = "too many wrong passwords; further attempts are delayed"
		g.refused++
	case replica.WrongCode:
		text = "wrong 2FA code after a correct password or reset link"
		n.Origin = cmp.Or(n.Origin, "(a signed-in device)")
	default:
		g.wrong++
	}
	if now-g.periodStart >= guessPeriod {
		g.periodStart = now
		g.loggedEvents = nil
	}
	alike := 0
	for _, other := range g.loggedEvents {
		if other.Kind == n.Kind && other.Name == n.Name {
			alike++
		}
	}
	if alike < maxGuessLinesPerAccount && len(g.loggedEvents) < maxGuessLines && !slices.Contains(g.loggedEvents, n) {
		g.loggedEvents = append(g.loggedEvents, n)
		write(text, "name", cmp.Or(n.Name, "(unknown)"), "from", n.Origin)
	}
}

// Anyone can ask whether an invite or reset link still works, so the response must not be a cheaper way to guess links
// than using them. Each server therefore limits its responses about invalid links more tightly than the leader limits
// failed sign-ups and resets. Past the limit it checks no links, and clients learn whether a link is valid only when
// they use it.

// ErrTooManyLinkChecks means that a link was not checked, because too many recent checks were for invalid links.
var ErrTooManyLinkChecks = errors.New("too many links were checked")

// IsLinkOpen reports whether a link can still be used, without using it.
func (g *Gateway) IsLinkOpen(ctx context.Context, from netip.Addr, link chat.Link) (bool, error) {
	s := g.server
	refund, ok := g.linkChecks.charge(networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))), s.now())
	if !ok {
		return false, ErrTooManyLinkChecks
	}
	isOpen, err := readLinearizable(ctx, s, func(state *chat.State) bool {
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

// linkCheckLimiter counts the checks of the current window that have not found a valid link.
type linkCheckLimiter struct {
	mu              sync.Mutex
	windowEnd       time.Duration
	checksByNetwork []string // the client network of each check; has at most deadLinksPerServer entries
}

// charge counts a check before it is made, so that concurrent checks can't exceed the limits. ok is false if a limit has
// been reached.
func (c *linkCheckLimiter) charge(network string, now time.Duration) (refund func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now >= c.windowEnd {
		c.windowEnd = now + linkCheckWindow
		c.checksByNetwork = nil
	}
	own := 0
	for _, other := range c.checksByNetwork {
		if other == network {
			own++
		}
	}
	if own >= deadLinksPerNetwork || len(c.checksByNetwork) >= deadLinksPerServer {
		return nil, false
	}
	c.checksByNetwork = append(c.checksByNetwork, network)
	window := c.windowEnd
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if i := slices.Index(c.checksByNetwork, network); i >= 0 && window == c.windowEnd {
			c.checksByNetwork = slices.Delete(c.checksByNetwork, i, i+1)
		}
	}, true
}
