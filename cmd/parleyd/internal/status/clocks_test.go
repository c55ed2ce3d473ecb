package status

import (
	"strings"
	"testing"
	"time"
)

// A clock is a problem if it differs from those of the other servers by more than the round trips explain.
func TestStatusNamesWrongClocks(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1_800_000_000_000)
	ahead := func(by, roundTrip time.Duration) clockOffset {
		return offsetOf(now.Add(by).UnixMilli(), now, roundTrip)
	}
	right := ahead(0, time.Millisecond)
	year := ahead(365*24*time.Hour, time.Millisecond)
	for name, c := range map[string]struct {
		clocks []clockOffset
		want   string
	}{
		"all right": {[]clockOffset{right, right, ahead(3*time.Second, 0)}, ""},
		"a year ahead": {[]clockOffset{year, right, right},
			"the clock of n1 is 365 days ahead of that of n2"},
		"behind": {[]clockOffset{right, right, ahead(-time.Minute, 0)},
			"the clock of n3 is 1m0s behind that of n1"},
		"a slow answer":           {[]clockOffset{right, ahead(11*time.Second, 2*time.Second)}, ""},
		"this machine is wrong":   {[]clockOffset{year, year, year}, ""},
		"most servers against it": {[]clockOffset{right, year, year}, "the clock of n1 is 365 days behind that of n2"},
		"it breaks a tie":         {[]clockOffset{year, right}, "the clock of n1 is 365 days ahead of that of n2"},
		"no reported clock":       {[]clockOffset{offsetOf(0, now, 0), right}, ""},
	} {
		clocks := map[uint64]clockOffset{}
		for i, clock := range c.clocks {
			clocks[uint64(i+1)] = clock
		}
		got := clockProblems(clocks)
		isRightlySilent := c.want == "" && len(got) == 0
		namesWrongClock := c.want != "" && len(got) == 1 && strings.HasPrefix(got[0], c.want)
		if !isRightlySilent && !namesWrongClock {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
