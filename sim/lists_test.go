package sim

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// declarations returns what the simulator's source declares: the values of its constants by the name of their type, and
// the names of its functions without parameters by the name of their result.
func declarations(t *testing.T) map[string][]string {
	t.Helper()
	found := map[string][]string{}
	typeName := func(e ast.Expr) string {
		name := sourceOf(e)
		return name[strings.LastIndex(name, ".")+1:]
	}
	internal, _ := filepath.Glob("internal/*/*.go")
	public, _ := filepath.Glob("plan/*.go")
	for _, name := range append(internal, public...) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv == nil && n.Type.Params.NumFields() == 0 && n.Type.Results.NumFields() == 1 {
					if of := n.Type.Results.List[0].Type; !strings.HasPrefix(sourceOf(of), "[]") {
						found[typeName(of)] = append(found[typeName(of)], n.Name.Name)
					}
				}
			case *ast.ValueSpec:
				if n.Type != nil && len(n.Values) == 1 {
					if value, err := strconv.Unquote(sourceOf(n.Values[0])); err == nil {
						found[typeName(n.Type)] = append(found[typeName(n.Type)], value)
					}
				}
			}
			return true
		})
	}
	return found
}

// sourceOf is types.ExprString, without the seconds that it takes to compile go/types.
func sourceOf(e ast.Expr) string {
	var text strings.Builder
	_ = printer.Fprint(&text, token.NewFileSet(), e) // a Builder does not fail
	return text.String()
}

// Whatever is declared is also listed, once. A feature or a checker that is not would never run.
func TestEverythingDeclaredIsListed(t *testing.T) {
	t.Parallel()
	declared := declarations(t)
	catalog := Options{}.catalog()
	for kind, list := range map[string]string{
		"Feature": "internal/workload/list.go", "Checker": "internal/check/list.go",
	} {
		text, err := os.ReadFile(list)
		if err != nil || len(declared[kind]) == 0 {
			t.Fatalf("%d of %s are declared; %v", len(declared[kind]), kind, err)
		}
		for _, name := range declared[kind] {
			if n := len(regexp.MustCompile(`(?m)^\s+(\w+\.)?`+name+`(\(\))?,`).FindAll(text, -1)); n != 1 {
				t.Errorf("%s has %d lines for %s, want 1", list, n, name)
			}
		}
	}
	listed := map[string][]string{}
	for _, m := range catalog.Marks {
		listed["Mark"] = append(listed["Mark"], string(m))
	}
	for _, kind := range catalog.Ops {
		listed["OpKind"] = append(listed["OpKind"], string(kind))
	}
	for _, f := range catalog.Faults {
		listed["FaultKind"] = append(listed["FaultKind"], string(f.Kind))
	}
	for kind, field := range map[string]string{"Mark": "Marks", "OpKind": "Ops", "FaultKind": "Faults"} {
		for _, value := range declared[kind] {
			if i := slices.Index(listed[kind], value); i < 0 {
				t.Errorf("the %s %q is declared; add it to the %s of its file", kind, value, field)
			} else if slices.Contains(listed[kind][i+1:], value) {
				t.Errorf("the %s %q is listed twice", kind, value)
			}
		}
		if len(declared[kind]) != len(listed[kind]) {
			t.Errorf("%d of %s are declared with their type, and %d are listed",
				len(declared[kind]), kind, len(listed[kind]))
		}
	}
}

// Each checker has a file that is named as it is.
func TestCheckersAreNamedLikeTheirFiles(t *testing.T) {
	for _, name := range Checkers() {
		file := filepath.Join("internal", "check", strings.ReplaceAll(name, "-", "_")+".go")
		if text, err := os.ReadFile(file); err != nil || !bytes.Contains(text, []byte(strconv.Quote(name))) {
			t.Errorf("the checker %q is not declared in %s", name, file)
		}
	}
}

// The checker of "not applied" names every query that only a shell asks. A new one must say what it does,
// or that it only reads.
func TestEveryWayInHasIntents(t *testing.T) {
	checker, err := os.ReadFile("internal/check/answers_not_applied.go")
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob("../core/replica/*.go")
	declaration := regexp.MustCompile(`(?m)^func \((\w+)\) fromShell\(`)
	found := 0
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, query := range declaration.FindAllSubmatch(text, -1) {
			found++
			if !regexp.MustCompile(`case [^:]*replica\.` + string(query[1]) + `[,:]`).Match(checker) {
				t.Errorf("intentsOf has no case for replica.%s", query[1])
			}
		}
	}
	if found == 0 {
		t.Error("no query of a shell was found")
	}
}
