package replica

import (
	"cmp"
	"slices"
	"time"
)

// Crowd decides who stays when more come to a server than it takes: connections, say, or sessions on them. Who has
// logged in stays as long as he likes. Of the others whoever came first goes, so that nobody keeps the rest out by
// being there.
type Crowd[T any] struct {
	Most       int // in all
	MostOfOne  int // from one address
	all        int
	from       map[string]int
	first, end *Guest[T] // who has not logged in, in the order in which they came
}

// Guest is one of a Crowd.
type Guest[T any] struct {
	Of            T // the shell's name for it
	origin        string
	counted       bool
	known         bool
	before, after *Guest[T]
}

// Excess is what there is too much of.
type Excess uint8

// What a Crowd can have too many of.
const (
	NoExcess Excess = iota
	TooMany
	TooManyOfOne
)

// Arrive counts a guest in, and says who has to go for it, and why. That may be the guest itself: all
// others have logged in.
func (c *Crowd[T]) Arrive(g *Guest[T], origin string) (goes *Guest[T], why Excess) {
	if c.from == nil {
		c.from = map[string]int{}
	}
	g.origin = origin
	g.counted = true
	c.all++
	c.from[origin]++
	c.append(g)
	ofOne := c.from[origin] > c.MostOfOne
	switch {
	case c.all > c.Most:
		why = TooMany
	case ofOne:
		why = TooManyOfOne
	default:
		return nil, NoExcess
	}
	goes = c.first
	for ofOne && goes.origin != origin { // the newest is one
		goes = goes.after
	}
	c.Leave(goes)
	return goes, why
}

// Known says that a guest has logged in.
func (c *Crowd[T]) Known(g *Guest[T]) {
	if g.counted && !g.known {
		g.known = true
		c.remove(g)
	}
}

// IsKnown says whether a guest has logged in.
func (g *Guest[T]) IsKnown() bool { return g.known }

// Leave counts a guest out, if it still counts.
func (c *Crowd[T]) Leave(g *Guest[T]) {
	if !g.counted {
		return
	}
	if !g.known {
		c.remove(g)
	}
	g.counted = false
	c.all--
	if c.from[g.origin]--; c.from[g.origin] == 0 {
		delete(c.from, g.origin)
	}
}

func (c *Crowd[T]) append(g *Guest[T]) {
	if g.before = c.end; g.before == nil {
		c.first = g
	} else {
		g.before.after = g
	}
	c.end = g
}

func (c *Crowd[T]) remove(g *Guest[T]) {
	if g.before == nil {
		c.first = g.after
	} else {
		g.before.after = g.after
	}
	if g.after == nil {
		c.end = g.before
	} else {
		g.after.before = g.before
	}
	g.before = nil
	g.after = nil
}

// Holder is a connection that holds memory of a server.
type Holder[T any] struct {
	Of     T // the shell's name for it
	Origin string
	Known  bool // somebody has logged in
	Bytes  int
}

// Shed says which holders have to go, so that the others hold at most so many bytes. It begins with the address that
// holds most, and there with the largest. Strangers go first as long as they hold more than a quarter. It reorders all.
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

// Pace lets so many calls pass at once, and then one in each Every.
type Pace struct {
	Burst int
	Every time.Duration
	full  time.Duration // when all of the burst is there again
}

// Take says how long to wait after n calls.
func (p *Pace) Take(now time.Duration, n int) time.Duration {
	p.full = max(p.full, now) + time.Duration(n)*p.Every
	return max(0, p.full-now-time.Duration(p.Burst)*p.Every)
}
