package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// The plain and the slow tier each count as one part. All other parts are nightly.
const (
	plain = "plain"
	slow  = "slow"
)

// test is a test, a fuzz test or an example with an Output comment.
type test struct {
	dir, name string
	part      string
	again     []string // the nightly parts that also run it
}

// testIndex describes the tests found in the Go files of a source tree.
type testIndex struct {
	tests    []test   // the tests of the main module
	modules  []string // directories of the other modules, which cannot import tier
	tagged   []string // packages in those modules that have tests outside the plain tier
	problems []string // places where a test could silently fail to run

	tree  fs.FS
	files *token.FileSet
}

func indexTests(tree fs.FS) (*testIndex, error) {
	s := &testIndex{tree: tree, files: token.NewFileSet()}
	return s, fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case entry.IsDir():
			if _, err := fs.Stat(tree, name+"/go.mod"); err == nil {
				s.modules = append(s.modules, name)
			}
		case strings.HasSuffix(name, ".go") && name != "internal/testing/tier/tier.go":
			return s.readFile(name)
		}
		return nil
	})
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)(\P{Ll}|$)`)

func isTest(f *ast.FuncDecl) bool {
	return f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain"
}

func (s *testIndex) readFile(name string) error {
	text, err := fs.ReadFile(s.tree, name)
	isTestFile := strings.HasSuffix(name, "_test.go")
	if err != nil || (!isTestFile && !strings.Contains(string(text), `"testing"`)) {
		return err
	}
	file, err := parser.ParseFile(s.files, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	part := s.firstTier(name)
	isBuilt := s.isBuiltWith(name, "nightly")
	inOtherModule := slices.ContainsFunc(s.modules, func(dir string) bool { return strings.HasPrefix(name, dir+"/") })
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !isTestFile || !ok || !isTest(f) {
			s.findHiddenSkips(decl)
			continue
		}
		t := s.readTest(f, test{dir: path.Dir(name), name: f.Name.Name, part: part})
		isLeftOut := !inOtherModule && part == "" && (t.part == "" || t.part == slow)
		if !isBuilt || isLeftOut {
			s.addProblem(f, "the file's build constraint keeps %s out of its tier", t.name)
		}
		if !inOtherModule {
			s.tests = append(s.tests, t)
		} else if part != plain {
			s.tagged = append(s.tagged, t.dir)
		}
	}
	for _, example := range doc.Examples(file) {
		if example.Output == "" && !example.EmptyOutput {
			s.addProblem(example.Code, "Example%s has no Output comment, so it never runs", example.Name)
		}
	}
	return nil
}

// firstTier returns the lower of the tiers plain and slow that builds the file, or "" if neither does.
func (s *testIndex) firstTier(name string) string {
	for _, tier := range []string{plain, slow} {
		if s.isBuiltWith(name, tier) {
			return tier
		}
	}
	return ""
}

// isBuiltWith reports whether CI's machines build the file with this tag.
func (s *testIndex) isBuiltWith(name, tag string) bool {
	ci := build.Context{GOOS: "linux", GOARCH: "amd64", BuildTags: []string{tag},
		ReleaseTags: build.Default.ReleaseTags, JoinPath: path.Join,
		OpenFile: func(name string) (io.ReadCloser, error) { return s.tree.Open(name) }}
	matches, err := ci.MatchFile(path.Split(name))
	return matches && err == nil
}

// readTest sets the tier of t from the calls in the function's top-level statements.
func (s *testIndex) readTest(f *ast.FuncDecl, t test) test {
	for _, statement := range f.Body.List {
		var name, part string
		if e, ok := statement.(*ast.ExprStmt); ok {
			name = calledName(e.X)
			part = lastLiteral(e.X)
		}
		switch {
		case name == "tier.Slow":
			t.part = slow
		case name == "tier.Nightly" && part != "":
			t.part = part
		case name == "tier.Again" && part != "":
			t.again = append(t.again, part)
		default:
			s.findHiddenSkips(statement)
		}
	}
	return t
}

var (
	tierCall = regexp.MustCompile(`^tier\.(Slow|Nightly|Again)$`)
	skipCall = regexp.MustCompile(`\.Skip(f|Now)?$`)
)

// findHiddenSkips reports each call under node that could skip a test without CI noticing.
func (s *testIndex) findHiddenSkips(node ast.Node) {
	if f, ok := node.(*ast.FuncDecl); ok && slices.ContainsFunc(f.Type.Params.List, maySkip) {
		return
	}
	for n := range ast.Preorder(node) {
		switch name := calledName(n); {
		case tierCall.MatchString(name):
			s.addProblem(n, "CI cannot see this %s: call it in the test's own body, and write out the part", name)
		case skipCall.MatchString(name):
			s.addProblem(n, "nobody would notice this skip: name a tier, or call tier.Lacks")
		}
	}
}

// maySkip reports whether a parameter is a benchmark, or rapid's T, which skips only one generated step.
func maySkip(parameter *ast.Field) bool {
	pointer, ok := parameter.Type.(*ast.StarExpr)
	return ok && slices.Contains([]string{"testing.B", "rapid.T"}, dottedName(pointer.X))
}

func (s *testIndex) addProblem(at ast.Node, format string, args ...any) {
	s.problems = append(s.problems, fmt.Sprintf("%s: %s", s.files.Position(at.Pos()), fmt.Sprintf(format, args...)))
}

// calledName returns "a.b" for the call a.b(…), and "" for a node that is not a call.
func calledName(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		return dottedName(call.Fun)
	}
	return ""
}

func dottedName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return dottedName(e.X) + "." + e.Sel.Name
	}
	return ""
}

// lastLiteral returns "b" for the call f(a, "b").
func lastLiteral(e ast.Expr) string {
	if call, ok := e.(*ast.CallExpr); ok && len(call.Args) > 0 {
		if literal, ok := call.Args[len(call.Args)-1].(*ast.BasicLit); ok {
			return strings.Trim(literal.Value, `"`)
		}
	}
	return ""
}
