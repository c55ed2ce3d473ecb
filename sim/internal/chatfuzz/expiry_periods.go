package chatfuzz

import (
	"slices"
	"time"
)

// SkipsClockAround reports whether the fuzzer advances the clock to just before and just after the end of a period of
// length d.
func SkipsClockAround(d time.Duration) bool { return slices.Contains(expiryPeriods, d) }
