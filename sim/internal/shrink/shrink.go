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

// Search says what to make small, and how candidates are tried. Package sim documents the fields that its
// ShrinkOptions have.
type Search struct {
	Plan   plan.Plan
	Try    func(candidates []Candidate, good func(result.Result) bool) []result.Result
	Check  func(*plan.Plan) error     // refuses what is no plan
	Record func(plan.Plan) *tape.Tape // runs a plan with a tape
	Most   int
	Told   func(*Shrunk)
}

// Candidate is a plan to try, and how many events its run may take.
type Candidate struct {
	Plan   plan.Plan
	Events uint64
}

// Run looks for the smallest plan that fails as the given one does.
func (o Search) Run() Shrunk {
	s := shrinker{o: o}
	if s.o.Most == 0 {
		s.o.Most = 4000
		s.left = mostEvents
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

// Shrunk is what became of a plan.
type Shrunk struct {
	Was, Now  result.Result // the run at first, and the smallest found that fails in the same way
	Signature string
	Tried     int
	Others    []result.Result // other failures that came up, one of each signature; nobody looked for them
	Passes    []Pass
	Whole     bool // the search came to its end
}

// Keep is the small plan as a regression: a name for its file, and the plan with a note on what it showed.
func (s *Shrunk) Keep() (string, plan.Plan) {
	p := s.Now.Plan
	f := s.Now.Failure
	text, _, _ := strings.Cut(f.Text, "\n")
	p.Note = fmt.Sprintf("%s: %s. From seed %d %s: %s, %s.",
		f.Checker, describe.OneLine(text), s.Was.Plan.Seed, s.Was.Plan.Profile,
		describe.Count(len(s.Was.Plan.Faults), "fault"), describe.Count(len(s.Was.Plan.Ops), "op"))
	return fmt.Sprintf("%s-%04x.json", f.Checker, plan.HashText(string(p.Encode()))&0xffff), p
}

// Pass is what one pass of the minimizer did.
type Pass struct {
	Name          string
	Before, After int // items of the plan
	Tried         int
}

// shrinker is a search that goes on.
type shrinker struct {
	o    Search
	out  Shrunk
	left uint64 // events that trials may still take; 0: any number
	over bool   // no more trials
}

// mostEvents is how many events a search may take, all trials together: some 45 seconds of processor time.
const mostEvents = 20_000_000

// batch is how many candidates are handed out at once. It does not depend on who tries them, so that the
// search is the same everywhere.
const batch = 8

// rounds is how often the passes begin again, as long as they find something.
const rounds = 4

func (s *shrinker) search() {
	s.pass("whom faults hit", s.pin)
	if s.plan().Load != nil {
		s.pass("faults", s.thinFaults)
		s.pass("load", s.lightenLoad)
	} else {
		s.settle()
		s.pass("dice", s.stopDice)
		s.settle()
	}
	s.out.Whole = !s.over
}

// settle repeats the passes until they change nothing.
func (s *shrinker) settle() {
	for range rounds {
		was := s.plan().Encode()
		s.pass("the end", s.cutEnd)
		s.pass("faults", s.thinFaults)
		s.pass("clients", s.dropClients)
		s.pass("ops", s.thinOps)
		s.pass("replicas", s.dropVoters)
		s.pass("second phases", s.dropTrials)
		s.pass("knobs", s.resetKnobs)
		s.pass("the crowd", s.thinMoves)
		s.pass("deviations", s.thinDeviations)
		s.pass("times", s.roundTimes)
		if s.over || bytes.Equal(was, s.plan().Encode()) {
			return
		}
	}
}

func (s *shrinker) pass(name string, run func()) {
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

func (s *shrinker) good(r result.Result) bool { return r.Signature() == s.out.Signature }

// adopt tries plans and takes the first that fails in the same way: it gives its place, or -1.
func (s *shrinker) adopt(plans []plan.Plan) int {
	for from := 0; from < len(plans) && !s.over; from += batch {
		var trials []Candidate
		for _, p := range plans[from:min(len(plans), from+batch)] {
			trials = append(trials, Candidate{Plan: p, Events: s.events()})
		}
		results := s.o.Try(trials, s.good)
		for i := range results {
			s.out.Tried++
			s.over = s.over || s.out.Tried >= s.o.Most
			s.spend(results[i].Stats.Events)
			if s.good(results[i]) {
				s.out.Now = results[i]
				return from + i
			}
			s.other(results[i])
		}
		s.over = s.over || len(results) < len(trials)
	}
	return -1
}

// spend takes events from what is left. The search ends with the last of them, wherever it is.
func (s *shrinker) spend(events uint64) {
	switch {
	case s.left == 0:
	case events < s.left:
		s.left -= events
	default:
		s.over = true
	}
}

// events is a little more than the failing run had: what goes on for longer does not fail as it does.
func (s *shrinker) events() uint64 {
	if s.out.Now.Failure.Checker == "budget" {
		return 0
	}
	n := s.out.Now.Stats.Events
	return n + n/4 + 2000
}

// other keeps a failure that nobody looked for.
func (s *shrinker) other(r result.Result) {
	sig := r.Signature()
	// a crowd may rely on a move that was removed
	if sig == "" || r.Failure.Checker == "budget" || len(r.Plan.Moves) > 0 {
		return
	}
	if !slices.ContainsFunc(s.out.Others, func(o result.Result) bool { return o.Signature() == sig }) {
		s.out.Others = append(s.out.Others, r)
	}
}

// thin takes away as many of n parts of the plan as it can (after ddmin: Zeller and Hildebrandt, 2002):
// first large stretches, then ever smaller ones. keep makes a plan of those parts of p that are marked.
func (s *shrinker) thin(n int, keep func(p plan.Plan, kept []bool) plan.Plan) {
	base := *s.plan()
	kept := make([]bool, n)
	left := make([]int, n) // the parts that are still there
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
		for end := len(left); end > 0; { // from the last one back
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
