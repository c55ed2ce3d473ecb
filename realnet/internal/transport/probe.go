package transport

import (
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"parley/realnet/wire"
)

// probeDevice is the device ID that probes use. If a user signs in with this ID, probes still don't authenticate as
// that user, because their secret differs.
const probeDevice = "parley:the probe"

// NewProbe returns a call that tests whether a server is up to date. It is a linearizable read by a nonexistent device,
// so it isn't charged to any account. A server of any version responds with E_NO_SESSION once it has applied every
// previously acknowledged write, or with E_UNAVAILABLE or E_NOT_LEADER if it can't do that within a second.
func NewProbe(id uint64) *wire.Call {
	secret := make([]byte, wire.SecretLen)
	_, _ = rand.Read(secret) // never fails
	return &wire.Call{Id: id, Device: []byte(probeDevice), Secret: secret,
		What: &wire.Call_Whoami{Whoami: &wire.Whoami{}}}
}

// IsProbe reports whether w was created by NewProbe.
func IsProbe(w *wire.Call) bool {
	return w.GetWhoami() != nil && !w.GetStale() && string(w.GetDevice()) == probeDevice
}

// ProbeCoalescer coalesces the probes that a server receives, so that at most one linearizable read runs at a time. The
// zero value is ready to use, and it is safe for concurrent use.
type ProbeCoalescer struct {
	mu           sync.Mutex
	cachedUntil  time.Duration        // probes before this time reuse the last read's result
	waiting      []func(current bool) // callbacks of the probes waiting for the current read
	runningReads []time.Duration      // start times of the store reads in progress, oldest first
}

const (
	resultCacheTime = 100 * time.Millisecond
	// A store read that exceeds maxStoreReadTime makes probes fail. Feeds that are catching up wait for the store, even
	// if the replica is up to date.
	maxStoreReadTime = 1500 * time.Millisecond
)

// Probe handles one probe by calling answer exactly once, either immediately or from Answered. If ask is true, the
// caller must perform a linearizable read and then call Answered.
func (f *ProbeCoalescer) Probe(now time.Duration, answer func(current bool)) (ask bool) {
	f.mu.Lock()
	stuck := len(f.runningReads) > 0 && now >= f.runningReads[0]+maxStoreReadTime
	if stuck || now < f.cachedUntil {
		f.mu.Unlock()
		answer(!stuck)
		return false
	}
	defer f.mu.Unlock()
	f.waiting = append(f.waiting, answer)
	return len(f.waiting) == 1
}

// Answered delivers the result of the read that Probe requested to all waiting probes.
func (f *ProbeCoalescer) Answered(now time.Duration, current bool) {
	f.mu.Lock()
	waiting := f.waiting
	f.waiting = nil
	if current {
		f.cachedUntil = now + resultCacheTime
	}
	f.mu.Unlock()
	for _, answer := range waiting {
		answer(current)
	}
}

// Reading records the start of a store read. Call done when the read has finished.
func (f *ProbeCoalescer) Reading(now time.Duration) (done func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.runningReads = append(f.runningReads, now)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		i := slices.Index(f.runningReads, now)
		f.runningReads = slices.Delete(f.runningReads, i, i+1)
	}
}
