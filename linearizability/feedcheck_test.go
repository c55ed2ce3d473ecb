package linearizability

import (
	"slices"
	"testing"
)

// Asked twice is what two streams overlap in, and what one repeats.
func TestAskedTwice(t *testing.T) {
	stream := func(after, low, high uint64) *feed { return &feed{after: after, low: low, high: high, count: 1} }
	again := stream(0, 1, 9)
	again.falls = true
	for _, test := range []struct {
		list []*feed
		want []span
	}{
		{nil, nil},
		{[]*feed{stream(0, 1, 9)}, nil},
		{[]*feed{stream(0, 1, 9), stream(9, 10, 20)}, nil},
		{[]*feed{stream(0, 1, 9), stream(6, 7, 20)}, []span{{7, 9}}},
		{[]*feed{stream(0, 1, 9), stream(20, 21, 30), stream(2, 3, 4)}, []span{{3, 4}}},
		{[]*feed{again}, []span{{1, 9}}},
	} {
		if got := askedTwice(test.list); !slices.Equal(got, test.want) {
			t.Errorf("want %v, got %v", test.want, got)
		}
	}
}

// What a feed did is explained like any other failure: by the pushes at odds and the log's rows, and nearly
// always by a few lines that fail alone.
func TestFeedCores(t *testing.T) {
	alone := 0
	for _, p := range plantedFeeds {
		r := Check(script(t, p.meta, feedPrelude+p.text), Options{})
		if r.Core == nil || len(r.Core.Text) < 3 || r.Core.Rule != p.rule && r.Core.Rule != r.Findings[0].Rule {
			t.Errorf("%s: not explained:\n%v", p.name, r)
			continue
		}
		t.Logf("%s:\n%v", p.name, r)
		if r.Core.History == nil {
			continue
		}
		alone++
		if again := Check(r.Core.History, Options{}); again.Verdict != r.Verdict {
			t.Errorf("%s: alone it is judged %v:\n%s", p.name, again, dump(r.Core.History))
		}
	}
	if alone*3 < len(plantedFeeds)*2 {
		t.Errorf("only %d of %d fail alone", alone, len(plantedFeeds))
	}
}

// Without positions, too, the core of a feed's fault names the send and is a history of its own.
func TestFeedCoresWithoutPositions(t *testing.T) {
	for _, text := range []string{
		"a: d1 send bob m1; sub 1 d2 1; a = 11,12#1",
		"d1 send bob m1 = 11,12#1; sub 1 d2 0; push 1 1 @0 11,12#1 11:other",
	} {
		r := checkFile(t, withoutPositions(never0), annAndBob+text)
		if r.Core == nil || len(r.Core.Ops) != 1 || r.Core.History == nil || Check(r.Core.History, Options{}).Verdict != Illegal {
			t.Errorf("%s: %v", text, r)
		}
	}
}
