package policy

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// Who may import whom.
func TestImports(t *testing.T) {
	module, packages := ours(t)
	known := map[string]bool{}
	for _, r := range rooms {
		known[r.name] = true
		p, ok := packages[r.name]
		if !ok {
			t.Errorf("the table has %s, the tree has not", r.name)
		}
		for _, imp := range p.Imports {
			if why := r.refuses(module, imp); why != "" {
				t.Errorf("%s imports %s: %s", r.name, imp, why)
			}
		}
		tests := room{name: r.name, ours: r.ours + " " + r.tests + " " + r.name + " " + anyTest,
			modules: r.modules + " " + r.tests}
		for _, imp := range append(p.TestImports, p.XTestImports...) {
			if why := tests.refuses(module, imp); why != "" {
				t.Errorf("a test of %s imports %s: %s", r.name, imp, why)
			}
		}
	}
	for name := range packages {
		if !known[name] {
			t.Errorf("%s is not in internal/testing/policy/arch_test.go: a new package, or a new import between packages, needs a line there and an ADR", name)
		}
	}
}

// refuses says why r may not import imp, or nothing.
func (r room) refuses(module, imp string) string {
	if imp == "C" || imp == "plugin" {
		return "not in this house"
	}
	if own, ok := strings.CutPrefix(imp, module+"/"); ok {
		isShared := own == sharedReader && r.std == "" && !strings.HasPrefix(r.name, "linearizability")
		if !isShared && !slices.Contains(strings.Fields(r.ours), own) {
			return "it may import of ours: " + orNothing(r.ours)
		}
		return ""
	}
	if first, _, _ := strings.Cut(imp, "/"); strings.Contains(first, ".") {
		for _, m := range strings.Fields(r.modules) {
			if imp == m || strings.HasPrefix(imp, m+"/") {
				return ""
			}
		}
		return "it may import of other modules: " + orNothing(r.modules)
	}
	if r.std != "" && !slices.Contains(strings.Fields(r.std), imp) {
		return "it may import of the standard library: " + strings.Join(strings.Fields(r.std), " ")
	}
	return ""
}

func orNothing(s string) string {
	if s == "" {
		return "nothing"
	}
	return s
}

// Each file under tools/testdata/arch/imports says in its first line for which room it was written, and
// marks the imports that this room must refuse.
func TestImportBansBite(t *testing.T) {
	tier.Slow(t)
	module, _ := ours(t)
	files, _ := filepath.Glob("tools/testdata/arch/imports/*.go")
	if len(files) == 0 {
		t.Fatal("no planted imports")
	}
	for _, name := range files {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, name, nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		of := strings.TrimPrefix(file.Comments[0].Text(), "room: ")
		i := slices.IndexFunc(rooms, func(r room) bool { return r.name == strings.TrimSpace(of) })
		if i < 0 {
			t.Fatalf("%s: there is no room %q", name, of)
		}
		for _, spec := range file.Imports {
			imp, _ := strconv.Unquote(spec.Path.Value)
			want := spec.Comment != nil && strings.HasPrefix(spec.Comment.Text(), "want refused")
			if got := rooms[i].refuses(module, imp); want != (got != "") {
				t.Errorf("%s: %s in %s: want refused %v, got %q",
					fset.Position(spec.Pos()), imp, rooms[i].name, want, got)
			}
		}
	}
}

// No binary contains what is for tests.
func TestBinariesAreFreeOfTests(t *testing.T) {
	tier.Slow(t)
	module, packages := ours(t)
	for name := range packages {
		if !strings.HasPrefix(name, "cmd/") || strings.Contains(name, "/internal/") || slices.Contains(testOnly, name) {
			continue // the programs bring those along
		}
		for _, p := range goList(t, "-deps", "./"+name) {
			if bad := forTests(module, p.ImportPath); bad {
				t.Errorf("%s contains %s", name, p.ImportPath)
			}
		}
	}
	for _, planted := range []string{"testing", module + "/realnet/realnettest", rapid, goCmp + "/cmp"} {
		if !forTests(module, planted) {
			t.Errorf("%s passes as fit for a binary", planted)
		}
	}
}

func forTests(module, imp string) bool {
	imp = strings.TrimPrefix(imp, module+"/")
	return slices.ContainsFunc(testOnly, func(x string) bool { return imp == x || strings.HasPrefix(imp, x+"/") })
}
