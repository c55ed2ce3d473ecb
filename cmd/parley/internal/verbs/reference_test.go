package verbs

import (
	"flag"
	"os"
	"testing"

	"parley/cmd/internal/helppage"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/refpage"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/parley.md anew")

// The reference has the whole help, and the help explains every command, flag, variable and exit code.
// TestEveryVerbIsComplete demands a text for each verb of line mode.
func TestParleyReference(t *testing.T) {
	page, faults := helppage.Write(newRoot(&app.App{}))
	for _, fault := range faults {
		t.Error(fault)
	}
	tree := os.DirFS(repository)
	for _, name := range helppage.MissingVariables(
		t, tree, environmentHelp, "cmd/parley", "internal/terminal", "realnet/client", "realnet/progress",
	) {
		t.Errorf("environmentHelp does not explain %s", name)
	}
	for _, name := range helppage.MissingExitCodes(t, tree, exit.Help, "internal/terminal/exit/exit.go", "") {
		t.Errorf("exit.Help does not explain %s", name)
	}
	refpage.Check(t, repository+"/docs/reference/parley.md",
		"go test ./cmd/parley/internal/verbs -run Reference -rewrite", page, *rewrite)
}
