package linearizability

import (
	"fmt"
	"slices"
	"strings"
)

// Verdict is the result of a check. A greater verdict is worse.
type Verdict uint8

// The verdicts.
const (
	Pass    Verdict = iota // every object has an order that explains its responses, and no audit fails
	Unknown                // no violation was found, but a part of the history could not be checked
	Illegal                // no correct server could have produced the history
)

func (v Verdict) String() string { return [...]string{"Pass", "Unknown", "Illegal"}[v] }

// MarshalText encodes the verdict as its name.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// ExitCode returns the exit code of parley check for the verdict.
func (v Verdict) ExitCode() int { return [...]int{0, 12, 10}[v] }

// The rules that a finding can name.
const (
	RuleSearch = "no order explains" // Porcupine has found no valid order

	RuleFeed      = "feed"          // audit_feed.go
	RuleDelivery  = "delivery"      // audit_delivery.go
	RulePrivacy   = "privacy"       // audit_privacy.go
	RuleErasure   = "erasure"       // audit_erasure.go
	RulePositions = "log positions" // audit_positions.go

	RuleUnrecorded = "not recorded"      // a conversation has messages or edits that no recorded call made
	RulePart       = "beginning missing" // the recording began late, or lacks a client
	RuleEnd        = "recording cut"     // the end event is missing, or counts other lines
	RuleVacuous    = "too little seen"   // no call has a response that can be checked
	RuleBudget     = "budget spent"      // the search gave up
)

// Report is the result of Check.
type Report struct {
	Verdict  Verdict   `json:"verdict"`
	Findings []Finding `json:"findings"` // the worst first, and at most three for each rule and verdict
	Stats    Stats     `json:"stats"`
	Counts   Counts    `json:"porcupine"`

	picture visualisation
}

// Finding is a violation, or a limit of the check.
type Finding struct {
	Verdict Verdict  `json:"-"` // the verdict that this finding alone would give
	Rule    string   `json:"rule"`
	Ops     []uint64 `json:"ops,omitempty"` // the IDs of the calls that conflict
	Text    string   `json:"text"`
}

// Stats reports the size of a history.
type Stats struct {
	Events     int `json:"events"`
	Operations int `json:"operations"`
	Unknown    int `json:"unknown"` // operations that never got a response
	Pushes     int `json:"pushes"`
}

// Counts reports how much of a history Porcupine checked. Only calls with a response are counted.
type Counts struct {
	// Checked counts the operations on the names and conversations for which the search reached a verdict.
	Checked int `json:"checked"`
	// Unknown counts the operations on the names and conversations for which it reached none.
	Unknown int `json:"unknown"`
	Steps   int `json:"steps"` // model steps, counted as for Options.Budget

	Sends int `json:"sends"` // acknowledged sends in the history
	// SendsChecked counts the acknowledged sends in conversations for which the search reached a verdict.
	SendsChecked int `json:"sends_checked"`
	Pages        int `json:"pages"` // successful message reads in the history
	// PagesChecked counts the successful message reads in conversations for which the search reached a verdict.
	PagesChecked int `json:"pages_checked"`
}

// Add adds the counts of another history.
func (c *Counts) Add(d Counts) {
	*c = Counts{c.Checked + d.Checked, c.Unknown + d.Unknown, c.Steps + d.Steps,
		c.Sends + d.Sends, c.SendsChecked + d.SendsChecked, c.Pages + d.Pages, c.PagesChecked + d.PagesChecked}
}

// Percent returns the percentage of acknowledged sends or of pages that got a verdict, whichever is lower, rounded
// down.
func (c Counts) Percent() int {
	share := func(part, all int) int {
		if all == 0 {
			return 100
		}
		return int(100 * int64(part) / int64(all))
	}
	return min(share(c.SendsChecked, c.Sends), share(c.PagesChecked, c.Pages))
}

// String describes how many operations were checked and how many were left unknown.
func (c Counts) String() string {
	text := fmt.Sprintf("Porcupine checked %d operations", c.Checked)
	if c.Unknown > 0 {
		text += fmt.Sprintf(" and left %d unknown", c.Unknown)
	}
	return text
}

// String returns the verdict followed by one line per finding.
func (r Report) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s  %d operations, %d pushes; %v",
		strings.ToUpper(r.Verdict.String()), r.Stats.Operations, r.Stats.Pushes, r.Counts)
	for _, f := range r.Findings {
		fmt.Fprintf(&text, "\n  %-17s %s", f.Rule, f.Text)
	}
	return text.String()
}

// findingsPerRule keeps the report of a thoroughly broken history short.
const findingsPerRule = 3

// add records a finding about the given calls.
func (r *Report) add(v Verdict, rule, text string, calls ...*call) {
	r.Verdict = max(r.Verdict, v)
	at := 0
	similar := 0
	for _, f := range r.Findings {
		if f.Verdict >= v {
			at++
		}
		if f.Verdict == v && f.Rule == rule {
			similar++
		}
	}
	if similar == findingsPerRule {
		return
	}
	f := Finding{Verdict: v, Rule: rule, Text: text}
	for _, c := range calls {
		f.Ops = append(f.Ops, c.ID)
	}
	r.Findings = slices.Insert(r.Findings, at, f)
}
