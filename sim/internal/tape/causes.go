package tape

import (
	"cmp"
	"slices"

	"parley/core/raft"
)

// StepOfLine returns the step in which a line of the history was written, or -1.
func (t *Tape) StepOfLine(line int) int {
	if line < 2 { // the first line is the header
		return -1
	}
	i, _ := slices.BinarySearchFunc(t.Steps, line-1, func(s Step, n int) int { return cmp.Compare(s.Lines, n) })
	return i - 1
}

// WhoOf returns the server or client that a step happens to.
func (t *Tape) WhoOf(step int) Who {
	for _, f := range t.FactsOf(step) {
		if f.On.Kind != 0 {
			return f.On
		}
	}
	return Who{}
}

// changesStatus reports whether this kind of event changes the role or running state of a server or client.
func (k FactKind) changesStatus() bool {
	switch k {
	case FactRole, FactBorn, FactDied, FactPaused, FactWoke:
		return true
	}
	return false
}

// CausalPast returns, indexed by step, whether each step is in the causal past of the given steps. A step depends on
// the step that scheduled it, and on the last change of its actor's role or running state.
func (t *Tape) CausalPast(of []int) []bool {
	before := make([]int, len(t.Steps)) // for each step, its actor's previous change of status
	last := map[Who]int{}
	for i := range t.Steps {
		before[i] = -1
		who := t.WhoOf(i)
		if s, ok := last[who]; ok {
			before[i] = s
		}
		for _, f := range t.FactsOf(i) {
			if f.Kind.changesStatus() {
				last[f.On] = i
			}
		}
	}
	in := make([]bool, len(t.Steps))
	for next := slices.Clone(of); len(next) > 0; {
		i := next[len(next)-1]
		next = next[:len(next)-1]
		if i < 0 || in[i] {
			continue
		}
		in[i] = true
		next = append(next, t.Cause(i), before[i])
	}
	return in
}

// Cause returns the step that scheduled a step. A timer that was reset repeatedly, with only heartbeats in between,
// counts as set once.
func (t *Tape) Cause(step int) int {
	c := t.Steps[step].Cause
	for c >= 0 && t.Steps[c].Name == "tick" && t.Dull(c) {
		c = t.Steps[c].Cause
	}
	return c
}

// Dull reports whether a step is routine, which means that it involves only heartbeats, their responses and timers.
func (t *Tape) Dull(step int) bool {
	for _, f := range t.FactsOf(step) {
		switch f.Kind {
		case FactTook, FactLog:
		case FactSent, FactArrived, FactLost, FactMissed:
			copied := f.N > 0 && f.Kind != FactLost
			if copied ||
				(f.Say.Kind != "heartbeat" && f.Say.Kind != "presence" && f.Say.Kind != raft.AppendReply.String()) {
				return false
			}
		default:
			return false
		}
	}
	return true
}
