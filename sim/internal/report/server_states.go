package report

import (
	"slices"
	"strings"

	"parley/sim/internal/tape"
)

// When a failure report is short of lines, it keeps the states of the servers that the failure names.

// isNamedState reports whether a line of Failure.State describes a server that the failure names.
func (c *Case) isNamedState(line string) bool {
	first, _, _ := strings.Cut(line, " ")
	who := tape.FirstNamed(first)
	return who.Kind == 'n' && slices.Contains(c.named(), who)
}

func (c *Case) countNamedStates() (n int) {
	for _, line := range c.Result.Failure.State {
		if c.isNamedState(line) {
			n++
		}
	}
	return n
}

// statesThatFit drops the first states of other servers until at most room lines are left.
func (c *Case) statesThatFit(room int) (lines []string) {
	excess := len(c.Result.Failure.State) - room
	for _, line := range c.Result.Failure.State {
		if excess > 0 && !c.isNamedState(line) {
			excess--
			continue
		}
		lines = append(lines, line)
	}
	return lines
}
