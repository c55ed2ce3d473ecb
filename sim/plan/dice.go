package plan

import (
	"math/bits"
	"time"
)

// Dice gives the random values of a seed. Each depends only on the seed, its purpose, the actor and a counter. So
// taking one fault out of a plan leaves every other draw as it was, and changes only what the fault caused.
type Dice uint64

// Purpose keeps draws for different purposes apart.
type Purpose uint64

// planPurpose is the purpose of the draws that make a plan.
const planPurpose Purpose = 2

// Draw is a 64-bit hash of its arguments (the finalizer of splitmix64, chained).
func (d Dice) Draw(dom Purpose, actor, ordinal uint64) uint64 {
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

// Roll is a row of draws for one purpose.
type Roll struct {
	dice    Dice
	dom     Purpose
	actor   uint64
	ordinal uint64
}

// Roll returns the series of draws of one actor for one purpose.
func (d Dice) Roll(dom Purpose, actor uint64) *Roll { return &Roll{dice: d, dom: dom, actor: actor} }

// Next gives 64 random bits.
func (r *Roll) Next() uint64 {
	r.ordinal++
	return r.dice.Draw(r.dom, r.actor, r.ordinal)
}

// UpTo gives 0 … n-1.
func (r *Roll) UpTo(n int) int { return int(r.Next() % uint64(n)) }

// Between gives lo … hi.
func (r *Roll) Between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(r.Next()%uint64(hi-lo+1))
}

// LogUpTo gives 1 … n; small numbers are as likely as large ones.
func (r *Roll) LogUpTo(n int) int {
	top := 1 << r.UpTo(bits.Len(uint(n)))
	return min(n, top+r.UpTo(top))
}

// Ppm is true so many times in a million.
func (r *Roll) Ppm(n uint32) bool { return r.Next()%1_000_000 < uint64(n) }

// HashText makes 64 bits of any text.
func HashText(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := 0; i < len(s); i++ {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return Mix(h)
}
