package cluster

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/sim/internal/callers"
	"parley/sim/internal/check"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
)

// A run ends at its first failure. This file records that failure, whether a checker reports it or a replica panics.

// StoppedByCaller is a pseudo-checker name that ends a run at the event that the caller requested.
const StoppedByCaller = "stopped"

// OutsideGuarantees is a pseudo-checker name that ends a run in a situation that the product doesn't claim to survive.
// It is not a failure.
const OutsideGuarantees = "unpromised"

// Fail ends the run with a failure, unless it has already failed or the checker is disabled.
func (cl *Cluster) Fail(checker, format string, args ...any) {
	if cl.failure != nil || slices.Contains(cl.Without, checker) {
		return
	}
	text := fmt.Sprintf(format, args...)
	f := &result.Failure{Checker: checker, Rule: result.RuleOf(checker, text), Text: text, At: cl.now,
		Event: cl.Stats.Events, Source: callers.Rule()}
	// The bug may also crash the code that explains it, which must not replace the verdict.
	defer func() {
		cl.failure = f
		cl.Tape.Tell(tape.Fact{Kind: tape.FactBroken, On: tape.FirstNamed(f.Text), Text: f.Text})
	}()
	f.Text += cl.Hooks.ExplainFailure(checker, text)
	f.Role = cl.roleOfNamedServer(checker, f.Text)
	cl.failure = f
	cl.Hooks.AddFailureContext(f)
	for _, s := range cl.Servers {
		if s.Up || s.Member() || mentions(f.Text, s) {
			f.State = append(f.State, s.SummaryLine())
		}
	}
}

// mentions reports whether a failure message names a server.
func mentions(text string, s *Server) bool {
	return slices.ContainsFunc(strings.Fields(text), func(word string) bool {
		return tape.FirstNamed(word) == tape.Node(s.ID)
	})
}

// roleOfNamedServer returns the Raft role of the first replica that a failure message mentions, or "".
func (cl *Cluster) roleOfNamedServer(checker, text string) string {
	switch checker {
	case "liveness", check.AuditChecker, check.Porcupine, "digest", "budget", StoppedByCaller:
		return "" // these failures are detected late, after roles have changed
	}
	who := tape.FirstNamed(text)
	if who.Kind != 'n' || who.N < 1 || who.N > len(cl.Servers) {
		return ""
	}
	s := cl.Server(raft.ID(who.N))
	if !s.Up || s.Machine == nil {
		return ""
	}
	return s.Machine.Status().Raft.Role.Kind.String()
}

// Statistics returns the run's statistics so far.
func (cl *Cluster) Statistics() result.Stats {
	s := cl.Stats
	c := cl.Checks.Counts
	s.Virtual = cl.now
	s.Committed += uint64(len(cl.Checks.Log))
	s.Checks = check.Evaluations(c.Evaluations)
	s.Elections = c.Elections
	s.LatencyHeat = c.LatencyLimitPercent
	s.HungHeat = c.HungDiskLimitPercent
	return s
}

// ReportProgress calls Config.Progress, if it is set.
func (cl *Cluster) ReportProgress(event uint64) {
	if cl.onProgress != nil {
		cl.onProgress(event)
	}
}

// stepAndStop executes the event Config.Until and ends the run. If that event fails, the run keeps the state from
// before the event, because a failure can leave a replica in the middle of a step.
func (cl *Cluster) stepAndStop() {
	before := cl.Hooks.DescribeState()
	cl.stateBeforeFailure = fmt.Sprintf("event %d fails; this is the state just before it\n%s", cl.until, before)
	cl.execute()
	if cl.failure == nil || cl.failure.Checker == OutsideGuarantees {
		cl.stateBeforeFailure = ""
	}
	cl.Fail(StoppedByCaller, "")
}

// CatchPanic must be deferred. It turns a panic into the run's failure, unless the run has already failed. A panic with
// a string is a violated invariant of the product. Any other panic is a "crash", unless an enabled checker has crashed.
func (cl *Cluster) CatchPanic() {
	broken := recover()
	if broken == nil {
		return
	}
	_, isInvariant := broken.(string)
	if cl.panics && !isInvariant {
		panic(broken)
	}
	if f := cl.failure; f != nil && (isInvariant || f.Checker != OutsideGuarantees) {
		return
	}
	cl.ClearFailure()
	stack := callers.PanicStack()
	cl.failWithPanic(broken, stack)
	if f := cl.failure; f != nil {
		f.Stack = stack
	}
}

func (cl *Cluster) failWithPanic(broken any, stack []string) {
	plain := PanicFailure(broken, stack, cl.Without)
	defer func() {
		// Describing a replica that stopped in the middle of a step can panic again.
		if recover() != nil && cl.failure == nil {
			cl.failure = plain
			plain.At = cl.now
			plain.Event = cl.Stats.Events
		}
	}()
	if text, isInvariant := broken.(string); isInvariant {
		cl.checkPanickedServer()
		if cl.failure != nil {
			return
		}
		cl.Fail("invariant", "%s", text)
	} else if s := cl.steppingServer; s != nil {
		cl.Fail("crash", "n%d panicked: %v", s.ID, broken)
	} else {
		cl.Fail(plain.Checker, "%s", plain.Text)
	}
	if f := cl.failure; f != nil {
		f.Source = "" // the stack shows the source
		if f.Checker == plain.Checker {
			f.Rule = plain.Rule
		}
	}
}

// PanicFailure describes a panic without inspecting the run. The rule includes the function that panicked, so that
// shrinking doesn't mistake one nil dereference for another. without lists the disabled checkers.
func PanicFailure(broken any, stack, without []string) *result.Failure {
	text := fmt.Sprint(broken)
	rule := result.RuleOf("crash", text)
	if len(stack) > 0 {
		rule += " in " + stack[0][strings.LastIndex(stack[0], " ")+1:]
	}
	if name := check.CrashedChecker(stack); name != "" && !slices.Contains(without, name) {
		return &result.Failure{Checker: name, Rule: rule, Stack: stack,
			Text: "the checker crashed on a state that it assumes to be impossible\npanic: " + text}
	}
	return &result.Failure{Checker: "crash", Rule: rule, Text: "panic: " + text, Stack: stack}
}

// checkPanickedServer runs the checkers on a replica that panicked during a step, because the panic often hides the
// cause.
func (cl *Cluster) checkPanickedServer() {
	if s := cl.steppingServer; s != nil && cl.failure == nil {
		s.Status = s.Machine.Status()
		cl.Checks.Panicked(&s.Server)
	}
}

// Failure returns the failure that ended the run, or nil.
func (cl *Cluster) Failure() *result.Failure { return cl.failure }

// Failed reports whether the run has failed.
func (cl *Cluster) Failed() bool { return cl.failure != nil }

// StateBeforeFailure describes the state before the event Config.Until if that event failed, or returns "".
func (cl *Cluster) StateBeforeFailure() string { return cl.stateBeforeFailure }

// SteppingServer returns the server whose replica is in the middle of a step, or nil.
func (cl *Cluster) SteppingServer() *Server { return cl.steppingServer }

// ClearFailure discards the run's failure, so that another can replace it.
func (cl *Cluster) ClearFailure() { cl.failure = nil }
