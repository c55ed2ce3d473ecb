package policy

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/testing/refpage"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/errors.md anew")

var (
	// quotedCode is an error code as a string of Go or JavaScript.
	quotedCode = regexp.MustCompile("[\"'`](E_[A-Z_]*[A-Z])[\"'`]")

	// explanation is the comment of an error code: its name, what it means, the outcome, and what to do next.
	explanation = regexp.MustCompile(
		`(?s)^(\w+) means that (.+\.)\n(Rejected|Not applied|Unknown|Not applied or unknown|Lost): (.+\.)\n$`,
	)
)

const explanationForm = "\t// NAME means that WHAT HAS HAPPENED.\n\t// Rejected|Not applied|Unknown|Not applied or unknown|Lost: WHAT TO DO."

// errorCodes collects the codes of a tree of sources.
type errorCodes struct {
	used   map[string]string   // by code: a file that has it as a string
	rows   map[string][]string // by code: its row of the reference
	faults []string
}

// readErrorCodes reads the product's sources in tree. The simulator and the judge only repeat the codes of the product.
func readErrorCodes(t *testing.T, tree fs.FS) errorCodes {
	c := errorCodes{used: map[string]string{}, rows: map[string][]string{}}
	err := fs.WalkDir(tree, ".", func(name string, e fs.DirEntry, err error) error {
		switch top, _, _ := strings.Cut(name, "/"); {
		case err != nil:
			return err
		case e.IsDir() && (e.Name() == "testdata" || e.Name() == "node_modules" ||
			!slices.Contains([]string{".", "cmd", "core", "internal", "realnet"}, top)):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go") || (path.Ext(name) != ".go" && path.Ext(name) != ".js"):
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		return c.readFile(name, string(source))
	})
	if err != nil {
		t.Fatal(err)
	}
	for code, name := range c.used {
		if c.rows[code] == nil {
			c.faults = append(c.faults, fmt.Sprintf("%s has %s, which no comment explains", name, code))
		}
	}
	for code := range c.rows {
		if c.used[code] == "" {
			c.faults = append(c.faults, code+" is explained, but no file has it")
		}
	}
	slices.Sort(c.faults)
	return c
}

var declaresCode = regexp.MustCompile(`= "E_|// E_`)

func (c *errorCodes) readFile(name, source string) error {
	if !strings.Contains(source, "E_") {
		return nil
	}
	for _, m := range quotedCode.FindAllStringSubmatch(source, -1) {
		c.used[m[1]] = name
	}
	if path.Ext(name) != ".go" || !declaresCode.MatchString(source) {
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	constants := codeConstants(file)
	for _, comment := range file.Comments {
		m := explanation.FindStringSubmatch(comment.Text())
		if m == nil {
			continue
		}
		// A comment belongs to a constant. For a code that only the page's scripts have, it stands alone
		// and names the code itself.
		code := m[1]
		goName := ""
		if k, ok := constants[comment]; ok && k.name == m[1] {
			code = k.code
			if token.IsExported(k.name) && !strings.Contains(name, "internal/") {
				goName = file.Name.Name + "." + k.name
			}
		}
		switch {
		case !strings.HasPrefix(code, "E_"):
		case c.rows[code] != nil:
			c.faults = append(c.faults, code+" is explained twice")
		default:
			c.rows[code] = []string{strings.TrimSuffix(refpage.Code(code)+"<br>"+goName, "<br>"), capital(m[2]),
				strings.ToLower(m[3]), capital(m[4])}
		}
	}
	return nil
}

type codeConstant struct{ name, code string }

// codeConstants gives the string constants of a file by their doc comments.
func codeConstants(file *ast.File) map[*ast.CommentGroup]codeConstant {
	constants := map[*ast.CommentGroup]codeConstant{}
	for _, declaration := range file.Decls {
		group, ok := declaration.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			value := spec.(*ast.ValueSpec)
			doc := value.Doc
			if !group.Lparen.IsValid() {
				doc = group.Doc
			}
			if len(value.Values) != 1 {
				continue
			}
			if literal, ok := value.Values[0].(*ast.BasicLit); ok {
				code, _ := strconv.Unquote(literal.Value) // a number gives no code
				constants[doc] = codeConstant{value.Names[0].Name, code}
			}
		}
	}
	return constants
}

func capital(sentence string) string { return strings.ToUpper(sentence[:1]) + sentence[1:] }

// The reference has every error code of the servers, the clients and the page, with the text of its comment.
func TestErrorsReference(t *testing.T) {
	codes := readErrorCodes(t, os.DirFS("."))
	if len(codes.faults) > 0 {
		t.Errorf("%s\nThe comment of a code has this form:\n%s", strings.Join(codes.faults, "\n"), explanationForm)
	}
	rows := [][]string{{"Code and Go name", "Meaning", "Outcome", "What to do"}}
	for _, code := range slices.Sorted(maps.Keys(codes.rows)) {
		rows = append(rows, codes.rows[code])
	}
	refpage.Check(t, "docs/reference/errors.md", "go test ./internal/testing/policy -run Reference -rewrite",
		refpage.Table(rows), *rewrite)
}

// A code without a whole explanation is found, be it a constant, a bare string or a script's.
func TestUnexplainedCodesAreFound(t *testing.T) {
	codes := readErrorCodes(t, fstest.MapFS{
		"core/a/a.go": {Data: []byte(`package a
			const (
				// Good means that all is said.
				// Rejected: go on.
				Good Code = "E_GOOD"
				// Half means that the outcome is missing.
				Half Code = "E_HALF"
			)
			var bare = object{"code": "E_BARE"}

			// E_GONE means that nothing has it.
			// Lost: delete this.
		`)},
		"realnet/page/b.js": {Data: []byte(`throw new Refusal('E_SCRIPT')`)},
	})
	want := []string{
		"E_GONE is explained, but no file has it",
		"core/a/a.go has E_BARE, which no comment explains",
		"core/a/a.go has E_HALF, which no comment explains",
		"realnet/page/b.js has E_SCRIPT, which no comment explains",
	}
	if !slices.Equal(codes.faults, want) {
		t.Errorf("found %q, want %q", codes.faults, want)
	}
}
