package hinttest

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/suggest"
)

// CheckSuggestions checks that each synonym leads to its command, and that each guess gets exactly the expected
// suggestion ("" for none). It runs no command.
func CheckSuggestions(
	t *testing.T, newRoot func() *cobra.Command, synonyms suggest.Synonyms, guesses map[string]string,
) {
	t.Helper()
	program := newRoot().Name()
	suggested := func(typed string) string {
		cmd, rest, _ := newRoot().Find(strings.Fields(typed))
		_ = cmd.ParseFlags(rest) // a flag error must not prevent the suggestion
		_, hint, _ := strings.Cut(synonyms.Hint(cmd, "help"), "did you mean "+program+" ")
		paths, _, _ := strings.Cut(hint, "?")
		return paths
	}
	for path, phrases := range synonyms {
		for typed := range strings.SplitSeq(phrases, ", ") {
			if got := suggested(typed); !slices.Contains(strings.Split(got, " or "+program+" "), path) {
				t.Errorf("synonym %q suggests %q, want %q", typed, got, path)
			}
		}
	}
	for typed, want := range guesses {
		if got := suggested(typed); got != want {
			t.Errorf("%q suggests %q, want %q", typed, got, want)
		}
	}
}
