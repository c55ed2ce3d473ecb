// Package latency provides histograms of a server's send, save and delivery latencies. The server records into them and
// package monitor exports them to Prometheus, so a program that embeds a server doesn't need the Prometheus client
// library.
package latency

import (
	"sync/atomic"
	"time"
)

// Set has the histograms of one server. The zero value is empty and ready. It may outlive the server, and
// go to its next start.
type Set struct {
	Sends      [outcomes]Histogram // by Outcome
	Saves      Histogram
	Deliveries Histogram
}

// SlowSync is the time above which a disk counts as slow. The alert ParleyDiskSlow has the same.
const SlowSync = time.Second

// SlowMedianSync is the median sync time from which the health verdict reports a slow disk.
const SlowMedianSync = 250 * time.Millisecond

// Outcome is how an attempt to send a message has ended.
type Outcome int

// The outcomes. Only Failed is the cluster's fault.
const (
	Stored   Outcome = iota // at most one attempt for each message
	Repeated                // an earlier attempt has stored it
	Refused                 // the sender may not, or the message is not valid
	Limited                 // the sender is to wait, and then to try again
	Failed                  // the cluster could not store it, or gave no answer
	outcomes
)

// String is the value of the label in Prometheus.
func (o Outcome) String() string {
	return [outcomes]string{"stored", "repeated", "refused", "limited", "failed"}[o]
}

// bounds are the upper ends of the buckets. The alerts in docs/monitoring need the one at a second.
var bounds = [...]time.Duration{
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second,
}

// Histogram counts durations. Any goroutine may use it, and nothing waits.
type Histogram struct {
	counts [len(bounds) + 1]atomic.Uint64 // the last is for what exceeds all bounds
	sumUs  atomic.Int64                   // nanoseconds could overflow in a large cluster
}

// Observe counts one duration.
func (h *Histogram) Observe(took time.Duration) {
	i := 0
	for i < len(bounds) && took > bounds[i] {
		i++
	}
	h.counts[i].Add(1)
	h.sumUs.Add(took.Microseconds())
}

// Read returns the histogram as Prometheus wants it: in seconds, and each bucket includes those below it.
func (h *Histogram) Read() (count uint64, sum float64, buckets map[float64]uint64) {
	buckets = map[float64]uint64{}
	for i, bound := range bounds {
		count += h.counts[i].Load()
		buckets[bound.Seconds()] = count
	}
	count += h.counts[len(bounds)].Load()
	return count, float64(h.sumUs.Load()) / 1e6, buckets
}
