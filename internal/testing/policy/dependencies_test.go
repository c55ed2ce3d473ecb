package policy

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// All go.mods ask directly only for what docs/internals/dependencies.md lists, and agree where they must.
// (That modernc.org/libc is the driver's: TestLibcIsTheDrivers in realnet/sqlite.)
func TestDependencies(t *testing.T) {
	page, err := os.ReadFile("docs/internals/dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	product := goMod(t, "go.mod")
	tools := goMod(t, "tools/go.mod")
	compare := goMod(t, "cmd/parleybench/compare/go.mod")
	for _, f := range product.faults() {
		t.Errorf("go.mod: %s", f)
	}
	for _, m := range []struct {
		file string
		mod  modFile
	}{{"go.mod", product}, {"tools/go.mod", tools}, {"cmd/parleybench/compare/go.mod", compare}} {
		for path, version := range m.mod.direct() {
			if path != product.Module.Path && !strings.Contains(string(page), "| "+path+" | "+version+" |") {
				t.Errorf("%s asks for %s %s: docs/internals/dependencies.md has no line for it", m.file, path, version)
			}
		}
	}
	if got, want := tools.direct()[protobuf], product.direct()[protobuf]; got != want {
		t.Errorf("tools/go.mod has %s %s, go.mod %s", protobuf, got, want)
	}
	for line := range strings.SplitSeq(string(page), "\n") {
		cells := strings.Split(line, " | ")
		path := strings.TrimPrefix(cells[0], "| ")
		if len(cells) < 4 || !strings.Contains(path, ".") || slices.ContainsFunc([]modFile{product, tools, compare},
			func(m modFile) bool { return m.direct()[path] == cells[1] }) {
			continue
		}
		t.Errorf("docs/internals/dependencies.md lists %s %s: no go.mod asks for it", path, cells[1])
	}
	if planted := goMod(t, "tools/testdata/arch/go.mod.planted").faults(); len(planted) != 2 {
		t.Errorf("of a replace and a tool planted, found %q", planted)
	}
}

const protobuf = "google.golang.org/protobuf"

type modFile struct {
	Module  struct{ Path string }
	Require []struct {
		Path, Version string
		Indirect      bool
	}
	Replace []any
	Tool    []struct{ Path string }
}

func goMod(t *testing.T, file string) (m modFile) {
	t.Helper()
	out, err := exec.Command("go", "mod", "edit", "-json", file).Output()
	if err == nil {
		err = json.Unmarshal(out, &m)
	}
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return m
}

func (m modFile) direct() map[string]string {
	versions := map[string]string{}
	for _, r := range m.Require {
		if !r.Indirect || slices.ContainsFunc(m.Tool, func(t struct{ Path string }) bool { return t.Path == r.Path }) {
			versions[r.Path] = r.Version
		}
	}
	return versions
}

func (m modFile) faults() (list []string) {
	if len(m.Replace) > 0 {
		list = append(list, "a replace: whoever installs Parley would not get it")
	}
	if len(m.Tool) > 0 {
		list = append(list, "a tool: tools have a module of their own")
	}
	return list
}
