package verbs

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/internal/terminal/app"
	"parley/internal/terminal/problem"
)

// Errors show no internals of cobra, pflag or strconv, and a usage error names the missing argument.
func TestFlagErrors(t *testing.T) {
	for line, want := range map[string]string{
		"history bob --limit x":                    `invalid value "x" for --limit: must be an integer`,
		"history bob --limit 99999999999999999999": `invalid value "99999999999999999999" for --limit: must be an integer`,
		"invite --admin=maybe":                     `invalid value "maybe" for --admin: must be true or false`,
		"invite --expires soon":                    `invalid value "soon" for --expires: expected a duration such as 12h or 7d, up to 365d`,
		"status --timeout 5":                       `invalid value "5" for --timeout: must be a duration like "30s" or "5m"`,
		"audit --resend --dismiss":                 "--dismiss cannot be combined with --resend",
		"send bob --reply x hi":                    `invalid value "x" for --reply: expected a message number or last`,
		"stauts --limit 3":                         `unknown command "stauts"`,
		"history bob -x":                           "unknown flag -x",
		"history":                                  "missing argument CONV\nusage: parley history CONV",
		"room invite ops":                          "missing argument NAME\nusage: parley room invite ROOM NAME…",
	} {
		root := newRoot(&app.App{Stdout: io.Discard, Stderr: io.Discard})
		root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error { return checkExclusiveFlags(cmd) }
		root.SetArgs(strings.Fields(line))
		if got := problem.From(root.Execute()).Text; got != want {
			t.Errorf("parley %s: got %q, want %q", line, got, want)
		}
	}
}
