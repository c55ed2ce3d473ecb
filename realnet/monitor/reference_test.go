package monitor

import (
	"context"
	"flag"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"parley/internal/server/latency"
	"parley/internal/testing/refpage"
	"parley/realnet/wire"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/metrics.md anew")

// fill gives each flag, number and list in a message a value that is not zero. Numbers differ, so a member is not the
// server itself.
func fill(v reflect.Value, next *int64) {
	*next++
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), next)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), next)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, next)
		}
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.CanInt():
		v.SetInt(*next)
	case v.CanUint():
		v.SetUint(uint64(*next))
	}
}

// namedMetric matches the name of a metric in the source: a string before its help text.
var namedMetric = regexp.MustCompile(`(?:gauge|counter|count|put)\((?:[\w.]+, )?"(\w+)",`)

// metricsReference writes the table of what c collects. Its faults are metrics without a help text, and those that
// source names and c lacks.
func metricsReference(t *testing.T, source string, c ...prometheus.Collector) (table string, faults []string) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(c...)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	rows := [][]string{{"Metric", "Type", "Labels", "Description"}}
	var names []string
	for _, f := range families {
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, refpage.Code(l.GetName()))
		}
		if f.GetHelp() == "" {
			faults = append(faults, f.GetName()+" has no help text")
		}
		names = append(names, f.GetName())
		rows = append(rows, []string{refpage.Code(f.GetName()), strings.ToLower(f.GetType().String()),
			strings.Join(labels, ", "), refpage.Escape(f.GetHelp())})
	}
	for _, m := range namedMetric.FindAllStringSubmatch(source, -1) {
		if !slices.Contains(names, "parley_"+m[1]) {
			faults = append(faults, "parley_"+m[1]+" is not collected from a status that has everything")
		}
	}
	return refpage.Table(rows), faults
}

// The reference has every metric that a server can have.
func TestMetricsReference(t *testing.T) {
	var status *wire.StatusReply
	fill(reflect.ValueOf(&status).Elem(), new(int64))
	source, err := os.ReadFile("metrics.go")
	if err != nil {
		t.Fatal(err)
	}
	server := Source(func(context.Context) (*wire.StatusReply, error) { return status, nil })
	verdict := healthSource(func() *ClusterHealth { return &ClusterHealth{Causes: map[string]bool{"dns": true}} })
	table, faults := metricsReference(t, string(source), server, verdict, histograms{new(latency.Set)})
	for _, fault := range faults {
		t.Error(fault)
	}
	refpage.Check(t, "../../docs/reference/metrics.md", "go test ./realnet/monitor -run Reference -rewrite",
		table, *rewrite)
}

// A metric without a help text is found, and so is one that the test's status does not cause.
func TestUnexplainedMetricsAreFound(t *testing.T) {
	_, faults := metricsReference(t, `gauge("rare", "Seldom there.", 1)`,
		prometheus.NewGauge(prometheus.GaugeOpts{Name: "parley_bare"}))
	if want := []string{"parley_bare has no help text",
		"parley_rare is not collected from a status that has everything"}; !slices.Equal(faults, want) {
		t.Errorf("found %q, want %q", faults, want)
	}
}
