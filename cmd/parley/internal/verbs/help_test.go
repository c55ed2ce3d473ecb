package verbs

import (
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/hinttest"
	"parley/internal/terminal/app"
	"parley/internal/testing/tier"
)

// The top-level help fits on one screen, and every command and flag can be found from it.
func TestHelpIsShortAndComplete(t *testing.T) {
	tier.Slow(t)
	env := map[string]string{"PARLEY_HOME": t.TempDir()}
	newProgram := func() *cobra.Command { return newRoot(&app.App{Getenv: func(name string) string { return env[name] }}) }
	for _, problem := range hinttest.HelpProblems(newProgram, "") {
		t.Error(problem)
	}
}
