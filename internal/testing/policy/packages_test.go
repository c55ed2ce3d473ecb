package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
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

// listed caches the results of goList by its arguments. These tests don't run in parallel.
var listed = map[string][]pkg{}

// trackTree makes go test's result cache depend on the whole repository. The cache sees neither what go list reads nor
// the change of directory in TestMain, so it would otherwise report an old pass.
var trackTree = sync.OnceValue(func() error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	return filepath.WalkDir(root, func(_ string, entry fs.DirEntry, _ error) error {
		if entry != nil && entry.IsDir() && entry.Name() == ".git" {
			return fs.SkipDir
		}
		return nil // other tests may remove their temporary files meanwhile
	})
})

func goList(t *testing.T, args ...string) []pkg {
	t.Helper()
	if err := trackTree(); err != nil {
		t.Fatal(err)
	}
	key := strings.Join(args, " ")
	if list, ok := listed[key]; ok {
		return list
	}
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
			listed[key] = list
			return list
		} else if err != nil {
			t.Fatal(err)
		}
		list = append(list, p)
	}
}

// checkedPackage is a package's source with its types, and without its tests.
type checkedPackage struct {
	fset       *token.FileSet
	files      []*ast.File
	pkg        *types.Package
	uses       map[*ast.Ident]types.Object
	selections map[*ast.SelectorExpr]*types.Selection
}

// typeCheck loads the package in a directory. It appends the planted code to the files that it is listed for.
func typeCheck(t *testing.T, dir string, planted map[string]string) checkedPackage {
	t.Helper()
	c := checkedPackage{fset: token.NewFileSet(), uses: map[*ast.Ident]types.Object{},
		selections: map[*ast.SelectorExpr]*types.Selection{}}
	p := goList(t, "./"+dir)[0]
	for _, name := range p.GoFiles {
		text, err := os.ReadFile(filepath.Join(p.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		f, err := parser.ParseFile(c.fset, name, string(text)+planted[name], parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		c.files = append(c.files, f)
	}
	conf := types.Config{Importer: exports(t, p.Imports...)}
	var err error
	c.pkg, err = conf.Check(p.ImportPath, c.fset, c.files, &types.Info{Uses: c.uses, Selections: c.selections})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c checkedPackage) fileAt(pos token.Pos) string { return c.fset.Position(pos).Filename }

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
