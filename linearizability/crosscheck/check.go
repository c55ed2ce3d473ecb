// Package crosscheck checks a history with Porcupine, as an independent cross-check of Parley's own linearizability
// checker.
//
// It shares the history format with package linearizability, but shares no rules with that package or with core. It
// uses only each call's start time, response and response time, and never a log position. README.md lists what it
// doesn't check.
//
//	model.go                       the sequential model: start here
//	calls.go                       pairs each call in a history with its response
//	accounts.go, conversations.go  convert calls into operations and assign each to an object
//	scheduled.go                   does the same for scheduled messages, which are delivered without a call
//	partition.go                   the search for one object, including unknown outcomes and the search budget
//	explain.go, visualisation.go   a failure's text description and Porcupine's visualisation
package crosscheck

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/anishathalye/porcupine"

	lin "parley/linearizability"
)

// DefaultBudget is enough for a conversation of about 40,000 operations.
const DefaultBudget = 2_000_000

// Options configures Check.
type Options struct {
	Budget         int  // model steps per name or conversation; 0 means DefaultBudget
	AssumeComplete bool // assume that every client was recorded, even if the history does not say so
}

// Report is the result of Check. Its verdict is never lin.PositionContract.
type Report struct {
	Verdict  lin.Verdict   `json:"verdict"`
	Findings []lin.Finding `json:"findings"`
	Counts   Counts        `json:"porcupine"`

	passed, failed []*partition
	accounts       *accounts
	faults         []lin.Event
	// rename, if set, maps the name of each account and fault target to the name that the visualisation shows.
	rename func(string) string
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
	text := fmt.Sprintf("%s  %v", strings.ToUpper(r.Verdict.String()), r.Counts)
	for _, f := range r.Findings {
		text += fmt.Sprintf("\n  %-17s %s", f.Rule, f.Text)
	}
	return text
}

// Check checks a well-formed history, such as lin.Read returns. It does not validate the history, so the verdict for a
// malformed one is meaningless. The report depends only on the history and the options.
func Check(h *lin.History, o Options) Report {
	rec := readCalls(h)
	people := findAccounts(rec.calls)
	all := partitions{byObject: map[object]*partition{}, end: rec.end}
	r := Report{Findings: []lin.Finding{}, accounts: people, faults: rec.faults}
	stranger := ""
	for _, c := range rec.calls {
		people.assignToPartition(c, &all)
		c.count(&r.Counts.Sends, &r.Counts.Pages)
		if stranger == "" && !rec.hasAllClients && !o.AssumeComplete {
			stranger = people.unrecordedAccount(c)
		}
	}
	findConversations(rec.calls, people, rec.hasAllClients || o.AssumeComplete).assign(rec.calls, &all)
	for _, p := range all.list {
		switch result := r.search(p, cmp.Or(o.Budget, DefaultBudget)); {
		case result == porcupine.Ok:
			r.addDecided(p, &r.passed)
		case result == porcupine.Unknown:
			r.addUndecided(p, lin.RuleBudget, "the search was not done after %d steps", cmp.Or(o.Budget, DefaultBudget))
		case stranger != "":
			r.addUndecided(p, lin.RulePart, "no order fits, but %s has not signed up in this history. %s",
				stranger, joinHint)
		case !rec.hasAllClients && !o.AssumeComplete && p.mayPredateHistory():
			r.addUndecided(p, lin.RulePart, "it has more messages than were sent in this history. %s", joinHint)
		default:
			r.addDecided(p, &r.failed)
			r.add(lin.RuleSearch, lin.Illegal, p.explain)
		}
	}
	if !rec.hasEndEvent {
		r.addUnknown(lin.RuleEnd, "the recording has no end, or lacks lines, so it cannot pass")
	}
	if r.Counts.Checked+r.Counts.Unknown == 0 {
		r.addUnknown(lin.RuleVacuous, "no call that the model knows has an answer")
	}
	return r
}

const joinHint = "All recordings of the cluster together can be checked (parley check --porcupine --join)"

// mayPredateHistory reports whether the partition's room may have existed before the history began, with messages from
// unrecorded clients.
func (p *partition) mayPredateHistory() bool {
	return p.room != 0 && p.hasGaps() && !p.entries[0].call.inRoom(lin.RoomCreate, lin.RoomCreatePrivate)
}

func (c *call) count(sends, pages *int) {
	switch {
	case c.ok() && c.isSend():
		*sends++
	case c.ok() && c.isPage():
		*pages++
	}
}

func (r *Report) search(p *partition, budget int) porcupine.CheckResult {
	result, steps := p.search(budget)
	r.Counts.Steps += steps
	return result
}

func (r *Report) addDecided(p *partition, list *[]*partition) {
	*list = append(*list, p)
	for _, e := range p.entries {
		if !e.optional {
			r.Counts.Checked++
			e.call.count(&r.Counts.SendsChecked, &r.Counts.PagesChecked)
		}
	}
}

func (r *Report) addUndecided(p *partition, rule, format string, args ...any) {
	for _, e := range p.entries {
		if !e.optional {
			r.Counts.Unknown++
		}
	}
	r.addUnknown(rule, p.String()+": "+fmt.Sprintf(format, args...))
}

func (r *Report) addUnknown(rule, text string) {
	r.add(rule, lin.Unknown, func() (string, []uint64) { return text, nil })
}

// add records a finding, keeping only the first three for each rule. It calls explain only for those, because
// explaining may require another search.
func (r *Report) add(rule string, v lin.Verdict, explain func() (text string, calls []uint64)) {
	r.Verdict = max(r.Verdict, v)
	room := 3
	for _, f := range r.Findings {
		if f.Rule == rule {
			room--
		}
	}
	if room > 0 {
		text, calls := explain()
		r.Findings = append(r.Findings, lin.Finding{Verdict: v, Rule: rule, Ops: calls, Text: text})
	}
}
