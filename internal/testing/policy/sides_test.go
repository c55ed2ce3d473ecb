package policy

import (
	"cmp"
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each directory directly under internal (an "entry") is on one side of realnet, and its package comment says which.
// Both an entry and realnet include all the packages below them.

// side is the sentence in an entry's package comment that states its relation to realnet.
type side string

const (
	belowRealnet side = "It is imported by realnet, and never imports it."
	aboveRealnet side = "It imports realnet, and is never imported by it."
	unrelated    side = "It neither imports realnet nor is imported by it."
	testSupport  side = "It is test support, so only tests import between it and realnet."
)

// Each entry of internal either imports realnet or is imported by it, never both, as its package comment says.
func TestInternalEntriesAreOnOneSide(t *testing.T) {
	module, packages := ours(t)
	entries, err := os.ReadDir("internal")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		entry := "internal/" + e.Name()
		if problem := sideViolation(module, entry, packageComment(t, packages[entry]), packages); problem != "" {
			t.Error(problem)
		}
	}
}

// The check reports a planted import in either direction, and a missing sentence.
func TestSidesRejectPlantedImports(t *testing.T) {
	module, packages := ours(t)
	for _, c := range []struct {
		name    string
		planted pkg
		entry   string
		want    string
	}{
		{"internal/server/new", pkg{Imports: []string{"parley/realnet/wire"}}, "internal/server", "both sides"},
		{"internal/text/new", pkg{XTestImports: []string{"parley/realnet"}}, "internal/text", "both sides"},
		{"realnet/web/new", pkg{Imports: []string{"parley/internal/slack/archive"}}, "internal/slack", "both sides"},
		{"realnet/new", pkg{Imports: []string{"parley/internal/testing/tier"}}, "internal/testing", "only tests may"},
		{"internal/testing/new", pkg{Imports: []string{"parley/realnet"}}, "internal/testing", "only tests may"},
		{"internal/new", pkg{}, "internal/new", string(unrelated)},
		{"internal/new", pkg{Imports: []string{"parley/realnet"}}, "internal/new", string(aboveRealnet)},
		{"realnet/new", pkg{Imports: []string{"parley/internal/new"}}, "internal/new", string(belowRealnet)},
	} {
		changed := maps.Clone(packages)
		changed[c.name] = c.planted
		comment := packageComment(t, packages[c.entry])
		if got := sideViolation(module, c.entry, comment, changed); !strings.Contains(got, c.want) {
			t.Errorf("%s with %+v: got %q, want %q", c.name, c.planted, got, c.want)
		}
	}
}

// sideViolation describes how an entry breaks the rule, or returns "".
func sideViolation(module, entry, comment string, packages map[string]pkg) string {
	isTestSupport := entry == "internal/testing"
	up := findImport(module, packages, entry, "realnet", !isTestSupport)
	down := findImport(module, packages, "realnet", entry, !isTestSupport)
	actual := unrelated
	switch {
	case isTestSupport && up+down != "":
		return fmt.Sprintf("%s, but only tests may import between %s and realnet", cmp.Or(up, down), entry)
	case isTestSupport:
		actual = testSupport
	case up != "" && down != "":
		return fmt.Sprintf("%s is on both sides of realnet: %s, and %s", entry, up, down)
	case up != "":
		actual = aboveRealnet
	case down != "":
		actual = belowRealnet
	}
	if !strings.Contains(comment, string(actual)) {
		return fmt.Sprintf("the package comment of %s must say: %s", entry, actual)
	}
	return ""
}

// findImport describes the first import from the directory tree from into the tree to, or returns "" if there is none.
func findImport(module string, packages map[string]pkg, from, to string, includeTests bool) string {
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		p := packages[name]
		imports := p.Imports
		if includeTests {
			imports = slices.Concat(imports, p.TestImports, p.XTestImports)
		}
		for _, imp := range imports {
			if strings.HasPrefix(name+"/", from+"/") && strings.HasPrefix(imp+"/", module+"/"+to+"/") {
				return name + " imports " + imp
			}
		}
	}
	return ""
}

// packageComment returns a package's comment on one line.
func packageComment(t *testing.T, p pkg) (text string) {
	t.Helper()
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil,
			parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		text += file.Doc.Text()
	}
	return strings.Join(strings.Fields(text), " ")
}
