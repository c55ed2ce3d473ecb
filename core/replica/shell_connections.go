package replica

import (
	"cmp"
	"slices"
	"time"
)

// This file contains the policies that a shell uses to protect itself from too many clients. ConnLimiter limits their number,
// ConnsToEvict limits the memory that they hold, and TokenBucket limits their rate.

// ConnLimiter limits the number of connections or sessions on a server, in total and per source address. Authenticated
// clients are never evicted. When a limit is exceeded, the oldest unauthenticated client is evicted, so that nobody can
// lock others out by holding connections open. If an address is over its limit, the evicted client is from that
// address.
type ConnLimiter[T any] struct {
	MaxTotal      int // the limit in total
	MaxPerSource  int // the limit per source address
	total         int
	countByOrigin map[string]int
	// These are the ends of a linked list of the unauthenticated clients, in order of arrival.
	oldest, newest *LimitedConn[T]
}

// LimitedConn is one connection or session in a ConnLimiter. It is unrelated to guest accounts.
type LimitedConn[T any] struct {
	// Of is the caller's own handle for the connection or session.
	Of         T
	origin     string
	counted    bool
	signedIn   bool
	prev, next *LimitedConn[T]
}

// ExceededLimit identifies the limit of a ConnLimiter that was exceeded.
type ExceededLimit uint8

// TotalLimitExceeded means that the total limit (ConnLimiter.MaxTotal) was exceeded, and SourceLimitExceeded that the
// limit per source address (ConnLimiter.MaxPerSource) was.
const (
	WithinLimits ExceededLimit = iota
	TotalLimitExceeded
	SourceLimitExceeded
)

// Add adds a client. If that exceeds a limit, it evicts a client and returns it, together with the limit that was
// exceeded. The new client itself is evicted if all other candidates are authenticated.
func (c *ConnLimiter[T]) Add(g *LimitedConn[T], origin string) (evicted *LimitedConn[T], why ExceededLimit) {
	if c.countByOrigin == nil {
		c.countByOrigin = map[string]int{}
	}
	g.origin = origin
	g.counted = true
	c.total++
	c.countByOrigin[origin]++
	c.append(g)
	isOverSourceLimit := c.countByOrigin[origin] > c.MaxPerSource
	switch {
	case c.total > c.MaxTotal:
		why = TotalLimitExceeded
	case isOverSourceLimit:
		why = SourceLimitExceeded
	default:
		return nil, WithinLimits
	}
	evicted = c.oldest
	// Find the oldest client from the same address. The loop terminates, because the new client is last in the list.
	for isOverSourceLimit && evicted.origin != origin {
		evicted = evicted.next
	}
	c.Remove(evicted)
	return evicted, why
}

// MarkAuthenticated marks a client as authenticated, which protects it from eviction.
func (c *ConnLimiter[T]) MarkAuthenticated(g *LimitedConn[T]) {
	if g.counted && !g.signedIn {
		g.signedIn = true
		c.remove(g)
	}
}

// IsAuthenticated reports whether the client is authenticated.
func (g *LimitedConn[T]) IsAuthenticated() bool { return g.signedIn }

// Remove removes a client. It does nothing if the client has already been removed.
func (c *ConnLimiter[T]) Remove(g *LimitedConn[T]) {
	if !g.counted {
		return
	}
	if !g.signedIn {
		c.remove(g)
	}
	g.counted = false
	c.total--
	if c.countByOrigin[g.origin]--; c.countByOrigin[g.origin] == 0 {
		delete(c.countByOrigin, g.origin)
	}
}

func (c *ConnLimiter[T]) append(g *LimitedConn[T]) {
	if g.prev = c.newest; g.prev == nil {
		c.oldest = g
	} else {
		g.prev.next = g
	}
	c.newest = g
}

func (c *ConnLimiter[T]) remove(g *LimitedConn[T]) {
	if g.prev == nil {
		c.oldest = g.next
	} else {
		g.prev.next = g.next
	}
	if g.next == nil {
		c.newest = g.prev
	} else {
		g.next.prev = g.prev
	}
	g.prev = nil
	g.next = nil
}

// ConnMemory describes a connection that is using the server's memory.
type ConnMemory[T any] struct {
	// Handle is the caller's own handle for the connection.
	Handle          T
	Origin          string
	IsAuthenticated bool // whether the connection is authenticated
	Bytes           int
}

// ConnsToEvict returns the connections to close so that the rest hold at most keep bytes. It starts with the address that holds
// the most memory, and with that address's largest connection. Unauthenticated connections are closed first, for as
// long as they hold more than a quarter of keep. ConnsToEvict modifies the slice all.
func ConnsToEvict[T any](all []ConnMemory[T], keep int) (evicted []ConnMemory[T]) {
	type group struct {
		origin string
		known  bool
	}
	total := 0
	unauthenticatedBytes := 0
	sums := map[group]int{}
	all = slices.DeleteFunc(all, func(h ConnMemory[T]) bool { return h.Bytes <= 0 })
	for _, h := range all {
		total += h.Bytes
		if !h.IsAuthenticated {
			unauthenticatedBytes += h.Bytes
		}
		sums[group{h.Origin, h.IsAuthenticated}] += h.Bytes
	}
	slices.SortFunc(all, func(a, b ConnMemory[T]) int {
		return cmp.Or(sums[group{b.Origin, b.IsAuthenticated}]-sums[group{a.Origin, a.IsAuthenticated}], b.Bytes-a.Bytes)
	})
	var rest []ConnMemory[T]
	for _, h := range all {
		if h.IsAuthenticated || total <= keep || unauthenticatedBytes <= keep/4 {
			rest = append(rest, h)
			continue
		}
		evicted = append(evicted, h)
		total -= h.Bytes
		unauthenticatedBytes -= h.Bytes
	}
	for ; total > keep; rest = rest[1:] {
		evicted = append(evicted, rest[0])
		total -= rest[0].Bytes
	}
	return evicted
}

// TokenBucket is a token bucket that allows Burst calls at a time, and then one call per Every.
type TokenBucket struct {
	Burst  int
	Every  time.Duration
	fullAt time.Duration // when the bucket will be full again
}

// Take consumes n tokens and returns how long the caller should wait.
func (p *TokenBucket) Take(now time.Duration, n int) time.Duration {
	p.fullAt = max(p.fullAt, now) + time.Duration(n)*p.Every
	return max(0, p.fullAt-now-time.Duration(p.Burst)*p.Every)
}

// The following code spreads out the load of reconnecting clients.
//
// When a server fails, all of its clients reconnect to the other servers, and each handshake costs as much as
// delivering twenty messages. AcceptDelay lets a busy server delay new connections briefly, and ReconnectWindow tells idle
// clients to spread their reconnections over time. The shell takes the measurements and does the waiting.

// LoadSample is a sample of a server's load.
type LoadSample struct {
	Sessions   int
	Runnable   int // goroutines that are waiting for a CPU
	Processors int
	Queued     int // client inputs that are waiting for the replica
}

const (
	// With fewer than paceAboveSessions sessions, new connections are delayed only during a flood. A server that has
	// just started has no sessions, but hundreds of concurrent handshakes would keep it from responding to its peers
	// for longer than an election timeout.
	paceAboveSessions = 200
	floodRunnable     = 16 // runnable goroutines per CPU that indicate a flood

	busyRunnable          = 4 // runnable goroutines per CPU that indicate a busy server
	busyQueued            = 32
	acceptRecheckInterval = time.Millisecond

	// maxAcceptDelay limits the delay of one connection, which also delays all those queued after it. A client that
	// waits too long gives up and looks for another server, which takes several more connections. Even two busy servers
	// must therefore together accept clients about as fast as they reconnect.
	maxAcceptDelay = 6 * time.Millisecond
)

// AcceptDelay returns how long to delay a new connection so that connected clients are served first. waited is the time
// that the connection has already spent at the head of the queue. The shell sleeps, measures the load and calls
// AcceptDelay again until it returns 0.
func AcceptDelay(p LoadSample, waited time.Duration) time.Duration {
	busy := p.Runnable > busyRunnable*p.Processors || p.Queued >= busyQueued
	crowded := p.Sessions >= paceAboveSessions || p.Runnable > floodRunnable*p.Processors
	if !crowded || !busy || waited >= maxAcceptDelay {
		return 0
	}
	return min(acceptRecheckInterval, maxAcceptDelay-waited)
}

const (
	reconnectTimePerFeed = 2 * time.Millisecond
	// When the reconnect window is computed, event feeds beyond this number count twice, because the other servers are
	// equally busy with their own feeds.
	reconnectSurgeFeeds = 700
	reconnectWindowStep = 100 * time.Millisecond
	maxReconnectWindow  = 10 * time.Second
)

// ReconnectWindow returns the period over which background clients should spread their reconnections if a server with this
// many feeds fails. The server tells its clients in advance. The result is rounded down so that it rarely changes.
func ReconnectWindow(feeds int) time.Duration {
	window := time.Duration(feeds+max(0, feeds-reconnectSurgeFeeds)) * reconnectTimePerFeed
	return min(window.Truncate(reconnectWindowStep), maxReconnectWindow)
}
