package released

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
)

// intendedBreak is a line of testdata/COMMIT/breaks.txt, which that file's header describes.
type intendedBreak struct {
	difference *regexp.Regexp
	changelog  string
}

func parseBreaks(text string) (breaks []intendedBreak) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		difference, changelog, _ := strings.Cut(line, " | ")
		pattern := strings.ReplaceAll(regexp.QuoteMeta(difference), `\*`, ".*")
		breaks = append(breaks, intendedBreak{regexp.MustCompile("^" + pattern), changelog})
	}
	return breaks
}

func breaksFile() string { return "testdata/" + proctest.Latest().Commit + "/breaks.txt" }

func unintended(differences []string, breaks []intendedBreak) []string {
	return slices.DeleteFunc(slices.Clone(differences), func(difference string) bool {
		return slices.ContainsFunc(breaks, func(b intendedBreak) bool { return b.difference.MatchString(difference) })
	})
}

// reportBreaks fails the test for differences from the latest release that are not recorded as intended.
func reportBreaks(t *testing.T, differences []string) {
	t.Helper()
	if list := unintended(differences, parseBreaks(textOf(t, breaksFile()))); len(list) > 0 {
		t.Errorf("these changes break what the manual of %s shows:\n%s\nUndo them. If users gain from a change, add "+
			"its upgrade step to CHANGELOG.md and a line to internal/testing/released/%s.",
			proctest.Latest().Name, strings.Join(list, "\n"), breaksFile())
	}
}

// Each intended break points to text in the changelog of the next release.
func TestBreaksAreInTheChangelog(t *testing.T) {
	changelog := textOf(t, "../../../CHANGELOG.md")
	for _, problem := range missingSteps(parseBreaks(textOf(t, breaksFile())), changelog, proctest.Latest().Name) {
		t.Errorf("%s: %s", breaksFile(), problem)
	}
}

func missingSteps(breaks []intendedBreak, changelog, release string) (problems []string) {
	next, _, found := strings.Cut(changelog, "\n## "+release+"\n")
	if !found {
		return []string{"CHANGELOG.md has no heading for " + release}
	}
	next = strings.Join(strings.Fields(next), " ")
	for _, b := range breaks {
		if b.changelog == "" || !strings.Contains(next, b.changelog) {
			problems = append(problems, fmt.Sprintf("CHANGELOG.md has no %q above %s, for %s",
				b.changelog, release, b.difference))
		}
	}
	return problems
}

// A line excuses only the differences that it names, and only with an entry in the next release's changelog.
func TestPlantedBreaks(t *testing.T) {
	breaks := parseBreaks("# a comment\n\nparley *: no flag --old | Pass `--new` instead\n")
	got := unintended([]string{"parley send: no flag --old", "parleyd init: no flag --old"}, breaks)
	if want := []string{"parleyd init: no flag --old"}; !slices.Equal(got, want) {
		t.Errorf("the unintended differences are %q, want %q", got, want)
	}
	for changelog, want := range map[string]int{
		"## 0.9\n- Pass `--new`\n  instead.\n## 0.8\n": 0,
		"## 0.9\n## 0.8\n- Pass `--new` instead.\n":    1,
		"## Unreleased\n- Pass `--new` instead.\n":     1,
	} {
		if problems := missingSteps(breaks, changelog, "0.8"); len(problems) != want {
			t.Errorf("%q has the problems %q, want %d", changelog, problems, want)
		}
	}
	if missingSteps(parseBreaks("parley send: no flag --old\n"), "## 0.9\n## 0.8\n", "0.8") == nil {
		t.Error("a break without a changelog entry passes")
	}
}
