package chatfuzz

import (
	"slices"
	"time"
)

// SkipsAround reports whether the swarm skips the clock to just before and just after the end of a period of length d.
func SkipsAround(d time.Duration) bool { return slices.Contains(lifetimes, d) }
