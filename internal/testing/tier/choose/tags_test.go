package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// A build tag hides a file's tests from "go test ./...", which doesn't even report them as skipped. This file checks
// that no quick test is hidden without a reason.

// taggedImport matches the imports that the plain tier does not compile: the browser driver, the JavaScript engine and
// parleydtest, which is itself built only with a tag.
var taggedImport = regexp.MustCompile(`^"(github\.com/chromedp/.*|github\.com/dop251/goja|.*/parleydtest)"$`)

// withoutPlainTests lists the packages that have tests, but none in the plain tier, and the reason for each.
var withoutPlainTests = map[string]string{
	"internal/testing/machinetest": "every test boots a virtual machine",
	"realnet/web/browser":          "every test drives a browser",
	"sim/weboutbox":                "every test runs the web app's scripts in a JavaScript engine",
}

// testFile describes a test file of the main module.
type testFile struct {
	name     string
	isTagged bool            // the plain tier does not build it
	needsTag bool            // it has a taggedImport, or uses a declaration of a file that needs the tag
	quick    []string        // its tests that call neither tier.Slow nor tier.Nightly
	declared []string        // its top-level names
	used     map[string]bool // its identifiers
}

// readTestFiles returns the test files in dir.
func readTestFiles(t *testing.T, s *testIndex, dir string) (files []testFile) {
	t.Helper()
	names, _ := fs.Glob(s.tree, path.Join(dir, "*_test.go")) // the pattern is valid
	for _, name := range names {
		text, err := fs.ReadFile(s.tree, name)
		if err != nil {
			t.Fatal(err)
		}
		syntax, err := parser.ParseFile(s.files, name, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, describeFile(s, name, syntax))
	}
	return files
}

func describeFile(s *testIndex, name string, syntax *ast.File) testFile {
	f := testFile{name: name, used: map[string]bool{}}
	f.isTagged = s.firstTier(name) != plain && s.isBuiltWith(name, "nightly")
	f.needsTag = slices.ContainsFunc(syntax.Imports, func(i *ast.ImportSpec) bool {
		return taggedImport.MatchString(i.Path.Value)
	})
	if !f.isTagged {
		return f
	}
	for _, decl := range syntax.Decls {
		f.declared = append(f.declared, declaredNames(decl)...)
		if function, ok := decl.(*ast.FuncDecl); ok && isTest(function) && s.readTest(function, test{}).part == "" {
			f.quick = append(f.quick, function.Name.Name)
		}
	}
	for node := range ast.Preorder(syntax) {
		if id, ok := node.(*ast.Ident); ok {
			f.used[id.Name] = true
		}
	}
	return f
}

// declaredNames returns the names that a declaration adds to its package's scope.
func declaredNames(decl ast.Decl) (names []string) {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Recv == nil {
			names = append(names, decl.Name.Name)
		}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					names = append(names, id.Name)
				}
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

// spreadNeed sets needsTag for the files that depend on a file that needs the tag. It compares names without resolving
// them, so it can overlook a needless tag but never rejects a necessary one.
func spreadNeed(files []testFile) {
	for changed := true; changed; {
		changed = false
		for i, f := range files {
			isUsed := func(name string) bool { return f.used[name] }
			isNeeded := func(other testFile) bool {
				return other.needsTag && slices.ContainsFunc(other.declared, isUsed)
			}
			if !f.needsTag && slices.ContainsFunc(files, isNeeded) {
				files[i].needsTag = true
				changed = true
			}
		}
	}
}

// tagProblems reports files with a needless or missing tag, and packages without plain tests that excused doesn't list.
func tagProblems(t *testing.T, s *testIndex, excused map[string]string) (found []string) {
	t.Helper()
	hasPlainTest := map[string]bool{}
	for _, test := range s.tests {
		hasPlainTest[test.dir] = hasPlainTest[test.dir] || test.part == plain
	}
	for _, dir := range slices.Sorted(maps.Keys(hasPlainTest)) {
		if !hasPlainTest[dir] && excused[dir] == "" {
			found = append(found, dir+": go test ./... runs none of its tests: add a quick test")
		}
		files := readTestFiles(t, s, dir)
		spreadNeed(files)
		for _, f := range files {
			switch {
			case f.needsTag && !f.isTagged:
				found = append(found, f.name+`: the plain tier should not compile its imports: add "slow || nightly"`)
			case !f.needsTag && len(f.quick) > 0:
				found = append(found, fmt.Sprintf("%s: needless build tag: remove it, or call tier.Slow in %s",
					f.name, strings.Join(f.quick, ", ")))
			}
		}
	}
	for dir := range excused {
		if hasPlain, hasTests := hasPlainTest[dir]; hasPlain || !hasTests {
			found = append(found, dir+": remove it from withoutPlainTests")
		}
	}
	return found
}

// "go test ./..." runs the quick tests of every package, and compiles neither a browser driver nor a JavaScript engine.
func TestPlainTierRunsEveryQuickTest(t *testing.T) {
	for _, problem := range tagProblems(t, mustRead(t, repository), withoutPlainTests) {
		t.Error(problem)
	}
}

// Each way to hide a quick test is found, and each allowed use of the tag is accepted.
func TestPlantedTagsAreFound(t *testing.T) {
	const (
		tag      = "//go:build slow || nightly\n\n"
		quick    = `package a; func TestB(t *testing.T) {}`
		slowOnly = `package a; func TestB(t *testing.T) { tier.Slow(t) }`
		driver   = `package a; import "github.com/chromedp/chromedp"; type tab struct{}`
		engine   = `package a; import "github.com/dop251/goja"; func TestB(t *testing.T) {}`
	)
	for _, c := range []struct{ file, text, excused, want string }{
		{"a/b_test.go", quick, "", ""},
		{"a/b_test.go", tag + quick, "", "needless build tag"},
		{"a/b_test.go", "//go:build linux && (slow || nightly)\n\n" + quick, "", "needless build tag"},
		{"a/b_test.go", tag + slowOnly + "; func FuzzC(f *testing.F) {}", "", "call tier.Slow in FuzzC"},
		{"a/b_test.go", tag + slowOnly, "", ""},
		{"a/b_test.go", tag + engine, "", ""},
		{"a/b_test.go", engine, "", "should not compile"},
		{"a/b_test.go", tag + `package a; func TestB(t *testing.T) { signIn() }`, "", ""},
		{"b/b_test.go", tag + engine, "", "runs none of its tests"},
		{"b/b_test.go", slowOnly, "", "runs none of its tests"},
		{"b/b_test.go", tag + engine, "b", ""},
		{"b/b_test.go", tag + quick, "b", "needless build tag"},
		{"b/b_test.go", quick, "b", "remove it from"},
		{"b/b_test.go", quick, "gone", "remove it from"},
	} {
		tree := fstest.MapFS{
			"a/a_test.go":       {Data: []byte(`package a; func TestA(t *testing.T) {}`)},
			"a/sign_in_test.go": {Data: []byte(tag + `package a; func signIn() { _ = tab{} }`)},
			"a/tab_test.go":     {Data: []byte(tag + driver)},
			c.file:              {Data: []byte(c.text)},
		}
		excused := map[string]string{}
		if c.excused != "" {
			excused[c.excused] = "a reason"
		}
		got := strings.Join(tagProblems(t, mustRead(t, tree), excused), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s:\n%s\ngives %q, want %q", c.file, c.text, got, c.want)
		}
	}
}
