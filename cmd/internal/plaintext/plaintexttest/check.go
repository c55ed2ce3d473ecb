// Package plaintexttest checks a plaintext.Catalog against the source code.
package plaintexttest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"parley/cmd/internal/plaintext"
)

// Check fails the test if an entry is malformed, is shadowed by an earlier entry, or rewords a message that no longer
// appears in the Go files below dirs. It ignores tests and []plaintext.Wording literals.
func Check(t *testing.T, c plaintext.Catalog, dirs ...string) {
	t.Helper()
	messages := map[string]bool{}
	for _, dir := range dirs {
		if err := collect(dir, messages); err != nil {
			t.Fatal(err)
		}
	}
	for i, w := range c.Wordings {
		if !messages[shape(w.Released)] {
			t.Errorf("no message in the source code matches %q", w.Released)
		}
		count := len(plaintext.Placeholder.FindAllString(strings.ReplaceAll(w.Released, "%%", ""), -1))
		for _, parts := range plaintext.Reference.FindAllStringSubmatch(w.Terminal, -1) {
			position, _ := strconv.Atoi(parts[1])
			isKnown := parts[2] == "" || parts[2] == "message" || c.Filters[parts[2]] != nil
			if position < 1 || position > count || !isKnown {
				t.Fatalf("%q has the invalid reference %s", w.Terminal, parts[0])
			}
		}
		sample := Sample(w.Released)
		alone := plaintext.Catalog{Wordings: c.Wordings[i:], Filters: c.Filters}
		if got, want := c.Reword(sample), alone.Reword(sample); got != want {
			t.Errorf("an earlier entry rewords %q as %q, want %q", sample, got, want)
		}
	}
}

// Sample returns an instance of a released message.
func Sample(released string) string {
	text := plaintext.Placeholder.ReplaceAllStringFunc(strings.ReplaceAll(released, "%%", "\x00"), func(verb string) string {
		if strings.HasSuffix(verb, "q") {
			return `"2"`
		}
		return "2"
	})
	return strings.ReplaceAll(text, "\x00", "%")
}

// shape replaces every placeholder with %s.
func shape(message string) string { return plaintext.Placeholder.ReplaceAllString(message, "%s") }

// collect adds the shape of every string literal and concatenation below dir to messages.
func collect(dir string, messages map[string]bool) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.CompositeLit:
				return !isWordingList(node)
			case *ast.BasicLit, *ast.BinaryExpr:
				messages[shape(flatten(node))] = true
			}
			return true
		})
		return nil
	})
}

// isWordingList reports whether literal is a []plaintext.Wording, whose entries must not vouch for themselves.
func isWordingList(literal *ast.CompositeLit) bool {
	list, ok := literal.Type.(*ast.ArrayType)
	if !ok {
		return false
	}
	element, ok := list.Elt.(*ast.SelectorExpr)
	return ok && element.Sel.Name == "Wording"
}

// flatten returns the text of a string literal or concatenation, with %s for any other operand.
func flatten(node ast.Node) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(node.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if node.Op == token.ADD {
			return flatten(node.X) + flatten(node.Y)
		}
	}
	return "%s"
}
