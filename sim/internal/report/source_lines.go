package report

import "parley/sim/internal/result"

// maxStackLines is the maximum number of calls that a failure report shows for a panic.
const maxStackLines = 8

// sourceLines returns the lines of a failure report that point to source code: the rule that failed, and the stack of
// a panic.
func sourceLines(f *result.Failure) (lines []string) {
	if f.Source != "" {
		lines = append(lines, verbatimLine("checker", f.Source))
	}
	for _, call := range f.Stack[:min(len(f.Stack), maxStackLines)] {
		lines = append(lines, verbatimLine("stack", call))
	}
	return lines
}
