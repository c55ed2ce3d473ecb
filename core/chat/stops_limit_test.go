package chat

import (
	"slices"
	"testing"
)

// A stop list counts what it has no space for.
func TestLongStopListCountsTheRest(t *testing.T) {
	w := withLeaver(t, Level14)
	for _, more := range []int{0, 2} {
		stops := slices.Repeat([]Stop{{Kind: PasskeyCredential, State: StopRevoked}}, MaxListedStops+more)
		list := w.s.credentials().summarise(nil, stops)
		equal(t, "listed", len(list.Stops), MaxListedStops)
		equal(t, "counted", list.More, uint64(more))
	}
}
