package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"parley/cmd/parleybench/gauge"
)

// faultResult holds the measurements of one round. Counts are floats too, so that all columns can be aggregated the
// same way.
type faultResult struct {
	People int    `json:"people"`
	Fault  string `json:"fault"`

	Takes     float64 `json:"fault_s"`        // until the process exited or resumed
	Visible   float64 `json:"visible_away_s"` // longest time without a feed, for a visible tab or terminal
	Hidden    float64 `json:"hidden_away_s"`
	CaughtUp  float64 `json:"caught_up_s"` // see day.DeliveryTracker.CaughtUp
	Elections float64 `json:"elections"`   // includes terms without a winner

	CutOff    float64 `json:"others_cut_off"` // users on other servers who lost their feed
	OthersP99 float64 `json:"others_p99_ms"`  // delivery latency for users on other servers, during recovery

	AfterP99 float64 `json:"after_p99_ms"` // latency of all deliveries after recovery, with the server still down
	Cores    float64 `json:"after_cores"`
	Away     float64 `json:"still_away"` // users without a feed at the end
	Missing  float64 `json:"missing"`    // missing deliveries
}

var faultColumns = []struct {
	title, format string
	of            func(faultResult) float64
}{
	{"it takes", "%.1f s", func(r faultResult) float64 { return r.Takes }},
	{"visible away", "%.2f s", func(r faultResult) float64 { return r.Visible }},
	{"hidden away", "%.2f s", func(r faultResult) float64 { return r.Hidden }},
	{"all caught up", "%.2f s", func(r faultResult) float64 { return r.CaughtUp }},
	{"elections", "%.0f", func(r faultResult) float64 { return r.Elections }},
	{"others cut off", "%.0f", func(r faultResult) float64 { return r.CutOff }},
	{"others' p99", "%.0f ms", func(r faultResult) float64 { return r.OthersP99 }},
	{"p99 afterwards", "%.0f ms", func(r faultResult) float64 { return r.AfterP99 }},
	{"cores afterwards", "%.2f", func(r faultResult) float64 { return r.Cores }},
	{"still away", "%.0f", func(r faultResult) float64 { return r.Away }},
	{"missing", "%.0f", func(r faultResult) float64 { return r.Missing }},
}

// printFaults prints each round's result as it finishes, followed by the medians and worst values, even after an error
// or interrupt.
func (s *sweep) printFaults(ctx context.Context, out io.Writer) (err error) {
	if !s.points[0].json {
		heading := "people | fault"
		for _, c := range faultColumns {
			heading += " | " + c.title
		}
		printHeading(out, heading)
	}
	for i := 0; i < len(s.points) && err == nil; i++ {
		o := &s.points[i]
		byFault := map[string][]faultResult{}
		tell := func(r faultResult) {
			if o.json {
				_ = json.NewEncoder(out).Encode(r)
				return
			}
			byFault[r.Fault] = append(byFault[r.Fault], r)
			printFaultRow(out, "", []faultResult{r}, median)
		}
		err = withWorkday(ctx, o, func(ctx context.Context, d *workday, own *cluster) error {
			return d.runRounds(ctx, own, tell)
		})
		for _, f := range faults {
			if all := byFault[f.name]; len(all) > 1 {
				printFaultRow(out, fmt.Sprint(", median of ", len(all)), all, median)
				printFaultRow(out, ", worst", all, slices.Max)
			}
		}
	}
	return err
}

// printFaultRow prints one row, aggregating each column independently with sumUp.
func printFaultRow(out io.Writer, label string, results []faultResult, sumUp func([]float64) float64) {
	row := fmt.Sprintf("| %s | %s%s |", gauge.Thousands(float64(results[0].People)), results[0].Fault, label)
	for _, c := range faultColumns {
		var values []float64
		for _, r := range results {
			values = append(values, c.of(r))
		}
		row += fmt.Sprintf(" "+c.format+" |", sumUp(values))
	}
	fmt.Fprintln(out, row)
}
