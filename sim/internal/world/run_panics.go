package world

import (
	"fmt"
	"strings"

	"parley/sim/internal/callers"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Run executes a plan. Unless c.Panics is set, any panic becomes the run's failure, even while the run is being set up
// or its history is being checked.
func Run(p plan.Plan, c Config) (r result.Result) {
	var w *World
	defer func() {
		if c.Panics {
			return
		}
		broken := recover()
		if broken == nil {
			return
		}
		r = result.Result{Plan: p, Pinned: p, Failure: panicFailure(broken, callers.PanicStack())}
		if w == nil {
			if c.Tape != nil { // reports need a step in which the failure appears
				c.Tape.Begin(tape.Step{Cause: -1, Name: "begin"})
				c.Tape.Tell(tape.Fact{Kind: tape.FactBroken, Text: r.Failure.Text})
			}
			return
		}
		r.Stats = w.statistics()
		r.Failure.At = w.now
		r.Failure.Event = w.stats.Events
		if f := w.failure; f != nil && f.Checker != stopped && f.Checker != unpromised {
			r.Failure = f // the panic is probably a consequence of this failure
		}
	}()
	w = New(p, c)
	w.Live()
	return w.Result()
}

// catchPanic must be deferred. It turns a panic into the run's failure, unless the run has already failed. A panic with
// a string is a violated invariant of the product, and any other panic is a "crash".
func (w *World) catchPanic() {
	broken := recover()
	if broken == nil {
		return
	}
	_, isInvariant := broken.(string)
	if w.panics && !isInvariant {
		panic(broken)
	}
	if f := w.failure; f != nil && (isInvariant || f.Checker != unpromised) {
		return
	}
	w.failure = nil
	stack := callers.PanicStack()
	w.failWithPanic(broken, stack)
	if f := w.failure; f != nil {
		f.Stack = stack
	}
}

func (w *World) failWithPanic(broken any, stack []string) {
	plain := panicFailure(broken, stack)
	defer func() {
		// Describing a replica that stopped in the middle of a step can panic again.
		if recover() != nil && w.failure == nil {
			w.failure = plain
			plain.At = w.now
			plain.Event = w.stats.Events
		}
	}()
	if text, isInvariant := broken.(string); isInvariant {
		w.checkPanickedServer()
		if w.failure != nil {
			return
		}
		w.fail("invariant", "%s", text)
	} else if s := w.steppingServer; s != nil {
		w.fail("crash", "n%d panicked: %v", s.ID, broken)
	} else {
		w.fail("crash", "%s", plain.Text)
	}
	if f := w.failure; f != nil {
		f.Source = "" // the stack shows the source
		if f.Checker == plain.Checker {
			f.Rule = plain.Rule
		}
	}
}

// panicFailure describes a panic without inspecting the run. The rule includes the function that panicked, so that
// shrinking doesn't mistake one nil dereference for another.
func panicFailure(broken any, stack []string) *result.Failure {
	text := fmt.Sprint(broken)
	rule := result.RuleOf("crash", text)
	if len(stack) > 0 {
		rule += " in " + stack[0][strings.LastIndex(stack[0], " ")+1:]
	}
	return &result.Failure{Checker: "crash", Rule: rule, Text: "panic: " + text, Stack: stack}
}
