// Package latency provides histograms of a server's send, save and delivery latencies. The server records into them and
// package monitor exports them to Prometheus, so a program that embeds a server doesn't need the Prometheus client
// library.
package latency

import (
	"sync/atomic"
	"time"
)

// Set holds the histograms of one server. The zero value is ready to use. A Set may outlive the server and be reused
// when it restarts.
type Set struct {
	Sends      [numOutcomes]Histogram // by Outcome
	Saves      Histogram
	Deliveries Histogram
}

// SlowSync is the sync time above which a disk counts as slow. The alert ParleyDiskSlow uses the same threshold.
const SlowSync = time.Second

// SlowMedianSync is the median sync time from which the health verdict reports a slow disk.
const SlowMedianSync = 250 * time.Millisecond

// Outcome is the result of an attempt to send a message.
type Outcome int

// Values of Outcome. Only Failed indicates a problem in the cluster.
const (
	Stored   Outcome = iota // this attempt stored the message, which happens at most once
	Repeated                // an earlier attempt stored the message
	Refused                 // the sender lacks permission, or the message is invalid
	Limited                 // the sender must wait and retry
	Failed                  // the cluster could not store the message, or did not respond
	numOutcomes
)

// String returns the outcome's Prometheus label value.
func (o Outcome) String() string {
	return [numOutcomes]string{"stored", "repeated", "refused", "limited", "failed"}[o]
}

// bucketBounds are the upper bounds of the buckets. The alerts in docs/monitoring rely on the one-second bucket.
var bucketBounds = [...]time.Duration{
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second,
}

// Histogram counts durations. It is safe for concurrent use and lock-free.
type Histogram struct {
	counts [len(bucketBounds) + 1]atomic.Uint64 // the last bucket counts durations above all bounds
	sumUs  atomic.Int64                         // nanoseconds could overflow in a large cluster
}

// Observe counts one duration.
func (h *Histogram) Observe(took time.Duration) {
	i := 0
	for i < len(bucketBounds) && took > bucketBounds[i] {
		i++
	}
	h.counts[i].Add(1)
	h.sumUs.Add(took.Microseconds())
}

// Read returns the histogram in Prometheus's form: in seconds, with cumulative buckets.
func (h *Histogram) Read() (count uint64, sum float64, buckets map[float64]uint64) {
	buckets = map[float64]uint64{}
	for i, bound := range bucketBounds {
		count += h.counts[i].Load()
		buckets[bound.Seconds()] = count
	}
	count += h.counts[len(bucketBounds)].Load()
	return count, float64(h.sumUs.Load()) / 1e6, buckets
}
