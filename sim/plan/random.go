package plan

import (
	"math/bits"
	"time"
)

// Dice is the source of a seed's random values. Each value is a hash of the seed, a purpose, an actor and a counter, so
// removing a fault from a plan doesn't change any unrelated value.
type Dice uint64

// RandomStream separates independent streams of random values.
type RandomStream uint64

// planPurpose identifies the random values that are used to generate a plan.
const planPurpose RandomStream = 2

// Draw is a 64-bit hash of its arguments (the finalizer of splitmix64, chained).
func (d Dice) Draw(dom RandomStream, actor, ordinal uint64) uint64 {
	x := Mix(uint64(d) ^ Mix(uint64(dom)+0x9e3779b97f4a7c15))
	return Mix(Mix(x+actor) + ordinal)
}

// Mix scrambles 64 bits: it is the finalizer of splitmix64.
func Mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Roll is a stream of random values for one purpose and actor.
type Roll struct {
	dice    Dice
	purpose RandomStream
	actor   uint64
	ordinal uint64
}

// Roll returns the stream of random values for a purpose and an actor.
func (d Dice) Roll(dom RandomStream, actor uint64) *Roll {
	return &Roll{dice: d, purpose: dom, actor: actor}
}

// Next returns 64 random bits.
func (r *Roll) Next() uint64 {
	r.ordinal++
	return r.dice.Draw(r.purpose, r.actor, r.ordinal)
}

// UpTo returns a random integer in [0, n).
func (r *Roll) UpTo(n int) int { return int(r.Next() % uint64(n)) }

// Between returns a random duration in [lo, hi].
func (r *Roll) Between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(r.Next()%uint64(hi-lo+1))
}

// LogUpTo returns a roughly log-uniform integer in [1, n]: each order of magnitude is equally likely.
func (r *Roll) LogUpTo(n int) int {
	top := 1 << r.UpTo(bits.Len(uint(n)))
	return min(n, top+r.UpTo(top))
}

// Ppm returns true with a probability of n per million.
func (r *Roll) Ppm(n uint32) bool { return r.Next()%1_000_000 < uint64(n) }

// HashText returns a 64-bit hash of s.
func HashText(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := 0; i < len(s); i++ {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return Mix(h)
}
