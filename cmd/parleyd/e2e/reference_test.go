package e2e

import (
	"flag"
	"os"
	"testing"

	"parley/cmd/internal/helppage"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
	"parley/internal/testing/refpage"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/parleyd.md anew")

// The reference has the whole help, and the help explains every command, flag, variable and exit code.
func TestParleydReference(t *testing.T) {
	root := program.NewRoot(cli.Stdio{})
	page, faults := helppage.Write(root,
		helppage.RelatedCommand{Command: "join", Base: "serve"},
		helppage.RelatedCommand{Command: "found", Base: "init"},
		helppage.RelatedCommand{Command: "dev", Base: "init"},
	)
	for _, fault := range faults {
		t.Error(fault)
	}
	tree := os.DirFS("../../..")
	topic := func(name string) string {
		cmd, _, _ := root.Find([]string{name}) // without it, the root's help explains too little
		return cmd.Long
	}
	for _, name := range helppage.MissingVariables(
		t, tree, topic("environment"), "cmd/parleyd", "cmd/internal", "internal/backup", "internal/slack", "realnet",
	) {
		t.Errorf("environmentHelp does not explain %s", name)
	}
	for _, name := range helppage.MissingExitCodes(
		t, tree, topic("exit-codes"), "cmd/internal/exitcode/exitcode.go", "",
	) {
		t.Errorf("exitCodesHelp does not explain %s", name)
	}
	refpage.Check(t, "../../../docs/reference/parleyd.md",
		"go test ./cmd/parleyd/e2e -run Reference -rewrite", page, *rewrite)
}
