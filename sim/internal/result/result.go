// Package result is what a run came to: its statistics, and the first failure.
package result

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

// Result is what a run came to.
type Result struct {
	Plan    plan.Plan
	Pinned  plan.Plan // with faults as they struck: aimed at whom they hit
	Stats   Stats
	Trace   uint64 // hash over every event and what came of it
	Begun   []int  // ops, by client
	History *lin.History
	Report  lin.Report
	LowUse  bool     // less than a fifth of what was tried was answered before all healed
	Failure *Failure // nil: nothing was found
	Stopped string   // the state after the event Options.Until, or before it if that event caused Failure

	Story []string // of a plan with a Load: its faults and elections, and how long pages were away

	skipped   map[uint64]string // see WhySkipped
	successes []uint32          // see Successes
}

// SetSuccesses records how many commands succeeded, by chat.Info.Kind.
func SetSuccesses(r *Result, byKind []uint32) { r.successes = byKind }

// Successes returns how many commands of a kind succeeded in a run that has a plan without a Load.
func Successes(r *Result, kind byte) int { return int(r.successes[kind]) }

// SetSkipped notes by id why timed operations were skipped. It is no method, because package sim exports those of Result.
func SetSkipped(r *Result, reasons map[uint64]string) { r.skipped = reasons }

// WhySkipped says why a client could not give a timed operation, or returns "".
func WhySkipped(r *Result, op plan.Op) string { return r.skipped[op.ID] }

// Failure is the first thing that was found wrong.
type Failure struct {
	Checker string
	Rule    string // what the checker demands, in words that are the same for all who break it
	Role    string // of the first replica that Text names
	Text    string
	At      time.Duration
	Event   uint64
	State   []string // of each replica, then
	Entries []string // what the committed entries hold that Text is about
	Past    []string // what has happened to the accounts, devices, rooms and other things that Text names, the oldest first
	Log     []string // the whole committed log, if it is short. A star marks the entries of Entries and Past

	Source string   // the file and line that reported the failure; empty if unknown
	Stack  []string // if the run panicked, the file, line and function of each call, innermost first
}

func (f *Failure) Error() string {
	return fmt.Sprintf("%s: %s (at %v, event %d)", f.Checker, f.Text, f.At, f.Event)
}

// Stats say what a run was made of.
type Stats struct {
	Virtual      time.Duration
	Events       uint64
	Checks       check.Evaluations
	Tried        uint64 // commands and reads asked for while faults were on …
	InTime       uint64 // … and answered meanwhile
	Attempts     uint64
	Acknowledged uint64
	Pushed       uint64
	Attached     uint64
	Repeats      uint64
	Replayed     uint64 // repeats answered from the table
	Committed    uint64
	Elections    uint64
	Snapshots    uint64
	Saves        uint64
	Packets      uint64
	Lost         uint64
	Doubled      uint64
	Late         uint64
	Faults       FaultCounts
	Marks        map[plan.Mark]int
	Heat         Heat // of the debts of the second phase

	LatencyHeat int        // like Heat, for the checker "latency" …
	HungHeat    int        // … and "hung-disk"
	Failovers   []Failover // if the plan asks for them
	ChangeHeat  int        // like Heat, for timed changes of members

	Porcupine lin.Counts

	EpilogueCalls     int        // answered calls of the epilogue, which are checked in histories of their own
	EpiloguePorcupine lin.Counts // of these histories. Each begins with the commands that its log had already

	ReturnHeat int // like Heat, for pages that have lost their server; only plans with a Load have any
}

// EachHeat says of every time limit how near the run has come to it, in percent.
func (s *Stats) EachHeat(do func(name string, percent int)) {
	s.Heat.Each(do)
	do("latency", s.LatencyHeat)
	do("hung-disk", s.HungHeat)
	do("change", s.ChangeHeat)
	if s.ReturnHeat > 0 {
		do("return", s.ReturnHeat)
	}
}

// FaultCounts counts by kind.
type FaultCounts map[plan.FaultKind]int

func (c FaultCounts) String() string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(c)) {
		parts = append(parts, fmt.Sprintf("%s %d", k, c[k]))
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// String is the run in one line.
func (r *Result) String() string {
	s := &r.Stats
	return fmt.Sprintf("seed %d: %v virtual, %d events, %d acknowledged, %d pushed, %d entries, %d elections, "+
		"%d snapshots, packets %d (lost %d, doubled %d, late %d), faults: %v, trace %016x",
		r.Plan.Seed, s.Virtual.Round(time.Millisecond), s.Events, s.Acknowledged, s.Pushed, s.Committed, s.Elections,
		s.Snapshots, s.Packets, s.Lost, s.Doubled, s.Late, s.Faults, r.Trace)
}
