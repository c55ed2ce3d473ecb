package plan_test

import (
	"slices"
	"testing"
	"time"

	"parley/sim/plan"
)

// Delays have the shape that they are called by.
func TestDelaysHaveTheirShapes(t *testing.T) {
	const n = 20_000
	least := 10 * time.Millisecond
	most := 90 * time.Millisecond
	for _, c := range []struct {
		shape              plan.Shape
		median, beyond, at time.Duration // beyond: how many of a hundred exceed at
	}{
		{plan.Uniform, 50 * time.Millisecond, 0, most},
		{plan.Constant, most, 0, most},
		{plan.Exponential, least + 13863*time.Microsecond, 2, most},
		{plan.TwoMode, least + 5300*time.Microsecond, 6, most},
	} {
		d := plan.Delays{plan.Span(least), plan.Span(most), c.shape}
		r := plan.Dice(1).Roll(3, 7)
		var all []time.Duration
		beyond := 0
		for range n {
			x := d.Draw(r)
			if x < least {
				t.Fatalf("%q: %v is less than the least", c.shape, x)
			}
			if x > c.at {
				beyond++
			}
			all = append(all, x)
		}
		slices.Sort(all)
		if off := all[n/2] - c.median; off.Abs() > c.median/20 {
			t.Errorf("%q: the median is %v, want about %v", c.shape, all[n/2], c.median)
		}
		if percent := (beyond + n/200) / (n / 100); percent != int(c.beyond) {
			t.Errorf("%q: %d in a hundred are greater than the greatest, want %d", c.shape, percent, c.beyond)
		}
	}
}
