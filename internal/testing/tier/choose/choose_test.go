package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
)

var repository = os.DirFS("../../../..")

// indexRepository parses all tests only once.
var indexRepository = sync.OnceValues(func() (*testIndex, error) { return indexTests(repository) })

func mustRead(t *testing.T, tree fs.FS) *testIndex {
	t.Helper()
	read := func() (*testIndex, error) { return indexTests(tree) }
	if tree == repository {
		read = indexRepository
	}
	s, err := read()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// commandsOfCI returns the lines of .ci/run, .ci/nightly and the scripts that they call, without comments.
func commandsOfCI(tree fs.FS) (commands string) {
	scripts := []string{".ci/run", ".ci/nightly"}
	for i := 0; i < len(scripts); i++ {
		text, _ := fs.ReadFile(tree, scripts[i]) // a missing script runs nothing
		lines := regexp.MustCompile(`(?m)^\s*#.*`).ReplaceAllString(string(text), "")
		for _, called := range regexp.MustCompile(`\.ci/[\w-]+`).FindAllString(lines, -1) {
			if !slices.Contains(scripts, called) {
				scripts = append(scripts, called)
			}
		}
		commands += lines + "\n"
	}
	return commands
}

// gaps returns each reason for which a test might not run, or run in the wrong part.
func gaps(s *testIndex) []string {
	found := s.problems
	commands := commandsOfCI(s.tree)
	calls := regexp.MustCompile(`(?:\.ci/tests|tier/choose) ([\w-]+)((?: except| \./[\w/]+)*)`).
		FindAllStringSubmatch(commands, -1)
	for _, t := range s.tests {
		for _, part := range append([]string{t.part}, t.again...) {
			runsIt := func(call []string) bool { return call[1] == part && t.isChosen(part, strings.Fields(call[2])) }
			if part != plain && !slices.ContainsFunc(calls, runsIt) {
				found = append(found, fmt.Sprintf("%s: no script runs %s in the part %q: add a step",
					t.dir, t.name, part))
			}
		}
		// One pattern chooses the tests of all packages.
		isNamesake := func(other test) bool {
			return other.name == t.name && other.part != t.part && other.part != plain
		}
		if t.part != plain && slices.ContainsFunc(s.tests, isNamesake) {
			found = append(found, fmt.Sprintf("%s: another part has a %s too, and would run both: rename one",
				t.dir, t.name))
		}
	}
	for _, dir := range s.modules {
		if !strings.Contains(commands, "go test -C "+dir+" ./...") {
			found = append(found, "no script runs go test -C "+dir+" ./...")
		}
	}
	for _, dir := range s.tagged {
		if !regexp.MustCompile(`go test -C .*-tags nightly .*\./` + path.Base(dir) + `\b`).MatchString(commands) {
			found = append(found, "no script runs "+dir+" with -tags nightly")
		}
	}
	return found
}

// Each test is built in its tier, is in a part that CI runs, and cannot skip itself there. With -v, this counts each
// part's tests.
func TestEveryTestRunsInSomeTier(t *testing.T) {
	s := mustRead(t, repository)
	for _, gap := range gaps(s) {
		t.Error(gap)
	}
	counts := map[string]int{}
	for _, test := range s.tests {
		counts[test.part]++
	}
	t.Logf("%d tests: %v", len(s.tests), counts)
}

// smallTree has a test of each tier, and one more file.
func smallTree(name, text string) fs.FS {
	return fstest.MapFS{
		".ci/run":      {Data: []byte(".ci/tests slow except ./page; go test -C tools ./...")},
		"tools/go.mod": {},
		".ci/nightly":  {Data: []byte(".ci/disks\n# .ci/tests moon")},
		".ci/disks":    {Data: []byte(".ci/tests disks")},
		".ci/unused":   {Data: []byte(".ci/tests moon")},
		"a/a_test.go": {Data: []byte(`package a
			func TestQuick(t *testing.T) { tier.Again(t, "disks") }
			func TestLong(t *testing.T) { tier.Slow(t) }
			func TestFull(t *testing.T) { tier.Nightly(t, "disks") }
			func BenchmarkLarge(b *testing.B) { b.Skip() }`)},
		name: {Data: []byte(text)},
	}
}

// Each way to lose a test is found.
func TestPlantedGapsAreFound(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"b_test.go", `package b; func TestB(t *testing.T) {}`, ""},
		{"b_test.go", `package b; func TestB(t *testing.T) { if !*all { t.Skip("needs -all") } }`, "notice this skip"},
		{"b.go", `package b; import "testing"; func (s *site) need() { s.t.Skipf("no tool") }`, "notice this skip"},
		{"b_test.go", `package b; func start(t *testing.T) { tier.Slow(t) }`, "cannot see this tier.Slow"},
		{"b_test.go", `package b; func TestB(t *testing.T) { t.Run("x", func(t *testing.T) { tier.Slow(t) }) }`,
			"cannot see this tier.Slow"},
		{"b_test.go", `package b; func TestB(t *testing.T) { tier.Nightly(t, part) }`, "cannot see this tier.Nightly"},
		{"b_test.go", `package b; func TestB(t *testing.T) { tier.Nightly(t, "moon") }`, "no script runs"},
		{"b_test.go", `package b; func TestB(t *testing.T) { tier.Again(t, "moon") }`, "no script runs"},
		{"b_test.go", `package b; func TestFull(t *testing.T) { tier.Slow(t) }`, "rename one"},
		{"b_test.go", `package b; func Example() {}`, "no Output"},
		{"b_test.go", "//go:build manual\n\npackage b; func TestB(t *testing.T) {}", "build constraint"},
		{"b_test.go", "//go:build nightly\n\npackage b; func TestB(t *testing.T) { tier.Slow(t) }", "build constraint"},
		{"b_test.go", "//go:build slow\n\npackage b; func TestB(t *testing.T) {}", "build constraint"},
		{"b_windows_test.go", `package b; func TestB(t *testing.T) {}`, "build constraint"},
		{"page/b_test.go", `package b; func TestB(t *testing.T) { tier.Slow(t) }`, "no script runs"},
		{"tools/b/b_test.go", "//go:build nightly\n\npackage b; func TestB(t *testing.T) {}", "with -tags nightly"},
		{"b/go.mod", `module b`, "go test -C b"},
	} {
		got := strings.Join(gaps(mustRead(t, smallTree(c.file, c.text))), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s\ngives %q, want %q", c.text, got, c.want)
		}
	}
}

// A part gets its own tests and no others. One without tests is an error.
func TestArguments(t *testing.T) {
	s := mustRead(t, smallTree("b/b_test.go", "//go:build slow || nightly\n\npackage b; func FuzzB(f *testing.F) {}"))
	for asked, want := range map[string]string{
		"slow":            "-tags=slow -run=^(TestLong|FuzzB)$ ./a ./b",
		"slow ./b/":       "-tags=slow -run=^(FuzzB)$ ./b",
		"slow except ./b": "-tags=slow -run=^(TestLong)$ ./a",
		"disks":           "-tags=nightly -run=^(TestQuick|TestFull)$ ./a",
		"disks ./b":       "",
		"moon":            "",
	} {
		words := strings.Fields(asked)
		if args, err := arguments(s.tests, words[0], words[1:]); strings.Join(args, " ") != want ||
			(err != nil) != (want == "") {
			t.Errorf("%s gives %q, %v; want %q", asked, args, err, want)
		}
	}
}

// Of the tests that the manual names for a guarantee, a plain "go test ./..." runs at least one.
func TestPlainTierTriesEachGuarantee(t *testing.T) {
	page, err := fs.ReadFile(repository, "docs/programming/guarantees.md")
	rows := regexp.MustCompile(`(?m)^G\d+ \| .*`).FindAllString(string(page), -1)
	if len(rows) == 0 {
		t.Fatalf("the page has no table of tests: %v", err)
	}
	tests := mustRead(t, repository).tests
	for _, row := range rows {
		if !slices.ContainsFunc(tests, func(t test) bool {
			return t.part == plain && strings.Contains(row, "`"+t.name+"`")
		}) {
			t.Errorf("none of these is in the plain tier: %s", row)
		}
	}
}
