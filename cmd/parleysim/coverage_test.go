package main

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// Failed assertions and the listed functions don't count as reachable, whether or not they were executed.
func TestCoverageLeavesOutWhatIsUnreachable(t *testing.T) {
	tree := fstest.MapFS{
		exclusionsFile: {Data: []byte("# A reason.\n* *.String\n")},
		"core/a/a.go": {Data: []byte(`package a
func (t *T[E]) String() string { return "" }
func step(n int) {
	if n < 0 {
		invariant(false, "negative")
	}
	if n > 9 {
		invariant(n < 99, "large")
	}
}`)},
	}
	blocks, err := readBlocks(tree, "m", `mode: set
m/core/a/a.go:2.34,2.43 1 1
m/core/a/a.go:4.2,4.11 1 1
m/core/a/a.go:5.3,6.1 1 0
m/core/a/a.go:7.2,7.11 1 1
m/core/a/a.go:8.3,9.1 1 0
`)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	printMissed(&out, blocks)
	if want := "core/a/a.go:8: step: 1 missed, at lines 8\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	want := statementCounts{all: 5, executed: 3, reachable: 3, reached: 2}
	if got := printCoverage(&out, blocks); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Every entry in the list of unreachable functions names a function that exists.
func TestUnreachableFunctionsExist(t *testing.T) {
	tree := os.DirFS("../..")
	unused, err := readExclusions(tree)
	if err != nil || len(unused) == 0 {
		t.Fatalf("read %d exclusions: %v", len(unused), err)
	}
	err = fs.WalkDir(tree, "core", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := parseSource(tree, name)
		if err != nil {
			return err
		}
		for _, d := range source.functions {
			unused = slices.DeleteFunc(unused, func(e exclusion) bool { return e.matches(name, d.name) })
		}
		return nil
	})
	if err != nil || len(unused) > 0 {
		t.Errorf("%s names functions that don't exist: %v (%v)", exclusionsFile, unused, err)
	}
}
