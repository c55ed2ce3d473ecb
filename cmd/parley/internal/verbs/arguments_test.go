package verbs

import (
	"strings"
	"testing"

	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
)

// A shell variable that is not set is a mistake. It does not stand for the cluster, for the only webhook,
// or for a default.
func TestUnsetVariableIsWrongUsage(t *testing.T) {
	env := map[string]string{"PARLEY_HOME": t.TempDir()}
	for _, row := range []struct {
		args []string
		want string
	}{
		{[]string{"retention", "", "7", "--yes"}, "an argument is empty"},
		{[]string{"retention", "", "off"}, "an argument is empty"},
		{[]string{"retention", "7", "", "--yes"}, "an argument is empty"},
		{[]string{"retention", "ops", "--yes"}, "--yes requires a retention period"},
		{[]string{"hook", "revoke", "ops", ""}, "an argument is empty"},
		{[]string{"hook", "create", "--room", "ops", ""}, "an argument is empty"},
		{[]string{"download", "bob", "1", "--output", ""}, "--output requires a path, or - for standard output"},
	} {
		var out strings.Builder
		a := &app.App{Stdout: &out, Stderr: &out, Getenv: func(name string) string { return env[name] }}
		if code := Run(t.Context(), a, row.args); code != exit.Usage || !strings.Contains(out.String(), row.want) {
			t.Errorf("parley %q exits with %d, and prints\n%swant %d and %q",
				row.args, code, &out, exit.Usage, row.want)
		}
	}
}
