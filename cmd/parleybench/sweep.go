package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"parley/cmd/parleybench/gauge"
)

// sweep is a run for each number of a flag, or just one.
type sweep struct {
	over    *steps // nil: one run
	points  []options
	reports []*report
}

func (o *options) sweep() *sweep {
	for _, s := range o.steps {
		if len(s.values) < 2 {
			continue
		}
		w := &sweep{over: s}
		for _, v := range s.values {
			*s.to = v
			w.points = append(w.points, *o)
		}
		return w
	}
	return &sweep{points: []options{*o}}
}

// run does all runs, and tells of each as it ends: of a failed one, too, if there is something to tell.
func (s *sweep) run(ctx context.Context, tell func(*report)) error {
	for i := range s.points {
		r, err := measure(ctx, &s.points[i])
		if r != nil {
			s.reports = append(s.reports, r)
			tell(r)
		}
		switch {
		case err != nil && s.over != nil:
			return fmt.Errorf("--%s %d: %w", s.over.name, s.over.values[i], err)
		case err != nil:
			return err
		}
	}
	return nil
}

// tableBenchmark is one value of --files or --push, or --erase, --retention, --import, --distance or people. Each run gives rows of its table.
type tableBenchmark struct {
	columns string
	run     func(context.Context, *options) (rows []string, err error)
}

// table is the benchmark that the flags name. Its run is nil if there is none.
func (o *options) table() tableBenchmark {
	switch {
	case o.floods != nil:
		return floodBenchmark
	case o.distanceMs > 0:
		return distanceBenchmark
	case o.workday:
		return peopleBenchmark
	case o.push != "":
		return pushBenchmarks[o.push]
	case o.signIns > 0:
		return signInBenchmark
	case o.scheduled != "":
		return scheduledBenchmarks[o.scheduled]
	case o.erase != nil:
		return eraseBenchmark
	case o.retention != 0:
		return retentionBenchmark
	case o.imports != 0:
		return importBenchmark
	}
	return fileBenchmarks[o.files]
}

// printTable does the runs of a tableBenchmark, and prints their rows as each ends.
func (s *sweep) printTable(ctx context.Context, out io.Writer) error {
	if s.points[0].faults != nil {
		return s.printFaults(ctx, out)
	}
	b := s.points[0].table()
	printHeading(out, b.columns)
	for i := range s.points {
		rows, err := b.run(ctx, &s.points[i])
		for _, row := range rows {
			fmt.Fprintf(out, "| %s |\n", row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func printHeading(out io.Writer, columns string) {
	fmt.Fprintf(out, "| %s |\n|%s\n", columns, strings.Repeat(" ---: |", strings.Count(columns, "|")+1))
}

// name is what grows, for people.
func (s *sweep) name() string {
	if s.over == nil {
		return "connections"
	}
	return map[string]string{
		"start": "replicas", "accounts": "further accounts", "messages": "messages stored before",
		"connections": "connections", "rate": "requests due a second", "busy": "watchers of one account",
		"greedy": "streams of a greedy account",
	}[s.over.name]
}

func (s *sweep) x(i int) int {
	if s.over == nil {
		return s.points[i].connections
	}
	return s.over.values[i]
}

// markdown is the table of all runs. The share is of what the first run answered a second.
func (s *sweep) markdown() string {
	var b strings.Builder
	if s.points[0].outages > 0 {
		return outagesTable(s.reports)
	}
	fmt.Fprintf(&b, "| %s | answers/s | share | p50 | p99 | p99.9 | delivered/s (p99) | server CPU per 1,000 | syncs per 1,000 | largest server | failed |\n", s.name())
	b.WriteString("| ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n")
	for i, r := range s.reports {
		fmt.Fprintf(&b, "| %s | %s | %.0f %% | %s ms | %s ms | %s ms | %s | %.3f s | %.0f | %.0f MB | %d |\n",
			gauge.Thousands(float64(s.x(i))), gauge.Thousands(r.PerSecond), 100*r.PerSecond/s.reports[0].PerSecond,
			gauge.Digits(r.P50), gauge.Digits(r.P99), gauge.Digits(r.P999), r.deliveredText(),
			r.ServerCPU, r.Syncs, r.ServerMB, r.failed())
	}
	return b.String()
}

func (s *sweep) plot() gauge.Plot {
	var series gauge.Series
	for i, r := range s.reports {
		series.Points = append(series.Points, gauge.Point{
			X: float64(s.x(i)), PerSecond: r.PerSecond, P50: r.P50, P99: r.P99,
		})
	}
	return gauge.Plot{Title: "Parley: " + s.reports[0].What, Over: s.name(), Series: []gauge.Series{series}}
}
