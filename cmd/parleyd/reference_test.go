package main

import (
	"flag"
	"os"
	"testing"

	"parley/cmd/internal/helppage"
	"parley/cmd/parleyd/internal/cli"
	"parley/internal/refpage"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/parleyd.md anew")

// The reference has the whole help, and the help explains every command, flag, variable and exit code.
func TestParleydReference(t *testing.T) {
	page, faults := helppage.Write(newRoot(cli.Stdio{}))
	for _, fault := range faults {
		t.Error(fault)
	}
	tree := os.DirFS("../..")
	for _, name := range helppage.MissingVariables(t, tree, environmentHelp, "cmd/parleyd", "cmd/internal", "realnet") {
		t.Errorf("environmentHelp does not explain %s", name)
	}
	for _, name := range helppage.MissingExitCodes(t, tree, exitCodesHelp, "cmd/parleyd/internal/cli/exit.go", "Exit") {
		t.Errorf("exitCodesHelp does not explain %s", name)
	}
	refpage.Check(t, "../../docs/reference/parleyd.md", "go test ./cmd/parleyd -run Reference -rewrite", page, *rewrite)
}
