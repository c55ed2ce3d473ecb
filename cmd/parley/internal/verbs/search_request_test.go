//go:build slow || nightly

package verbs

import "testing"

// A minus in quotes excludes nothing, so an older server can still answer that search.
func TestOnlyAMinusOutsideOfQuotesExcludes(t *testing.T) {
	for words, want := range map[string]bool{
		`invoice -draft`: true, `-"first draft"`: true, `"rm -rf" -draft`: true,
		`"rm -rf"`: false, `“rm -rf”`: false, `"rm -rf`: false, `"Raft"-based`: false, `--force a -> b`: false,
	} {
		if got := excludes(words); got != want {
			t.Errorf("excludes(%q) = %v, want %v", words, got, want)
		}
	}
}
