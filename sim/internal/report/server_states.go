package report

import (
	"slices"
	"strings"

	"parley/sim/internal/tape"
)

// When a failure report is short of lines, it keeps the states of the servers that the failure names.

// isMentionedServerState reports whether a line of Failure.State describes a server that the failure names.
func (c *Case) isMentionedServerState(line string) bool {
	first, _, _ := strings.Cut(line, " ")
	who := tape.FirstNamed(first)
	return who.Kind == 'n' && slices.Contains(c.mentionedActors(), who)
}

func (c *Case) countMentionedServerStates() (n int) {
	for _, line := range c.Result.Failure.State {
		if c.isMentionedServerState(line) {
			n++
		}
	}
	return n
}

// statesThatFit drops the first states of other servers until at most room lines are left.
func (c *Case) statesThatFit(room int) (lines []string) {
	excess := len(c.Result.Failure.State) - room
	for _, line := range c.Result.Failure.State {
		if excess > 0 && !c.isMentionedServerState(line) {
			excess--
			continue
		}
		lines = append(lines, line)
	}
	return lines
}
