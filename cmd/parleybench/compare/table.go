package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleybench/gauge"
)

// table has all results, a list of rounds for each cell.
type table struct {
	o       *options
	results map[cell][]result
	began   time.Time
}

// Figures of a result.
func perSecond(r result) float64 { return r.PerSecond }
func p50(r result) float64       { return r.P50 }
func p99(r result) float64       { return r.P99 }
func serverCPU(r result) float64 { return r.ServerCPU }
func clientCPU(r result) float64 { return r.ClientCPU }

// median is the one of all rounds.
func (t *table) median(c cell, of func(result) float64) float64 {
	var all []float64
	for _, r := range t.results[c] {
		all = append(all, of(r))
	}
	return median(all)
}

func median(all []float64) float64 {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

// title is a name with its version, if it is not this one.
func (o *options) title(system string) string {
	return strings.TrimSpace(titles[system] + " " + o.versions[system])
}

var titles = map[string]string{"parley": "Parley", "page": "Parley's page", "etcd": "etcd", "nats": "NATS JetStream", "ejabberd": "ejabberd"}

func (t *table) markdown() string {
	var b strings.Builder
	runs := fmt.Sprintf("Medians of %d runs", t.o.rounds)
	if t.o.rounds == 1 {
		runs = "One run"
	}
	fmt.Fprintf(&b, "%s. %s of %v each, %d-byte bodies.\n\n", machine(), runs, t.o.duration, t.o.size)
	b.WriteString("Writes a second (p50, p99 in ms), by connections:\n\n| |")
	for _, n := range t.o.connections {
		fmt.Fprintf(&b, " %d |", n)
	}
	b.WriteString(" server CPU per 1,000, in s | load CPU per 1,000, in s | largest server |\n| --- |" + strings.Repeat(" ---: |", len(t.o.connections)+3) + "\n")
	for _, system := range t.o.systems {
		t.row(&b, system)
	}
	t.others(&b)
	t.ratios(&b)
	return b.String()
}

func (t *table) row(b *strings.Builder, system string) {
	fmt.Fprintf(b, "| %s |", t.o.title(system))
	var cpu, loadCPU []string
	mb := 0.0
	for _, n := range t.o.connections {
		c := cell{system, write, n}
		fmt.Fprintf(b, " %s (%s, %s) |", gauge.Thousands(t.median(c, perSecond)), gauge.Digits(t.median(c, p50)), gauge.Digits(t.median(c, p99)))
		cpu = append(cpu, fmt.Sprintf("%.3f", t.median(c, serverCPU)))
		loadCPU = append(loadCPU, fmt.Sprintf("%.3f", t.median(c, clientCPU)))
		mb = max(mb, t.median(c, func(r result) float64 { return r.ServerMB }))
	}
	fmt.Fprintf(b, " %s | %s | %.0f MB |\n", strings.Join(cpu, " / "), strings.Join(loadCPU, " / "), mb)
}

// others are the loads that have one cell each.
func (t *table) others(b *strings.Builder) {
	head := "\nAt 64 connections:\n\n| | a second | p50 | p99 |\n| --- | ---: | ---: | ---: |\n"
	for _, c := range []struct {
		cell
		title string
	}{
		{cell{"parley", watched, 64}, "Parley, sends that are also pushed to their recipients"},
		{cell{"parley", list, 64}, "Parley, linearizable lists"},
		{cell{"parley", history, 64}, "Parley, linearizable histories"},
		{cell{"etcd", read, 64}, "etcd, linearizable gets"},
	} {
		if len(t.results[c.cell]) > 0 {
			fmt.Fprintf(b, "%s| %s | %s | %s ms | %s ms |\n", head, c.title, gauge.Thousands(t.median(c.cell, perSecond)),
				gauge.Digits(t.median(c.cell, p50)), gauge.Digits(t.median(c.cell, p99)))
			head = ""
		}
	}
}

func (t *table) plot() gauge.Plot {
	p := gauge.Plot{Title: "Writes synced on two of three nodes", Over: "connections, one request in flight each"}
	for _, system := range t.o.systems {
		s := gauge.Series{Name: titles[system]}
		for _, n := range t.o.connections {
			c := cell{system, write, n}
			s.Points = append(s.Points, gauge.Point{
				X: float64(n), PerSecond: t.median(c, perSecond), P50: t.median(c, p50), P99: t.median(c, p99),
			})
		}
		p.Series = append(p.Series, s)
	}
	return p
}
