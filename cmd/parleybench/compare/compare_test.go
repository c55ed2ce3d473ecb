package main

import (
	"strings"
	"testing"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/day"
)

// Ratios are paired by round: a machine that was slow in one of them changes nothing. What was not measured is left out.
func TestTable(t *testing.T) {
	o := &options{connections: []int{64}, systems: []string{"parley", "etcd"}, rounds: 3, duration: time.Second}
	tab := &table{o: o, results: map[cell][]result{}}
	for _, speed := range []float64{1, 0.1, 2} {
		tab.results[cell{"parley", write, 64}] = append(tab.results[cell{"parley", write, 64}], result{PerSecond: 3000 * speed})
		tab.results[cell{"etcd", write, 64}] = append(tab.results[cell{"etcd", write, 64}], result{PerSecond: 1000 * speed})
		tab.results[cell{"parley", watched, 64}] = append(tab.results[cell{"parley", watched, 64}], result{PerSecond: 1500 * speed * speed})
	}
	text := tab.markdown()
	for _, want := range []string{
		"| sends a second, against etcd's puts | 3.00 (3.00 to 3.00) |\n",
		"against plain ones | 0.50 (0.05 to 1.00) |\n",
		"| Parley | 3,000 (",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
	if strings.Contains(text, "against NATS") {
		t.Errorf("what was not measured has a figure:\n%s", text)
	}
}

// A row shows the best step that passed, and why the next higher rate did not. A fast step with a lost delivery is not the best.
func TestDeliveriesRow(t *testing.T) {
	step := func(rate, p99 float64, missing int64) day.Step {
		return day.Step{Rate: rate, Deliveries: rate * 100, Missing: missing, Latency: gauge.Summary{Count: 1, P50: 5, P99: p99}}
	}
	for want, steps := range map[string][]day.Step{
		"20,000 | 200 | 5.0 ms | 30 ms | 0.00 | 0.00 | 0 MB | 283: 1 missing | 20 ms": {
			step(100, 150, 0), step(100, 20, 0), step(200, 30, 0), step(400, 900, 0), step(283, 40, 1),
		},
		"none | – | – | – | – | – | – | 50: p99 120 ms | 7 missing": {step(100, 20, 7), step(50, 120, 0)},
	} {
		if got := deliveriesRow(steps); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// Systems take turns within a load; what only one of them has comes last.
func TestCells(t *testing.T) {
	o := &options{connections: []int{1, 64}, systems: []string{"parley", "nats"}}
	var got []string
	for _, c := range o.cells() {
		got = append(got, c.system+" "+c.what)
	}
	want := "parley write,nats write,parley write,nats write,parley watched write,parley list,parley history"
	if strings.Join(got, ",") != want {
		t.Errorf("got %v", got)
	}
}

// The first write includes the election, so the median excludes it. A system that stops committing has no median.
func TestDegradedCells(t *testing.T) {
	for want, seconds := range map[string][]float64{
		"none | 0 | – | 0.5 s | 7":         nil,
		"9.00 s | 1 | – | 0.5 s | 7":       {9, 1},
		"9.00 s | 3 | 2.000 s | 0.5 s | 7": {9, 3, 1, 2},
	} {
		if got := (degradedResult{seconds, 7}).cells(conditions[0]); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
