package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// TestMain goes to the top of the repository, where all paths of these tests begin.
func TestMain(m *testing.M) {
	if err := os.Chdir("../../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// pkg is what go list says about a package.
type pkg struct {
	ImportPath, Dir, Name, Export string
	GoFiles, TestGoFiles          []string
	Imports                       []string
	TestImports, XTestImports     []string
	Standard                      bool
	Module                        *struct{ Path string }
}

func goList(t *testing.T, args ...string) []pkg {
	t.Helper()
	fields := "-json=ImportPath,Dir,Name,Export,GoFiles,TestGoFiles,Imports,TestImports,XTestImports,Standard,Module"
	cmd := exec.Command("go", append([]string{"list", fields}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list %s: %v", strings.Join(args, " "), err)
	}
	var list []pkg
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return list
		} else if err != nil {
			t.Fatal(err)
		}
		list = append(list, p)
	}
}

// ours are the packages of the module by their name in it.
func ours(t *testing.T) (module string, byName map[string]pkg) {
	t.Helper()
	byName = map[string]pkg{}
	for _, p := range goList(t, "-tags=nightly", "./...") {
		module = p.Module.Path
		byName[strings.TrimPrefix(p.ImportPath, module+"/")] = p
	}
	return module, byName
}

// Every package says in one place what it is.
func TestOnePackageDoc(t *testing.T) {
	tier.Slow(t)
	_, packages := ours(t)
	for name, p := range packages {
		files := p.GoFiles
		if len(files) == 0 { // the package contains only tests
			files = p.TestGoFiles
		}
		var docs []string
		for _, f := range files {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, f), nil,
				parser.PackageClauseOnly|parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			if file.Doc != nil && !ast.IsGenerated(file) {
				docs = append(docs, f)
			}
		}
		if len(docs) != 1 {
			t.Errorf("%s: %d files with a package doc %v, want one", name, len(docs), docs)
		}
	}
}
