// Package shrink minimises a failing plan while preserving the way in which it fails.
package shrink

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Search specifies the plan to minimise and how to run candidates. Package sim documents the fields that it shares with
// ShrinkOptions.
type Search struct {
	Plan   plan.Plan
	Try    func(candidates []Candidate, good func(result.Result) bool) []result.Result
	Check  func(*plan.Plan) error     // rejects invalid plans
	Record func(plan.Plan) *tape.Tape // runs a plan and returns its recording
	Most   int
	Told   func(*Shrunk)
}

// Candidate is a plan to try, with a limit on the number of events in its run.
type Candidate struct {
	Plan   plan.Plan
	Events uint64
}

// Run searches for the smallest plan that fails in the same way as the given one.
func (o Search) Run() Shrunk {
	s := shrinker{o: o}
	if s.o.Most == 0 {
		s.o.Most = 4000
		s.eventsLeft = maxSearchEvents
	}
	if first := s.o.Try([]Candidate{{Plan: o.Plan}}, func(result.Result) bool { return true }); len(first) > 0 {
		s.out.Was = first[0]
	}
	s.out.Signature = s.out.Was.Signature()
	s.out.Now = s.out.Was
	if s.out.Signature == "" {
		return s.out
	}
	s.search()
	return s.out
}

// Shrunk is the result of minimising a failing plan.
type Shrunk struct {
	Was, Now  result.Result // the original run, and the smallest one found that fails in the same way
	Signature string
	Tried     int
	Others    []result.Result // different failures found along the way, one per signature
	Passes    []Pass
	Whole     bool // the search finished within its budget
}

// Keep returns a file name and a plan for saving the minimised plan as a regression test. The plan's note describes the
// failure.
func (s *Shrunk) Keep() (string, plan.Plan) {
	p := s.Now.Plan
	f := s.Now.Failure
	text, _, _ := strings.Cut(f.Text, "\n")
	p.Note = fmt.Sprintf("%s: %s. From seed %d %s: %s, %s.",
		f.Checker, describe.OneLine(text), s.Was.Plan.Seed, s.Was.Plan.Profile,
		describe.Count(len(s.Was.Plan.Faults), "fault"), describe.Count(len(s.Was.Plan.Ops), "op"))
	return fmt.Sprintf("%s-%04x.json", f.Checker, plan.HashText(string(p.Encode()))&0xffff), p
}

// Pass describes one pass of the minimiser.
type Pass struct {
	Name          string
	Before, After int // the plan's Items before and after the pass
	Tried         int
}

// shrinker is the state of a search in progress.
type shrinker struct {
	o          Search
	out        Shrunk
	eventsLeft uint64 // the remaining event budget for trials; 0 means unlimited
	over       bool   // the budget is exhausted, so no more trials run
}

// maxSearchEvents is the default event budget for all trials of a search, about 45 seconds of CPU time.
const maxSearchEvents = 20_000_000

// batchSize is the number of candidates that are passed to Try at once. It doesn't depend on the number of workers, so
// that the search is deterministic.
const batchSize = 8

// maxRounds limits how often the passes are repeated while they keep shrinking the plan.
const maxRounds = 4

func (s *shrinker) search() {
	s.runPass("whom faults hit", s.pin)
	if s.plan().Load != nil {
		s.runPass("faults", s.thinFaults)
		s.runPass("load", s.reduceLoad)
	} else {
		s.repeatPasses()
		s.runPass("dice", s.removeRandomness)
		s.repeatPasses()
	}
	s.out.Whole = !s.over
}

// repeatPasses repeats the passes until they change nothing.
func (s *shrinker) repeatPasses() {
	for range maxRounds {
		was := s.plan().Encode()
		s.runPass("the end", s.cutEnd)
		s.runPass("faults", s.thinFaults)
		s.runPass("clients", s.dropClients)
		s.runPass("ops", s.thinOps)
		s.runPass("replicas", s.dropVoters)
		s.runPass("second phases", s.dropTrials)
		s.runPass("knobs", s.resetKnobs)
		s.runPass("the crowd", s.removeMoves)
		s.runPass("deviations", s.thinDeviations)
		s.runPass("times", s.roundTimes)
		if s.over || bytes.Equal(was, s.plan().Encode()) {
			return
		}
	}
}

func (s *shrinker) runPass(name string, run func()) {
	if s.over {
		return
	}
	p := Pass{Name: name, Before: s.plan().Items(), Tried: s.out.Tried}
	run()
	p.After = s.plan().Items()
	p.Tried = s.out.Tried - p.Tried
	if p.Tried > 0 {
		s.out.Passes = append(s.out.Passes, p)
	}
	if s.o.Told != nil {
		s.o.Told(&s.out)
	}
}

func (s *shrinker) plan() *plan.Plan { return &s.out.Now.Plan }

func (s *shrinker) hasSameFailure(r result.Result) bool { return r.Signature() == s.out.Signature }

// adopt tries plans in order and adopts the first that fails in the same way. It returns that plan's index, or -1.
func (s *shrinker) adopt(plans []plan.Plan) int {
	for from := 0; from < len(plans) && !s.over; from += batchSize {
		var trials []Candidate
		for _, p := range plans[from:min(len(plans), from+batchSize)] {
			trials = append(trials, Candidate{Plan: p, Events: s.eventLimit()})
		}
		results := s.o.Try(trials, s.hasSameFailure)
		for i := range results {
			s.out.Tried++
			s.over = s.over || s.out.Tried >= s.o.Most
			s.chargeEvents(results[i].Stats.Events)
			if s.hasSameFailure(results[i]) {
				s.out.Now = results[i]
				return from + i
			}
			s.recordOtherFailure(results[i])
		}
		s.over = s.over || len(results) < len(trials)
	}
	return -1
}

// chargeEvents deducts events from the budget, and ends the search when the budget is exhausted.
func (s *shrinker) chargeEvents(events uint64) {
	switch {
	case s.eventsLeft == 0:
	case events < s.eventsLeft:
		s.eventsLeft -= events
	default:
		s.over = true
	}
}

// eventLimit returns the event limit for a trial. It is slightly more than the failing run took, because a longer run
// is unlikely to fail in the same way.
func (s *shrinker) eventLimit() uint64 {
	if s.out.Now.Failure.Checker == "budget" {
		return 0
	}
	n := s.out.Now.Stats.Events
	return n + n/4 + 2000
}

// recordOtherFailure keeps a failure that differs from the one being minimised.
func (s *shrinker) recordOtherFailure(r result.Result) {
	sig := r.Signature()
	// Ignore plans that list fuzzer actions, because they may fail only because one of those was removed.
	if sig == "" || r.Failure.Checker == "budget" || len(r.Plan.Moves) > 0 {
		return
	}
	if !slices.ContainsFunc(s.out.Others, func(o result.Result) bool { return o.Signature() == sig }) {
		s.out.Others = append(s.out.Others, r)
	}
}

// thin removes as many of the plan's n parts as it can, first in large ranges and then in smaller ones (after ddmin:
// Zeller and Hildebrandt, 2002). keep returns a plan with only the parts of p that are marked in kept.
func (s *shrinker) thin(n int, keep func(p plan.Plan, kept []bool) plan.Plan) {
	base := *s.plan()
	kept := make([]bool, n)
	left := make([]int, n) // the indexes of the remaining parts
	for i := range left {
		kept[i] = true
		left[i] = i
	}
	without := func(from, to int) []bool {
		k := slices.Clone(kept)
		for _, i := range left[from:to] {
			k[i] = false
		}
		return k
	}
	for size := n; size > 0 && !s.over; size /= 2 {
		for end := len(left); end > 0; { // work backwards from the last part
			var plans []plan.Plan
			var cuts [][2]int
			for to := end; to > 0; to -= size {
				cut := [2]int{max(0, to-size), to}
				plans = append(plans, keep(base, without(cut[0], cut[1])))
				cuts = append(cuts, cut)
			}
			i := s.adopt(plans)
			if i < 0 {
				break
			}
			kept = without(cuts[i][0], cuts[i][1])
			left = slices.Delete(left, cuts[i][0], cuts[i][1])
			end = cuts[i][0]
		}
	}
}
