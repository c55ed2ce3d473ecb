package report

import (
	"slices"
	"strings"

	"parley/sim/internal/tape"
)

// If a failure report has no space for the states of all servers, it keeps those of the servers that the failure
// mentions.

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

// statesThatFit returns the state lines, after dropping those of unmentioned servers until the rest fit the given
// number of lines.
func (c *Case) statesThatFit(maxLines int) (lines []string) {
	excess := len(c.Result.Failure.State) - maxLines
	for _, line := range c.Result.Failure.State {
		if excess > 0 && !c.isMentionedServerState(line) {
			excess--
			continue
		}
		lines = append(lines, line)
	}
	return lines
}
