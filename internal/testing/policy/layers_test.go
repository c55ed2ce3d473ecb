package policy

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

// Imports between subtrees go one way.
func TestImportsFollowLayers(t *testing.T) {
	module, packages := ours(t)
	for name, p := range packages {
		for _, problem := range layerViolations(module, name, p) {
			t.Error(problem)
		}
	}
	for name, allowed := range testsAgainstLayers {
		imports := slices.Concat(packages[name].TestImports, packages[name].XTestImports)
		for imp := range strings.FieldsSeq(allowed) {
			if !slices.Contains(imports, module+"/"+imp) {
				t.Errorf("the tests of %s no longer import %s: remove it from testsAgainstLayers", name, imp)
			}
		}
	}
}

// The layer check reports planted imports that go up or sideways. The exceptions for tests apply only to tests.
func TestLayersRejectPlantedImports(t *testing.T) {
	module, _ := ours(t)
	for _, c := range []struct {
		name     string
		planted  pkg
		rejected bool
	}{
		{"internal/text/markup", pkg{Imports: []string{"parley/realnet/emoji"}}, true},
		{"internal/text/markup", pkg{TestImports: []string{"parley/realnet"}}, true},
		{"internal/text/markup", pkg{XTestImports: []string{"parley/realnet"}}, true},
		{"core/raft", pkg{Imports: []string{"parley/internal/testing/tier"}}, true},
		{"realnet", pkg{Imports: []string{"parley/sim/plan"}}, true},
		{"sim", pkg{Imports: []string{"parley/realnet/wire"}}, true},
		{"realnet", pkg{Imports: []string{"parley/internal/backup/backuplog"}}, true},
		{"internal/text/markup", pkg{Imports: []string{"parley/internal/daemon"}}, true},
		{"internal/backup/backuplog", pkg{Imports: []string{"parley/internal/daemon"}}, true},
		{"internal/server/logtap", pkg{Imports: []string{"parley/realnet"}}, true},
		{"internal/daemon", pkg{Imports: []string{"parley/internal/terminal/shell"}}, true},
		{"internal/daemon", pkg{Imports: []string{"parley/internal/backup/backuplog", "parley/realnet"}}, false},
		{"realnet", pkg{Imports: []string{"parley/internal/server/logtap"}}, false},
		{"unlisted", pkg{}, true},
		{"sim", pkg{TestImports: []string{"parley/realnet/wire"}}, false},
		{"core/raft", pkg{TestImports: []string{"parley/internal/testing/tier"}}, false},
		{"realnet", pkg{Imports: []string{"os", "parley/internal/sys/host", "parley/realnet/wire"}}, false},
	} {
		if got := layerViolations(module, c.name, c.planted); (len(got) > 0) != c.rejected {
			t.Errorf("%s with %+v: got %q, want rejected %t", c.name, c.planted, got, c.rejected)
		}
	}
}

// layerViolations describes each import of a package that goes against layers.
func layerViolations(module, name string, p pkg) (problems []string) {
	from := subtreeOf(name)
	if layers[from] == 0 {
		return []string{fmt.Sprintf("%s is a new top-level directory: add it to layers in arch_test.go", from)}
	}
	check := func(importer string, imports, exceptions []string) {
		for _, imp := range imports {
			imp, isOurs := strings.CutPrefix(imp, module+"/")
			to := subtreeOf(imp)
			isAllowed := to == from || layers[to] < layers[from] || slices.Contains(exceptions, imp)
			if isOurs && !isAllowed {
				problems = append(problems, fmt.Sprintf("%s imports %s, but %s is not in a layer below %s",
					importer, imp, to, from))
			}
		}
	}
	check(name, p.Imports, nil)
	exceptions := strings.Fields(anyTest + " " + testsAgainstLayers[name])
	check("a test of "+name, slices.Concat(p.TestImports, p.XTestImports), exceptions)
	return problems
}

// subtreeOf returns the deepest entry of layers that contains a package, or else its top-level directory.
func subtreeOf(name string) string {
	for layers[name] == 0 && strings.Contains(name, "/") {
		name = path.Dir(name)
	}
	return name
}
