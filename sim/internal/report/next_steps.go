package report

import (
	"fmt"
	"strings"
)

// debugCommands returns the commands that help to debug a failure, each with a comment. They are derived from the
// command that reproduces the failure, so they use the same tool.
func (c *Case) debugCommands() (lines []string) {
	var shrink, timeline, state string
	event := c.Result.Failure.Event
	program, flags, isParleysim := strings.Cut(c.Repro, " run --")
	switch {
	case strings.HasPrefix(c.Repro, "go test ./sim -"):
		shrink = c.Repro + " -shrink"
		timeline = c.Repro + ` -html="$PWD/run.html"`
		state = fmt.Sprintf("%s -until=%d", c.Repro, event)
	case isParleysim && !strings.Contains(flags, "-checker=") && !strings.Contains(flags, "--twin"): // only parleysim run has these flags
		shrink = program + " shrink --" + flags
		timeline = program + " report --" + flags + " --html=run.html"
		state = fmt.Sprintf("%s replay --%s --until=%d", program, flags, event)
	default:
		return nil
	}
	if c.Was == nil {
		lines = append(lines, shrink+"   # remove the faults and operations that don't matter")
	}
	if c.Report == "" {
		lines = append(lines, timeline+"   # draw an interactive timeline")
	}
	// The event numbers of a shrunk run apply only to its saved plan.
	if c.Was == nil || (strings.Contains(c.Repro, "-plan=") && !strings.Contains(c.Repro, "-shrink")) {
		lines = append(lines, state+"   # print the state of every server and client")
	}
	return lines
}
