package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleysim/internal/challenge"
	"parley/internal/testing/tier"
)

// goFile turns a compact description into a source file: "f: a b" is a function f with the lines a and b.
func goFile(description string) string {
	var text strings.Builder
	for field := range strings.FieldsSeq(description) {
		if name, ok := strings.CutSuffix(field, ":"); ok {
			text.WriteString("func (s *state) " + name + "() {\n")
		} else {
			text.WriteString("\t" + field + "\n")
		}
	}
	return text.String()
}

// A hunk applies without its context if exactly one place in its function fits, and otherwise fails.
func TestHunksApplyWithoutContext(t *testing.T) {
	const (
		inF       = " @@ func (old *state) f(n int) {\n"
		replace   = "@@ -2,3 +2,3" + inF + " \ta\n-\tb\n+\tBUG\n \tc\n"
		insert    = "@@ -2,4 +2,5" + inF + " \ta\n \tb\n+\tBUG\n \t}\n \td\n"
		two       = "@@ -2,4 +2,2" + inF + " \ta\n-\tb\n \tc\n-\td\n"
		unwrap    = "@@ -2,4 +2,2" + inF + " \ta\n-\tb\n \tc\n-\t}\n"
		noHeading = "@@ -2,2 +2,1 @@\n \ta\n-\tb\n"
		entersG   = "@@ -2,4 +2,3" + inF + " \ta\n func (s *state) g() {\n-\tb\n \tc\n"
	)
	for _, c := range []struct {
		name, hunk, source, want string
		err                      error
	}{
		{"exact", replace, "f: a b c b", "f: a BUG c b", nil},
		{"exact twice, at its line", replace, "f: a b c a b c", "f: a BUG c a b c", nil},
		{"exact twice, moved", replace, "g: x a b c f: a b c b", "g: x a b c f: a BUG c b", nil},
		{"exact twice in its function", replace, "f: x a b c a b c", "", errAmbiguous},
		{"new context", replace, "g: b f: x b y h: b", "g: b f: x BUG y h: b", nil},
		{"twice in its function", replace, "f: x b c b", "", errAmbiguous},
		{"missing", replace, "f: a x c", "", errMissing},
		{"only in another function", replace, "f: a x c g: b", "", errMissing},
		{"part of a line", replace, "f: a bb c", "", errMissing},
		{"function named by the context", entersG, "f: b g: b x", "f: b g: x", nil},
		{"no heading", noHeading, "f: x b", "f: x", nil},
		{"no heading, twice in the file", noHeading, "f: x b g: b", "", errAmbiguous},
		{"insertion, both neighbours", insert, "f: x b } d", "f: x b BUG } d", nil},
		{"insertion, line above", insert, "f: a b x", "f: a b BUG x", nil},
		{"insertion, lines below", insert, "f: } a x } d", "f: } a x BUG } d", nil},
		{"insertion, repeated neighbour", insert, "f: b a b x", "f: b a b BUG x", nil},
		{"insertion, neighbours apart", insert, "f: a b x } d", "", errAmbiguous},
		{"insertion, only a brace left", insert, "f: a x } y", "", errMissing},
		{"two changes", two, "f: a b x d", "f: a x", nil},
		{"two changes, one missing", two, "f: a b c x", "", errMissing},
		{"brace that belongs to a change", unwrap, "f: } b c } }", "f: } c }", nil},
	} {
		hunks, err := parseHunks("--- a/a.go\n+++ b/a.go\n" + c.hunk)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if got, err := applyHunks(goFile(c.source), hunks); got != goFile(c.want) || !errors.Is(err, c.err) {
			t.Errorf("%s: got %v and\n%s\nwant %v and\n%s", c.name, err, got, c.err, goFile(c.want))
		}
	}
}

// A patch changes a tree only while it is in use, and a patch that can't be applied says why.
func TestPatchesAreAppliedAndUndone(t *testing.T) {
	const change = "--- a/a.go\n+++ b/a.go\n@@ -1,3 +1,2 @@\n-one\n two\n-three\n+3\n"
	const create = "--- /dev/null\n+++ b/b.go\n@@ -0,0 +1 @@\n+new\n"
	const original = "one\ntwo\nthree\n"
	tree := filepath.Dir(file(t, "a.go", original))
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(tree, name)) // a missing file is empty
		return string(text)
	}
	l := lab{trees: make(chan string, 1)}
	l.trees <- tree
	var during string
	err := l.made(&mutant{file: file(t, "x.patch", change+create+"-- \n2.50\n")}, func(string) error {
		during = read("a.go") + read("b.go")
		return nil
	})
	if after := read("a.go") + read("b.go"); err != nil || during != "two\n3\nnew\n" || after != original {
		t.Errorf("the files contain %q and then %q: %v", during, after, err)
	}
	for patch, want := range map[string]string{
		"":                                 "empty or incomplete",
		strings.TrimSuffix(change, "+3\n"): "empty or incomplete",
		change + change:                    "reordered",
		"--- a/a.go\n+++ /dev/null\n":      "cannot delete",
		strings.Replace(change, " two", "two", 1):     "ends early",
		strings.ReplaceAll(change, "a.go", "../a.go"): "not in the repository",
		strings.ReplaceAll(change, "a.go", "c.go"):    "no such file",
		strings.ReplaceAll(create, "b.go", "a.go"):    "already exists",
	} {
		if _, err := applyPatch(tree, file(t, "x.patch", patch)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", patch, err, want)
		}
	}
}

// A challenge shows each hunk with the number of its first changed line. A source that has changed there is named.
func TestChallengeHunksHaveTheChangedLine(t *testing.T) {
	const patch = "id: M1\n\ndiff --git a/a.go b/a.go\n--- a/a.go\n+++ b/a.go\n" +
		"@@ -70,2 +70,2 @@\n one\n-two\n+2\n@@ -90,2 +90,3 @@\n four\n \n+five\n"
	with := func(source string) checkout { return checkout(filepath.Dir(file(t, "a.go", source))) }
	want := []challenge.Hunk{
		{File: "a.go", Line: 4, Lines: []string{" one", "-two", "+2"}},
		{File: "a.go", Line: 7, Lines: []string{" four", " ", "+five"}},
	}
	if got, err := with("none\ntwo\none\ntwo\nfour\n\nsix\n").hunks(patch); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := with("one\n2\nfour\n\n").hunks(patch); err == nil || !strings.Contains(err.Error(), "a.go has changed") {
		t.Errorf("a patched source gives %v", err)
	}
}

// All planted bugs apply to the current code. Otherwise a change would break them unnoticed until the night.
func TestPatchesApply(t *testing.T) {
	t.Chdir("../..")
	for _, dir := range []string{
		"sim/mutants", "realnet/testdata/guards", "cmd/parleystorm/testdata", "internal/testing/machinetest/testdata",
	} {
		patches, err := findPatches(dir)
		if len(patches) == 0 {
			t.Errorf("%s has no patches: %v", dir, err)
		}
		for _, patch := range patches {
			if _, err := applyPatch(".", patch); err != nil {
				t.Error(err)
			}
		}
	}
}

// git apply accepts every patch that the manual or a challenge tells users to apply.
func TestDocumentedPatchesAreExact(t *testing.T) {
	tier.Slow(t)
	git := tier.Tool(t, "git")
	t.Chdir("../..")
	lines, err := exec.Command(git, "grep", "-h", "git apply", "--", "*.md").Output()
	patches := regexp.MustCompile(`[\w/-]+\.patch`).FindAllString(string(lines), -1)
	if len(patches) == 0 {
		t.Fatalf("the manual names no patch: %v", err)
	}
	for _, c := range challenge.All() {
		patches = append(patches, "sim/mutants/"+c.Patch)
	}
	for _, patch := range patches {
		if out, err := exec.Command(git, "apply", "--check", patch).CombinedOutput(); err != nil {
			t.Errorf("users apply %s with git, so recreate it with git diff: %v\n%s", patch, err, out)
		}
	}
}

// --changed selects a bug if its patch or one of its files has changed, unless it is a known survivor.
func TestChangedFilesSelectBugs(t *testing.T) {
	all := []mutant{
		{id: "M1", files: []string{"core/a.go", "core/b.go"}},
		{id: "M2", files: []string{"core/c.go"}},
		{id: "M3", files: []string{"core/c.go"}, file: "/repo/M3.patch"},
		{id: "M4", files: []string{"core/b.go"}, survives: "it is harmless"},
	}
	if got := affectedBy(all, "/repo", []string{"core/b.go", "M3.patch"}); !slices.Equal(got, []string{"M1", "M3"}) {
		t.Errorf("got %q, want M1 and M3", got)
	}
}
