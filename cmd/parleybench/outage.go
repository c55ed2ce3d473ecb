package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/realnet/client"
	"parley/realnet/serverdir"
)

// outage is one leader that was killed or stopped under load.
type outage struct {
	Node   string  `json:"node"`
	How    string  `json:"how"`
	Pause  float64 `json:"pause_ms"` // the longest time around it in which nothing was acknowledged
	Failed int64   `json:"failed"`   // requests that were refused, or whose outcome nobody knows
	Start  float64 `json:"start_ms"` // until the same replica listened again
}

// outagePatience is how long acknowledgements may stay away after one, and a replica that was started
// again may take to catch up.
const outagePatience = 20 * time.Second

// outages ends leaders, one after the other, each when all is well.
func (l *load) outages(ctx context.Context, own *cluster) (all []outage, err error) {
	status := l.conns[0].client.Status
	for range l.o.outages {
		wait(ctx, l.o.settle, nil)
		p := own.leader(ctx, status)
		if p == nil {
			return all, fmt.Errorf("no leader to end: %w", context.Cause(ctx))
		}
		out := outage{Node: serverdir.NodeName(p.id), How: "kill -9"}
		end := p.kill
		if l.o.graceful {
			out.How, end = "stopped", p.stop
		}
		failed := l.tally.failed()
		l.pause.reset(clock())
		if err := end(); err != nil {
			return all, fmt.Errorf("%s, %s: %w", out.Node, out.How, err)
		}
		at := clock()
		l.steady(ctx, at)
		out.Pause, out.Failed = inMs(l.pause.read(clock())), l.tally.failed()-failed
		if clock()-at > outagePatience {
			return all, fmt.Errorf("%s, %s: nothing is acknowledged any more", out.Node, out.How)
		}
		at = clock()
		if err := p.start(); err != nil {
			return all, err
		}
		out.Start = inMs(clock() - at)
		all = append(all, out)
		if !caughtUp(ctx, status, len(own.replicas)) {
			return all, fmt.Errorf("%s did not catch up in %v", out.Node, outagePatience)
		}
	}
	return all, nil
}

// steady waits until acknowledgements have come for a while again.
func (l *load) steady(ctx context.Context, since time.Duration) {
	const enough = 300 * time.Millisecond
	for clock()-since < outagePatience && ctx.Err() == nil {
		wait(ctx, enough, nil)
		if l.pause.since(clock()) < enough/3 {
			return
		}
	}
}

// caughtUp waits until all replicas answer and have applied about the same.
func caughtUp(ctx context.Context, status func(context.Context) []client.ServerStatus, n int) bool {
	ctx, cancel := context.WithTimeout(ctx, outagePatience)
	defer cancel()
	for ctx.Err() == nil {
		up, low, high := 0, uint64(1<<63), uint64(0)
		for _, s := range status(ctx) {
			if s.Err == nil && s.Leader != 0 {
				up, low, high = up+1, min(low, s.Applied), max(high, s.Applied)
			}
		}
		if up >= n && high-low < 10_000 {
			return true
		}
		wait(ctx, 50*time.Millisecond, nil)
	}
	return false
}

// outages of a run, summed up.
type outagesOf struct {
	median, worst, start float64 // ms; start: the median
	failed               int64
}

func sumUp(all []outage) (s outagesOf) {
	var pauses, starts []float64
	for _, o := range all {
		pauses, starts = append(pauses, o.Pause), append(starts, o.Start)
		s.failed += o.Failed
	}
	slices.Sort(pauses)
	slices.Sort(starts)
	s.median, s.worst, s.start = pauses[len(pauses)/2], pauses[len(pauses)-1], starts[len(starts)/2]
	return s
}

func outagesText(all []outage) string {
	var b strings.Builder
	for _, o := range all {
		fmt.Fprintf(&b, "%-11s %s %s: %.1f ms without an answer, %d requests failed; listened again %.0f ms after its start\n",
			"outage", o.Node, o.How, o.Pause, o.Failed, o.Start)
	}
	s := sumUp(all)
	fmt.Fprintf(&b, "%-11s median %.1f ms, worst of %d: %.1f ms; %d failed\n", "", s.median, len(all), s.worst, s.failed)
	return b.String()
}

// outagesTable has a row for each run.
func outagesTable(reports []*report) string {
	var b strings.Builder
	b.WriteString("| the leader is | connections | stored before | times | median pause | worst | failed requests | listens again after |\n")
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n")
	for _, r := range reports {
		how, s := "killed", sumUp(r.Outages)
		if r.Outages[0].How == "stopped" {
			how = "stopped"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %d | %s ms | %s ms | %d | %s ms |\n", how, gauge.Thousands(float64(r.Connections)),
			gauge.Thousands(float64(r.Messages)), len(r.Outages), gauge.Digits(s.median), gauge.Digits(s.worst), r.failed(), gauge.Digits(s.start))
	}
	return b.String()
}
