package main

import (
	"fmt"
	"slices"
	"strings"
)

// ratioRow compares one metric between two cells, for each number of connections.
type ratioRow struct {
	name string
	a, b cell // connections is filled in per column
	of   func(result) float64
}

var ratioRows = []ratioRow{
	{"sends a second, against NATS JetStream", cell{system: "parley", what: write},
		cell{system: "nats", what: write}, perSecond},
	{"p99, against NATS JetStream", cell{system: "parley", what: write}, cell{system: "nats", what: write}, p99},
	{"sends a second, against etcd's puts", cell{system: "parley", what: write},
		cell{system: "etcd", what: write}, perSecond},
	{"p50, against etcd", cell{system: "parley", what: write}, cell{system: "etcd", what: write}, p50},
	{"the page's sends a second, against gRPC", cell{system: "page", what: write},
		cell{system: "parley", what: write}, perSecond},
	{"sends that are also pushed, against plain ones", cell{system: "parley", what: watched},
		cell{system: "parley", what: write}, perSecond},
	{"lists a second, against etcd's gets", cell{system: "parley", what: list},
		cell{system: "etcd", what: read}, perSecond},
	{"histories a second, against etcd's gets", cell{system: "parley", what: history},
		cell{system: "etcd", what: read}, perSecond},
}

// ratios writes the table of ratios, omitting rows that weren't measured.
func (t *table) ratios(b *strings.Builder) {
	head := "\nParley's ratios, by connections: the median of the rounds (lowest to highest).\n\n| |"
	if t.o.rounds == 1 {
		head = "\nParley's ratios in a single round, by connections:\n\n| |"
	}
	for _, n := range t.o.connections {
		head += fmt.Sprintf(" %d |", n)
	}
	head += "\n| --- |" + strings.Repeat(" ---: |", len(t.o.connections)) + "\n"
	for _, row := range ratioRows {
		var cells []string
		for _, n := range t.o.connections {
			row.a.connections = n
			row.b.connections = n
			cells = append(cells, t.ratio(row.a, row.b, row.of))
		}
		if strings.Join(cells, "") != "" {
			fmt.Fprintf(b, "%s| %s | %s |\n", head, row.name, strings.Join(cells, " | "))
			head = ""
		}
	}
}

// ratio formats the per-round ratios of two cells. Cells measured in the same round are comparable, even if the
// machine's speed varied between rounds. It returns "" if either cell wasn't measured.
func (t *table) ratio(a, b cell, of func(result) float64) string {
	var all []float64
	for i := range min(len(t.results[a]), len(t.results[b])) {
		all = append(all, of(t.results[a][i])/of(t.results[b][i]))
	}
	if len(all) == 0 {
		return ""
	}
	if len(all) == 1 {
		return fmt.Sprintf("%.2f", all[0])
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", median(all), slices.Min(all), slices.Max(all))
}
