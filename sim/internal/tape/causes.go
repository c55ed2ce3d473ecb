package tape

import (
	"cmp"
	"slices"

	"parley/core/raft"
)

// StepOfLine is the step in which a line of the history was written, or -1.
func (t *Tape) StepOfLine(line int) int {
	if line < 2 { // the first line is no event
		return -1
	}
	i, _ := slices.BinarySearchFunc(t.Steps, line-1, func(s Step, n int) int { return cmp.Compare(s.Lines, n) })
	return i - 1
}

// WhoOf is the one that a step happens to.
func (t *Tape) WhoOf(step int) Who {
	for _, f := range t.FactsOf(step) {
		if f.On.Kind != 0 {
			return f.On
		}
	}
	return Who{}
}

// standing says that a fact changes what somebody is from then on.
func (k FactKind) standing() bool {
	switch k {
	case FactRole, FactBorn, FactDied, FactPaused, FactWoke:
		return true
	}
	return false
}

// CausalPast is the causal past of some steps, by place: what scheduled them and, of whoever took them, what it
// was then and since when.
func (t *Tape) CausalPast(of []int) []bool {
	before := make([]int, len(t.Steps)) // the last step before in which the same one changed what it is
	last := map[Who]int{}
	for i := range t.Steps {
		before[i] = -1
		who := t.WhoOf(i)
		if s, ok := last[who]; ok {
			before[i] = s
		}
		for _, f := range t.FactsOf(i) {
			if f.Kind.standing() {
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

// Cause is what scheduled a step. A timer that was set again and again, with nothing but heartbeats between,
// counts as set once.
func (t *Tape) Cause(step int) int {
	c := t.Steps[step].Cause
	for c >= 0 && t.Steps[c].Name == "tick" && t.Dull(c) {
		c = t.Steps[c].Cause
	}
	return c
}

// Dull says that nobody would miss a step: heartbeats, what answers them, timers.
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
