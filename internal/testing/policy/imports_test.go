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

// importRule lists what some code may import, in the format of the table in arch_test.go.
type importRule struct{ pkg, ours, modules, std string }

// packageRules has the rules for one package's code and for its tests.
type packageRules struct{ code, tests importRule }

// importRules returns the table in arch_test.go, by package.
func importRules() map[string]packageRules {
	rules := map[string]packageRules{}
	for _, r := range rooms {
		rules[r.name] = packageRules{
			code:  importRule{r.name, r.ours, r.modules, r.std},
			tests: importRule{r.name, r.ours + " " + r.tests + " " + r.name + " " + anyTest, r.modules + " " + r.tests, ""},
		}
	}
	return rules
}

// Every package is in the table, and imports only what the table allows.
func TestImports(t *testing.T) {
	module, packages := ours(t)
	rules := importRules()
	for name, r := range rules {
		p, ok := packages[name]
		if !ok {
			t.Errorf("arch_test.go lists %s, which doesn't exist", name)
		}
		for _, imp := range p.Imports {
			if why := r.code.refuses(module, imp); why != "" {
				t.Errorf("%s imports %s: %s", name, imp, why)
			}
		}
		for _, imp := range append(p.TestImports, p.XTestImports...) {
			if why := r.tests.refuses(module, imp); why != "" {
				t.Errorf("a test of %s imports %s: %s", name, imp, why)
			}
		}
	}
	for name := range packages {
		if _, isListed := rules[name]; !isListed {
			t.Errorf("%s is not in internal/testing/policy/arch_test.go: a new package, or a new import between packages, needs a line there and an ADR", name)
		}
	}
}

// refuses returns the reason why r forbids importing imp, or "" if r allows it.
func (r importRule) refuses(module, imp string) string {
	if imp == "C" || imp == "plugin" {
		return "cgo and plugins are not allowed"
	}
	if own, ok := strings.CutPrefix(imp, module+"/"); ok {
		isShared := own == sharedReader && r.std == "" && !strings.HasPrefix(r.pkg, "linearizability")
		if !isShared && !slices.Contains(strings.Fields(r.ours), own) {
			return "it may import of ours: " + orNothing(r.ours)
		}
		return ""
	}
	if first, _, _ := strings.Cut(imp, "/"); strings.Contains(first, ".") {
		for m := range strings.FieldsSeq(r.modules) {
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

// Each file under tools/testdata/arch/imports names a package in its first line, and marks the imports that this
// package's rule must reject.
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
		importer := strings.TrimSpace(strings.TrimPrefix(file.Comments[0].Text(), "planted in: "))
		r, ok := importRules()[importer]
		if !ok {
			t.Fatalf("%s: there is no package %q", name, importer)
		}
		for _, spec := range file.Imports {
			imp, _ := strconv.Unquote(spec.Path.Value)
			want := spec.Comment != nil && strings.HasPrefix(spec.Comment.Text(), "want refused")
			if got := r.code.refuses(module, imp); want != (got != "") {
				t.Errorf("%s: %s in %s: want refused %v, got %q",
					fset.Position(spec.Pos()), imp, importer, want, got)
			}
		}
	}
}

// No binary contains test support code.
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
