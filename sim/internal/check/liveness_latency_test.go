package check_test

import (
	"testing"
	"time"

	"parley/sim/internal/check"
)

// A delay that spans a clock jump still gives a positive limit.
func TestScaleDoesNotOverflow(t *testing.T) {
	for _, d := range []time.Duration{10, time.Second, 12 * time.Hour, 3 * 365 * 24 * time.Hour} {
		if got, want := check.ScaleByMillionths(d, 1_100_000), d+d/10; got != want {
			t.Errorf("110%% of %v is %v, want %v", d, got, want)
		}
	}
}
