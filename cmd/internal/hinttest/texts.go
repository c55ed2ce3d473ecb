// Package hinttest checks that the commands mentioned in hints and in the manual are valid for parley and parleyd. It
// also extracts a command from a printed hint so that a test can run it.
package hinttest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Form classifies a text, which determines how strictly its commands are checked.
type Form uint8

// The forms of text.
const (
	Hint Form = iota // prose that says what to run; each command must be complete
	Help             // prose that may mention a command without its arguments
	Span             // a Markdown code span; must be complete unless it has no arguments
	Line             // a shell command line
)

// Text is a string literal from the source code, or a piece of code from the manual.
type Text struct {
	Place string // file:line, relative to the repository root
	Form  Form
	Text  string
}

// Texts collects the texts from the repository rooted at top.
func Texts(t testing.TB, top string) (texts []Text) {
	t.Helper()
	tree := os.DirFS(top)
	for _, root := range []string{"README.md", "docs", "cmd/parley", "cmd/parleyd", "core", "realnet",
		"internal/backup", "internal/daemon", "internal/health", "internal/server", "internal/slack", "internal/terminal",
		"cmd/parleystorm/README.md", "linearizability/README.md", "sim/README.md"} {
		err := fs.WalkDir(tree, root, func(path string, e fs.DirEntry, err error) error {
			code := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") &&
				!strings.HasSuffix(path, ".pb.go")
			switch {
			case err != nil:
				return err
			case e.IsDir() && slices.Contains([]string{"testdata", "browser", "realnettest"}, e.Name()):
				return fs.SkipDir
			case !code && filepath.Ext(path) != ".md":
				return nil
			}
			source, err := fs.ReadFile(tree, path)
			texts = append(texts, TextsOf(t, path, string(source))...)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

// TextsOf collects the texts from one Go or Markdown file.
func TextsOf(t testing.TB, path, source string) []Text {
	t.Helper()
	if filepath.Ext(path) == ".md" {
		return manualTexts(path, source)
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var texts []Text
	var visit func(ast.Node, Form)
	visit = func(top ast.Node, form Form) {
		ast.Inspect(top, func(n ast.Node) bool {
			if form != Help && isHelp(n) {
				visit(n, Help)
				return false
			}
			text, others, ok := stringValue(n)
			if command, is := serverDirCommand(n); is {
				text = command
				ok = true
			}
			if ok {
				texts = append(texts,
					splitExamples(Text{fmt.Sprintf("%s:%d", path, files.Position(n.Pos()).Line), form, text})...)
			}
			for _, other := range others {
				visit(other, form)
			}
			return !ok
		})
	}
	visit(file, Hint)
	return texts
}

// serverDirCommand returns the result of a call such as dir.Command("parleyd recover"), which appends --data.
func serverDirCommand(n ast.Node) (command string, ok bool) {
	call, isCall := n.(*ast.CallExpr)
	if !isCall || len(call.Args) != 1 {
		return "", false
	}
	if method, is := call.Fun.(*ast.SelectorExpr); !is || method.Sel.Name != "Command" {
		return "", false
	}
	text, others, _ := stringValue(call.Args[0])
	return text + " --data " + runtimeValue, len(others) == 0 && strings.HasPrefix(text, "parleyd ")
}

var helpName = regexp.MustCompile(`^(Long|Short|Example|Agent|short|help|examples|\w*Usage|\w*Var|Bool)$`)

// isHelp reports whether a node sets a help text, or defines a flag.
func isHelp(n ast.Node) bool {
	var name ast.Expr
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		name = n.Key
	case *ast.AssignStmt:
		name = n.Lhs[0]
	case *ast.ValueSpec:
		name = n.Names[0]
	case *ast.CallExpr:
		name = n.Fun
		if len(n.Args) < 3 {
			return false
		}
	}
	if field, ok := name.(*ast.SelectorExpr); ok {
		name = field.Sel
	}
	id, ok := name.(*ast.Ident)
	return ok && helpName.MatchString(id.Name)
}

// stringValue returns the value of a string literal or concatenation. Operands that aren't literals are replaced by
// runtimeValue and returned in others.
func stringValue(n ast.Node) (text string, others []ast.Node, ok bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, nil, err == nil && n.Kind == token.STRING
	case *ast.BinaryExpr:
		if n.Op != token.ADD {
			break
		}
		for _, operand := range []ast.Node{n.X, n.Y} {
			part, more, is := stringValue(operand)
			if !is {
				part = runtimeValue
				more = []ast.Node{operand}
			}
			text += part
			others = append(others, more...)
		}
		return text, others, true
	}
	return "", nil, false
}

// runtimeValue is the placeholder for a part of a string that is known only at run time.
const runtimeValue = "%v"

// splitExamples separates the indented command lines of a help text from its prose.
func splitExamples(t Text) (texts []Text) {
	if t.Form != Help {
		return []Text{t}
	}
	prose := ""
	for line := range strings.Lines(t.Text) {
		if command, _, table := strings.Cut(strings.TrimSpace(line), "   "); !strings.HasPrefix(line, "  parley") {
			prose += line
		} else if table {
			texts = append(texts, Text{t.Place, Span, command})
		} else {
			texts = append(texts, Text{t.Place, Line, command})
		}
	}
	return append(texts, Text{t.Place, Help, prose})
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

func manualTexts(path, source string) (texts []Text) {
	inBlock := false
	for i, line := range strings.Split(source, "\n") {
		place := fmt.Sprintf("%s:%d", path, i+1)
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			inBlock = !inBlock
		case inBlock:
			texts = append(texts, Text{place, Line, line})
		default:
			for _, m := range codeSpan.FindAllStringSubmatch(line, -1) {
				texts = append(texts, Text{place, Span, strings.ReplaceAll(m[1], `\|`, "|")})
			}
		}
	}
	return texts
}
