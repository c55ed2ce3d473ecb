package exporter

import "sort"

// maxDate caps message dates at the year 2255, which leaves room for later messages before a ts needs an eleventh
// digit.
const maxDate = 9_000_000_000_000

// timestamps assigns each message a ts in milliseconds. A ts is both the message's ID and its sort key, so the values
// must strictly increase, even for readers that keep only milliseconds. The dates come from leaders' clocks, and can
// repeat or go backwards. The longest non-decreasing subsequence is preserved, so a clock that was temporarily wrong
// shifts only the messages from that period.
func timestamps(dates []int64) []int64 {
	ts := make([]int64, len(dates))
	for i, date := range dates {
		ts[i] = min(max(date, 1), maxDate)
	}
	kept := longestNonDecreasing(ts)
	var last int64
	for i := range ts {
		switch {
		case len(kept) > 0 && kept[0] == i:
			kept = kept[1:]
		case i == 0:
			ts[i] = ts[kept[0]] - int64(kept[0])
		default:
			ts[i] = 0
		}
		ts[i] = max(ts[i], last+1)
		last = ts[i]
	}
	return ts
}

// longestNonDecreasing returns the indexes of a longest non-decreasing subsequence of dates.
func longestNonDecreasing(dates []int64) []int {
	// ends[n] is the index of the smallest date that ends a subsequence of length n+1.
	var ends []int
	before := make([]int, len(dates))
	for i, date := range dates {
		n := sort.Search(len(ends), func(k int) bool { return dates[ends[k]] > date })
		if n > 0 {
			before[i] = ends[n-1]
		}
		if n == len(ends) {
			ends = append(ends, i)
		}
		ends[n] = i
	}
	for n := len(ends) - 1; n > 0; n-- {
		ends[n-1] = before[ends[n]]
	}
	return ends
}
