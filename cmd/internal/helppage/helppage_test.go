package helppage

import (
	"fmt"
	"slices"
	"strings"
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

// A flag that many commands or two related commands share is described once, and each command still names it. A flag
// with the same name but another text keeps its own row.
func TestSharedFlagsAreDescribedOnce(t *testing.T) {
	root := &cobra.Command{Use: "p"}
	add := func(name, jsonUsage string) *cobra.Command {
		c := &cobra.Command{Use: name, Short: "Runs", Run: func(*cobra.Command, []string) {}}
		c.Flags().Bool("json", false, jsonUsage)
		root.AddCommand(c)
		return c
	}
	for i := range commonThreshold {
		add(fmt.Sprint("c", i), "print JSON")
	}
	add("serve", "log JSON").Flags().Bool("web", false, "serve the web app")
	add("join", "read JSON").Flags().Bool("web", false, "serve the web app")

	page, _ := Write(root, RelatedCommand{Command: "join", Base: "serve"})
	for text, want := range map[string]int{
		"print JSON": 1,
		"log JSON":   1,
		"read JSON":  1,
		"[Common flags](#common-flags): `--json`.":                      commonThreshold,
		"serve the web app":                                             1,
		"These flags are the same as for [p serve](#p-serve): `--web`.": 1,
	} {
		if got := strings.Count(page, text); got != want {
			t.Errorf("the page contains %q %d times, want %d", text, got, want)
		}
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
