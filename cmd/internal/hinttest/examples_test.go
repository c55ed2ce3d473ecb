package hinttest

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// Each kind of mistake in an example is reported, and a correct example is not.
func TestBadExamplesAreFound(t *testing.T) {
	for example, want := range map[string]string{
		"  # A comment\n  tool get a --limit 3 > file": "",

		"":                          "has no example",
		"  tool put a":              "does not call tool get",
		"  tool get":                "lacks NAME",
		"  tool get a b":            "at most 1",
		"  tool get a --most 3":     "unknown flag",
		"  tool get a --limit many": "invalid argument",
	} {
		got := strings.Join(ExampleProblems(func() *cobra.Command {
			get := &cobra.Command{Use: "get NAME", Example: example, Args: cobra.MaximumNArgs(1)}
			get.Flags().Int("limit", 0, "")
			root := &cobra.Command{Use: "tool"}
			root.AddCommand(get)
			return root
		}), "\n")
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%q: got %q, want %q", example, got, want)
		}
	}
}
