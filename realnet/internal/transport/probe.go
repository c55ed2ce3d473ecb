package transport

import (
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"parley/realnet/wire"
)

// probeDevice is the device that probes name. If somebody signs in with it, probes still are not theirs:
// the secret differs.
const probeDevice = "parley:the probe"

// NewProbe makes the call by which a client learns whether a server is current. It is a linearizable read by a device
// that does not exist, so it counts for no account. A server of any version answers E_NO_SESSION once it has applied
// all that was acknowledged before, or E_UNAVAILABLE or E_NOT_LEADER if it cannot within a second.
func NewProbe(id uint64) *wire.Call {
	secret := make([]byte, wire.SecretLen)
	_, _ = rand.Read(secret) // never fails
	return &wire.Call{Id: id, Device: []byte(probeDevice), Secret: secret,
		What: &wire.Call_Whoami{Whoami: &wire.Whoami{}}}
}

// IsProbe says whether a call is one of NewProbe.
func IsProbe(w *wire.Call) bool {
	return w.GetWhoami() != nil && !w.GetStale() && string(w.GetDevice()) == probeDevice
}

// Freshness answers all probes of a server with one linearizable read at a time. The zero value is ready, and is safe
// for concurrent use.
type Freshness struct {
	mu      sync.Mutex
	until   time.Duration        // the last read serves probes before this time
	waiting []func(current bool) // for the read that is under way
	reads   []time.Duration      // when those reads of the store began that have not ended, oldest first
}

const (
	freshFor  = 100 * time.Millisecond
	readLimit = 1500 * time.Millisecond // for the store: feeds that catch up wait for it, though the replica is current
)

// Probe has answer called once, now or by Answered. If ask is true, the caller makes a linearizable read
// and then calls Answered.
func (f *Freshness) Probe(now time.Duration, answer func(current bool)) (ask bool) {
	f.mu.Lock()
	stuck := len(f.reads) > 0 && now >= f.reads[0]+readLimit
	if stuck || now < f.until {
		f.mu.Unlock()
		answer(!stuck)
		return false
	}
	defer f.mu.Unlock()
	f.waiting = append(f.waiting, answer)
	return len(f.waiting) == 1
}

// Answered takes the result of the read that Probe has asked for.
func (f *Freshness) Answered(now time.Duration, current bool) {
	f.mu.Lock()
	waiting := f.waiting
	f.waiting = nil
	if current {
		f.until = now + freshFor
	}
	f.mu.Unlock()
	for _, answer := range waiting {
		answer(current)
	}
}

// Reading notes that a read of the store begins. Call done when it has ended.
func (f *Freshness) Reading(now time.Duration) (done func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads = append(f.reads, now)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		i := slices.Index(f.reads, now)
		f.reads = slices.Delete(f.reads, i, i+1)
	}
}
