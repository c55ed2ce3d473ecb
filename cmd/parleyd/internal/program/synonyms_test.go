package program

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/hinttest"
	"parley/cmd/parleyd/internal/cli"
)

// Every synonym leads to its command, and so do typos, unless the command is destructive.
func TestSuggestions(t *testing.T) {
	hinttest.CheckSuggestions(t, func() *cobra.Command { return NewRoot(cli.Stdio{}) }, synonyms, map[string]string{
		"stauts":           "status",
		"stauts --data n1": "status",
		"member list":      "members",
		"node add":         "invite server",
		"restore":          "backup restore or parleyd room restore",
		"user deactivate":  "user suspend",
		"backup ls":        "backup list",
		"list users":       "user list",
		"show version":     "version",
		"sso disable":      "sso off",
		"condem":           "",
		"recovr":           "",
		"members remov":    "",
		"backup deletes":   "",
	})
}

// The error names an unknown command, even if it is followed by a flag that only the intended command has.
func TestUnknownCommandBeforeFlag(t *testing.T) {
	for line, want := range map[string]string{
		"stauts --data n1":     `"stauts"`,
		"backup lst --data n1": `"lst"`,
		"backup --dtaa n1":     "unknown flag: --dtaa",
	} {
		var out strings.Builder
		code := Run(t.Context(), strings.Fields(line), cli.Stdio{Out: &out, Err: &out})
		if code != cli.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit %d, want %s in:\n%s", line, code, want, &out)
		}
	}
}
