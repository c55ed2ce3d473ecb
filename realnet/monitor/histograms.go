package monitor

import (
	"github.com/prometheus/client_golang/prometheus"

	"parley/internal/server/latency"
)

// histograms is a Prometheus collector for the latencies of sends, saves and deliveries. It doesn't query the server,
// so it also works during a restart.
type histograms struct{ set *latency.Set }

var (
	sendDuration = prometheus.NewDesc("parley_send_duration_seconds",
		"Time from receiving a message to responding, per attempt, excluding redirects. The outcome is stored, "+
			"repeated (a duplicate), refused (rejected by a chat rule), limited (rate-limited or busy) or failed.",
		[]string{"outcome"}, nil)
	saveDuration = prometheus.NewDesc("parley_save_duration_seconds",
		"Time to write a transaction and sync it to disk, excluding snapshot installation.", nil, nil)
	deliveryDuration = prometheus.NewDesc("parley_delivery_duration_seconds",
		"Time from a message entering this server's log until it is written to each connected device, "+
			"excluding network time and catch-up.",
		nil, nil)
)

func (h histograms) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(h, to) }

func (h histograms) Collect(to chan<- prometheus.Metric) {
	put := func(desc *prometheus.Desc, histogram *latency.Histogram, labels ...string) {
		count, sum, buckets := histogram.Read()
		to <- prometheus.MustNewConstHistogram(desc, count, sum, buckets, labels...)
	}
	for outcome := range h.set.Sends {
		put(sendDuration, &h.set.Sends[outcome], latency.Outcome(outcome).String())
	}
	put(saveDuration, &h.set.Saves)
	put(deliveryDuration, &h.set.Deliveries)
}
