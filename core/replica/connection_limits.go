package replica

import (
	"cmp"
	"slices"
	"time"
)

// This file contains the policies that a shell uses to protect itself from too many clients. Crowd limits their number,
// Shed limits the memory that they hold, and Pace limits their rate.

// Crowd limits the number of connections or sessions on a server, in total and per source address. Authenticated
// clients are never evicted. When a limit is exceeded, the oldest unauthenticated client is evicted, so that nobody can
// lock others out by holding connections open. If an address is over its limit, the evicted client is from that
// address.
type Crowd[T any] struct {
	Most          int // the limit in total
	MostOfOne     int // the limit per source address
	total         int
	countByOrigin map[string]int
	// These are the ends of a linked list of the unauthenticated clients, in order of arrival.
	oldest, newest *Guest[T]
}

// Guest is one connection or session in a Crowd. It is unrelated to guest accounts.
type Guest[T any] struct {
	// Of is the caller's own handle for the connection or session.
	Of         T
	origin     string
	counted    bool
	signedIn   bool
	prev, next *Guest[T]
}

// Excess identifies the limit of a Crowd that was exceeded.
type Excess uint8

// TooMany means that the total limit (Crowd.Most) was exceeded, and TooManyOfOne that the limit per source address
// (Crowd.MostOfOne) was.
const (
	NoExcess Excess = iota
	TooMany
	TooManyOfOne
)

// Arrive adds a client. If that exceeds a limit, it evicts a client and returns it, together with the limit that was
// exceeded. The new client itself is evicted if all other candidates are authenticated.
func (c *Crowd[T]) Arrive(g *Guest[T], origin string) (goes *Guest[T], why Excess) {
	if c.countByOrigin == nil {
		c.countByOrigin = map[string]int{}
	}
	g.origin = origin
	g.counted = true
	c.total++
	c.countByOrigin[origin]++
	c.append(g)
	ofOne := c.countByOrigin[origin] > c.MostOfOne
	switch {
	case c.total > c.Most:
		why = TooMany
	case ofOne:
		why = TooManyOfOne
	default:
		return nil, NoExcess
	}
	goes = c.oldest
	// Find the oldest client from the same address. The loop terminates, because the new client is last in the list.
	for ofOne && goes.origin != origin {
		goes = goes.next
	}
	c.Leave(goes)
	return goes, why
}

// Known marks a client as authenticated, which protects it from eviction.
func (c *Crowd[T]) Known(g *Guest[T]) {
	if g.counted && !g.signedIn {
		g.signedIn = true
		c.remove(g)
	}
}

// IsKnown reports whether the client is authenticated.
func (g *Guest[T]) IsKnown() bool { return g.signedIn }

// Leave removes a client. It does nothing if the client has already been removed.
func (c *Crowd[T]) Leave(g *Guest[T]) {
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

func (c *Crowd[T]) append(g *Guest[T]) {
	if g.prev = c.newest; g.prev == nil {
		c.oldest = g
	} else {
		g.prev.next = g
	}
	c.newest = g
}

func (c *Crowd[T]) remove(g *Guest[T]) {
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

// Holder describes a connection that is using the server's memory.
type Holder[T any] struct {
	// Of is the caller's own handle for the connection.
	Of     T
	Origin string
	Known  bool // whether the connection is authenticated
	Bytes  int
}

// Shed returns the connections to close so that the rest hold at most keep bytes. It starts with the address that holds
// the most memory, and with that address's largest connection. Unauthenticated connections are closed first, for as
// long as they hold more than a quarter of keep. Shed modifies the slice all.
func Shed[T any](all []Holder[T], keep int) (goes []Holder[T]) {
	type group struct {
		origin string
		known  bool
	}
	total := 0
	strangers := 0
	sums := map[group]int{}
	all = slices.DeleteFunc(all, func(h Holder[T]) bool { return h.Bytes <= 0 })
	for _, h := range all {
		total += h.Bytes
		if !h.Known {
			strangers += h.Bytes
		}
		sums[group{h.Origin, h.Known}] += h.Bytes
	}
	slices.SortFunc(all, func(a, b Holder[T]) int {
		return cmp.Or(sums[group{b.Origin, b.Known}]-sums[group{a.Origin, a.Known}], b.Bytes-a.Bytes)
	})
	var rest []Holder[T]
	for _, h := range all {
		if h.Known || total <= keep || strangers <= keep/4 {
			rest = append(rest, h)
			continue
		}
		goes = append(goes, h)
		total -= h.Bytes
		strangers -= h.Bytes
	}
	for ; total > keep; rest = rest[1:] {
		goes = append(goes, rest[0])
		total -= rest[0].Bytes
	}
	return goes
}

// Pace is a token bucket that allows Burst calls at once, and then one call per Every.
type Pace struct {
	Burst  int
	Every  time.Duration
	fullAt time.Duration // when the bucket will be full again
}

// Take consumes n tokens and returns how long the caller should wait.
func (p *Pace) Take(now time.Duration, n int) time.Duration {
	p.fullAt = max(p.fullAt, now) + time.Duration(n)*p.Every
	return max(0, p.fullAt-now-time.Duration(p.Burst)*p.Every)
}
