package helppage

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// envVarPattern matches the name of an environment variable in Go source, either as the argument of a lookup or in any
// string with a known prefix.
var envVarPattern = regexp.MustCompile(`(?:[gG]etenv|LookupEnv)\("(\w+)"|"((?:PARLEYD?|XDG|AWS|LC)_[A-Z_]+)"`)

// MissingVariables returns the environment variables that the Go files under dirs read but help doesn't mention.
func MissingVariables(t testing.TB, tree fs.FS, help string, dirs ...string) (missing []string) {
	t.Helper()
	mentioned := regexp.MustCompile(`\w+`).FindAllString(help, -1)
	visit := func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.Name() == "testdata" || (e.IsDir() && strings.HasSuffix(name, "test")):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		for line := range strings.Lines(string(source)) {
			if !strings.Contains(line, `"`) || (!strings.Contains(line, "_") && !strings.Contains(line, `nv("`)) {
				continue // skip the slow regular expression
			}
			for _, m := range envVarPattern.FindAllStringSubmatch(line, -1) {
				if !slices.Contains(mentioned, m[1]+m[2]) {
					missing = append(missing, m[1]+m[2])
				}
			}
		}
		return err
	}
	for _, dir := range dirs {
		if err := fs.WalkDir(tree, dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// MissingExitCodes returns the integer constants in a Go file whose names start with prefix and whose values don't
// start any line of help.
func MissingExitCodes(t testing.TB, tree fs.FS, help, file, prefix string) (missing []string) {
	t.Helper()
	source, err := fs.ReadFile(tree, file)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for node := range ast.Preorder(parsed) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 || !strings.HasPrefix(spec.Names[0].Name, prefix) {
			continue
		}
		if number, ok := spec.Values[0].(*ast.BasicLit); ok && number.Kind == token.INT {
			found++
			if !regexp.MustCompile(`(?m)^ *` + number.Value + `  \S`).MatchString(help) {
				missing = append(missing, spec.Names[0].Name)
			}
		}
	}
	if found == 0 {
		t.Fatalf("%s has no exit codes", file)
	}
	return missing
}
