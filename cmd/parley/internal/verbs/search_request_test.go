package verbs

import (
	"testing"

	"parley/internal/text/markup"
)

// A minus in quotes excludes nothing, so an older server can still answer that search.
func TestOnlyAMinusOutsideOfQuotesExcludes(t *testing.T) {
	for words, want := range map[string]bool{
		`invoice -draft`: true, `-"first draft"`: true, `"rm -rf" -draft`: true,
		`"rm -rf"`: false, `“rm -rf”`: false, `"rm -rf`: false, `"Raft"-based`: false, `--force a -> b`: false,
	} {
		if got := hasExcludedWord(words); got != want {
			t.Errorf("excludes(%q) = %v, want %v", words, got, want)
		}
	}
}

// A display name works as a filter's value, with or without an @. Elsewhere it also finds the mentions of its account.
func TestSearchKnowsDisplayNames(t *testing.T) {
	people := markup.NewDirectory([]markup.Person{{Name: "nq", DisplayName: "Nora Quist"},
		{Name: "nv", DisplayName: "Nora Vik"}})
	for typed, want := range map[string]string{
		"from:Nora Vik word":              "from:@nv word",
		"-from:nora quist in:@Nora Vik x": "-from:@nq in:@nv x",
		"in:nora vik":                     "in:nora vik",
		`from:nq vik "from:Nora Vik"`:     `from:nq vik "from:Nora Vik"`,
	} {
		if got := withoutDisplayNames(people, typed); got != want {
			t.Errorf("%s becomes %s, want %s", typed, got, want)
		}
	}
	if got, want := aliasesOf(people, `@nora, word -vik "Nora Vik"`), "nv Nora Vik\nnq nora\nnv nora"; got != want {
		t.Errorf("aliases %q, want %q", got, want)
	}
}
