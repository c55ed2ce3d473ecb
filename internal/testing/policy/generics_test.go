package policy

// Go compiles the methods of every instantiation of a generic type again in each package that can reach it, even through
// private fields, and whether or not the package calls them. A generic type with many instantiations inside a widely
// imported type such as chat.State therefore slows down most of the build.

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// maxRecompiledMethods limits the methods that one package compiles for a generic type of another package.
const maxRecompiledMethods = 100

// higherLimits lists the exceptions. The methods of versioned are a few lines each, and only the simulator reaches them.
var higherLimits = map[string]int{"sim/internal/chatmodel.versioned": 220}

// genericMethod matches a line of "go tool nm" and captures the receiver's package and type. Every method has such a
// symbol, because Go adds one with a pointer receiver for each method with a value receiver.
var genericMethod = regexp.MustCompile(` T ([\w./-]+)\.\(\*(\w+)\[`)

// recompiledTypes describes the generic types of a module that exceed their limit in a compiled package.
func recompiledTypes(t *testing.T, module string, p pkg) (found []string) {
	t.Helper()
	methods := map[string]int{}
	for line := range strings.Lines(proctest.Output(t, exec.Command("go", "tool", "nm", p.Export))) {
		m := genericMethod.FindStringSubmatch(line)
		if m != nil && strings.HasPrefix(m[1], module+"/") && m[1] != p.ImportPath {
			methods[m[1]+"."+m[2]]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(methods)) {
		if methods[name] > max(maxRecompiledMethods, higherLimits[strings.TrimPrefix(name, module+"/")]) {
			found = append(found, fmt.Sprintf("%s compiles %d methods of %s: turn them into functions",
				p.ImportPath, methods[name], name))
		}
	}
	return found
}

// No generic type has its methods compiled many times over in its importers. The packages in this list reach the state
// of the server, the clients and the simulator between them.
func TestGenericMethodsAreNotRecompiled(t *testing.T) {
	tier.Slow(t)
	for _, p := range goList(t, "-export", "./cmd/parley/internal/demo", "./cmd/parley/internal/verbs",
		"./cmd/parleyd/internal/serve", "./realnet", "./realnet/web", "./sim", "./sim/internal/workload") {
		for _, problem := range recompiledTypes(t, p.Module.Path, p) {
			t.Error(problem)
		}
	}
}

// The check finds a generic type that an importer reaches only through private fields.
func TestPlantedGenericMethodsAreFound(t *testing.T) {
	tier.Slow(t)
	var fields strings.Builder
	for i := range maxRecompiledMethods + 1 {
		fmt.Fprintf(&fields, "table%d set[[%[1]d]int]\n", i)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module planted\ngo 1.27",
		"state/state.go": "package state\ntype set[T any] []T\nfunc (s set[T]) size() int { return len(s) }\n" +
			"type State struct {\n" + fields.String() + "}",
		"user/user.go": "package user\nimport \"planted/state\"\nvar Current *state.State",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	archive := proctest.Output(t, exec.Command("go", "list", "-C", dir, "-export", "-f={{.Export}}", "./user"))
	got := recompiledTypes(t, "planted", pkg{ImportPath: "planted/user", Export: strings.TrimSpace(archive)})
	if len(got) != 1 || !strings.Contains(got[0], "planted/state.set") {
		t.Errorf("found %q, want planted/state.set", got)
	}
}
