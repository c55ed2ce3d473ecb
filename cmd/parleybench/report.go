package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleybench/gauge"
)

// report is what a run found. Times are in milliseconds.
type report struct {
	Servers     []string `json:"servers"`
	Connections int      `json:"connections"`
	TCP         int      `json:"tcp"`
	Inflight    int      `json:"inflight,omitempty"` // a closed loop
	Rate        int      `json:"rate,omitempty"`     // an open one
	Size        int      `json:"size"`
	What        string   `json:"what"`
	Accounts    int      `json:"accounts"` // at the end
	Messages    int      `json:"messages"` // before

	Seconds       float64                  `json:"seconds"`
	Answers       int64                    `json:"answers"`
	PerSecond     float64                  `json:"per_second"`
	gauge.Summary                          // of all requests
	Kinds         map[string]gauge.Summary `json:"kinds,omitempty"` // if there were several
	LongestGap    float64                  `json:"longest_pause_ms"`
	Codes         map[string]int64         `json:"codes,omitempty"`
	Unknown       int64                    `json:"unknown"`

	DeliveredPerSecond float64        `json:"delivered_per_second,omitempty"`
	Deliveries         *gauge.Summary `json:"deliveries,omitempty"`

	Greedy *greed `json:"greedy,omitempty"` // who asked beside them

	ClientCPU float64  `json:"client_cpu_s_per_1000"`
	ServerCPU float64  `json:"server_cpu_s_per_1000,omitempty"` // all of them
	ServerMB  float64  `json:"server_peak_mb,omitempty"`        // the largest
	Syncs     float64  `json:"syncs_per_1000,omitempty"`        // all of them
	Each      []server `json:"each_server,omitempty"`

	Outages []outage `json:"outages,omitempty"`
}

// greed is what the greedy account got.
type greed struct {
	Streams      int     `json:"streams"`
	PerSecond    float64 `json:"answers_per_second"`
	MiBPerSecond float64 `json:"mib_per_second"`
}

// server is what the run cost one of them.
type server struct {
	Node   string  `json:"node"`
	Leads  bool    `json:"leads"`
	CPU    float64 `json:"cpu_s_per_1000,omitempty"`
	PeakMB float64 `json:"peak_mb,omitempty"`
	Syncs  float64 `json:"syncs_per_1000"`
}

func inMs(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// failed is how many requests were not granted.
func (r *report) failed() int64 {
	n := r.Unknown
	for _, c := range r.Codes {
		n += c
	}
	return n
}

// check refuses to call a measurement what measured nothing.
func (r *report) check() error {
	switch {
	case r.Answers == 0 || r.Count == 0:
		return fmt.Errorf("nothing was answered in %.1f s; refused: %v, unknown: %d", r.Seconds, r.Codes, r.Unknown)
	case r.Deliveries != nil && r.Deliveries.Count == 0:
		return fmt.Errorf("%d messages were sent, and nobody who watched saw one", r.Answers)
	}
	return nil
}

func (r *report) text() string {
	var b strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-11s "+format+"\n", append([]any{name}, args...)...)
	}
	loop := fmt.Sprintf("%d in flight each", r.Inflight)
	if r.Rate > 0 {
		loop = fmt.Sprintf("%d due a second", r.Rate)
	}
	accounts := "" // servers tell their number only to their operators
	if r.Accounts > 0 {
		accounts = fmt.Sprintf("%d accounts, ", r.Accounts)
	}
	line("cluster", "%s; %s%d messages before", strings.Join(r.Servers, ", "), accounts, r.Messages)
	line("load", "%s, %d bytes, %d connections (%d TCP), %s, %.1f s", r.What, r.Size, r.Connections, r.TCP, loop, r.Seconds)
	line("answered", "%d, %.0f/s", r.Answers, r.PerSecond)
	line("latency", "%s; longest pause %.1f ms", latencyText(r.Summary), r.LongestGap)
	for k := range kinds {
		if s, ok := r.Kinds[k.String()]; ok {
			line("  "+k.String(), "%d, %s", s.Count, latencyText(s))
		}
	}
	if r.Deliveries != nil {
		line("delivered", "%.0f/s, %s", r.DeliveredPerSecond, latencyText(*r.Deliveries))
	}
	if g := r.Greedy; g != nil {
		line("greedy", "%d streams, %.0f answers/s, %.0f MiB/s of messages", g.Streams, g.PerSecond, g.MiBPerSecond)
	}
	r.failures(line)
	line("cpu", "per 1000: client %.3f s, servers %.3f s; %.0f syncs", r.ClientCPU, r.ServerCPU, r.Syncs)
	for _, s := range r.Each {
		line("  "+s.Node, "cpu %.3f s, %.0f syncs per 1000; at most %.0f MB%s", s.CPU, s.Syncs, s.PeakMB, map[bool]string{true: "; leads"}[s.Leads])
	}
	if len(r.Outages) > 0 {
		b.WriteString(outagesText(r.Outages))
	}
	return b.String()
}

func latencyText(s gauge.Summary) string {
	return fmt.Sprintf("p50 %.2f ms, p99 %.2f ms, p99.9 %.2f ms, max %.1f ms", s.P50, s.P99, s.P999, s.Max)
}

func (r *report) failures(line func(name, format string, args ...any)) {
	codes := make([]string, 0, len(r.Codes))
	for code, n := range r.Codes {
		codes = append(codes, fmt.Sprintf("%s %d", code, n))
	}
	slices.Sort(codes)
	if len(codes) > 0 {
		line("refused", "%s", strings.Join(codes, ", "))
	}
	if r.Codes["E_QUEUE_FULL"] > 0 {
		line("", "recipients' queues were full: use --watch, or a cluster with longer queues")
	}
	line("unknown", "%d", r.Unknown)
}

// deliveredText is how many messages watchers saw a second, and how soon all but 1 %.
func (r *report) deliveredText() string {
	if r.Deliveries == nil {
		return "–"
	}
	return fmt.Sprintf("%s (%s ms)", gauge.Thousands(r.DeliveredPerSecond), gauge.Digits(r.Deliveries.P99))
}
