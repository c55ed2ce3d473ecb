package e2e

import (
	"strings"
	"testing"
)

// At a terminal, the top-level help lists only common commands and explains how to see the rest.
// testdata/script/ends.txt checks that piped help is complete.
func TestHelpIsShortAtTerminal(t *testing.T) {
	t.Parallel()
	for line, last := range map[string]string{
		"--help":      "parley help --all",
		"help":        "parley help --all",
		"help --all":  "Additional help topics:",
		"room --help": "Global Flags:",
	} {
		got := sit(t, t.TempDir(), nil, strings.Fields(line)...).see(last)
		if !strings.Contains(got, "  join ") || strings.Contains(got, "  outbox ") != (line == "help --all") {
			t.Errorf("parley %s printed:\n%s", line, got)
		}
	}
}
