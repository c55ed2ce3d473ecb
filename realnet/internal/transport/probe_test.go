package transport

import (
	"slices"
	"testing"
	"time"

	"parley/realnet/wire"
)

// A probe is a linearizable read that every server decodes.
func TestProbeIsAnOrdinaryRead(t *testing.T) {
	w := NewProbe(1)
	if c, _, err := wire.DecodeCall(w); err != nil || c.Query == nil || c.Stale || !IsProbe(w) {
		t.Errorf("got %+v, %v", c, err)
	}
	w.Device = make([]byte, len(w.Device))
	if IsProbe(w) {
		t.Error("the call of another device is a probe")
	}
}

// Probes share one read and, for a moment, its success. A store that hangs fails them all.
func TestFreshness(t *testing.T) {
	var f ProbeCoalescer
	var answers []bool
	probe := func(now time.Duration, ask bool, want ...bool) {
		t.Helper()
		if got := f.Probe(now, func(current bool) { answers = append(answers, current) }); got != ask ||
			!slices.Equal(answers, want) {
			t.Fatalf("at %v: ask %v, answers %v; want %v, %v", now, got, answers, ask, want)
		}
		answers = nil
	}
	probe(0, true)
	probe(1, false)
	f.Answered(2, false)
	probe(3, true, false, false)
	f.Answered(4, true)
	probe(3+resultCacheTime, false, true, true)
	probe(4+resultCacheTime, true)

	hung := f.Reading(time.Second)
	quick := f.Reading(time.Second)
	quick()
	f.Answered(time.Second+maxStoreReadTime-2, true)
	probe(time.Second+maxStoreReadTime-1, false, true, true)
	probe(time.Second+maxStoreReadTime, false, false)
	hung()
	probe(time.Second+maxStoreReadTime, false, true)
}
