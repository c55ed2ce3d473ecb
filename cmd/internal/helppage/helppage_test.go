//go:build slow || nightly

package helppage

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/spf13/cobra"
)

// A subcommand and a flag without a text are found.
func TestMissingTextsAreFound(t *testing.T) {
	run := func(*cobra.Command, []string) {}
	root := &cobra.Command{Use: "p"}
	parent := &cobra.Command{Use: "a", Short: "Has a text"}
	child := &cobra.Command{Use: "b", Run: run}
	child.Flags().Bool("bare", false, "")
	parent.AddCommand(child)
	root.AddCommand(parent)
	if _, faults := Write(root); !slices.Equal(faults, []string{"p a b has no text", "--bare of p a b has no text"}) {
		t.Errorf("found %q", faults)
	}
}

// A variable and an exit code that the help lacks are found.
func TestMissingVariablesAndExitCodesAreFound(t *testing.T) {
	tree := fstest.MapFS{"p/p.go": {Data: []byte(`package p
		const exitOK, name = 0, "PARLEY_NEW"
		const exitOld = 1
		const exitNew = 10
		var a, b = os.Getenv("HOME"), getenv("TERM")`)}}
	const help = "HOME, PARLEY_NEWER\n  1  old\n100  other"
	if got := MissingVariables(t, tree, help, "p"); !slices.Equal(got, []string{"PARLEY_NEW", "TERM"}) {
		t.Errorf("of the variables, found %q", got)
	}
	if got := MissingExitCodes(t, tree, help, "p/p.go", "exit"); !slices.Equal(got, []string{"exitNew"}) {
		t.Errorf("of the exit codes, found %q", got)
	}
}
