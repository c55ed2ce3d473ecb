package slackexport

import "sort"

// maxDate is in the year 2255. It leaves room for messages behind it, before a ts would need an eleventh digit.
const maxDate = 9_000_000_000_000

// timestamps gives each message its ts, in milliseconds. A ts is a message's id and its place in the order, so each is
// above the one before; some readers keep only milliseconds. Dates come from the leaders' clocks, and may repeat or go
// back. The longest run of dates in order is kept, so a clock that was wrong for a while moves only the messages of
// that while.
func timestamps(dates []int64) []int64 {
	ts := make([]int64, len(dates))
	for i, date := range dates {
		ts[i] = min(max(date, 1), maxDate)
	}
	kept := longestInOrder(ts)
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

// longestInOrder gives the places of a longest subsequence that never falls.
func longestInOrder(dates []int64) []int {
	var ends []int // for each length, the place of the lowest date that ends a subsequence so long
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
