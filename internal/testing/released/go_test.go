package released

import (
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// The Go packages and names that the latest release's manual shows have no incompatible changes.
func TestReleasedGoNames(t *testing.T) {
	tier.Slow(t)
	r := latest(t)
	root, err := filepath.Abs("../../..")
	check(t, err)
	cmd := exec.Command("go", "run", "-C", filepath.Join(root, "tools"), "./apicheck", r.Source(t), root)
	cmd.Stdin = strings.NewReader(r.manual(t).markdown())
	var stderr strings.Builder // the go command reports its downloads here
	cmd.Stderr = &stderr
	out, err := cmd.Output() // compiling both versions can take longer than proctest waits
	if err != nil {
		t.Fatalf("apicheck: %v\n%s", err, stderr.String())
	}
	reportBreaks(t, strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }))
}

// fragmentContext declares what the manual's fragments take from the text around them.
const fragmentContext = `package example
import (
	"context"; "encoding/json"; "fmt"; "log"; "os"; "time"
	"parley/core/chat"; "parley/core/raft"; "parley/core/replica"; "parley/realnet/client"; "parley/realnet/slack"
	"parley/realnet/bot"
)
var (ctx context.Context; b *bot.Bot; c *client.Client; p replica.Push; root uint64; after raft.Index; myName string)
var dropUpTo, dropRooms, dropAuthors func(...any)
func must[T any](v T, _ error) T { return v }
func _() {
`

var goBlock = regexp.MustCompile("(?s)```go\n(.*?)```")

// The Go examples in the latest release's manual compile with today's packages.
func TestReleasedGoExamples(t *testing.T) {
	tier.Slow(t)
	files := token.NewFileSet()
	packages := importer.ForCompiler(files, "gc", openExportData)
	var differences []string
	examples := 0
	for page, text := range latest(t).manual(t).pages {
		if page == "cmd/parleystorm/README.md" { // its only example is a row of an internal table
			continue
		}
		for i, block := range goBlock.FindAllStringSubmatch(text, -1) {
			examples++
			for _, problem := range typeErrors(t, files, packages, block[1]) {
				differences = append(differences, fmt.Sprintf("%s, example %d: %s", page, i+1, problem))
			}
		}
	}
	if examples == 0 {
		t.Error("the manual has no Go examples")
	}
	if typeErrors(t, files, packages, `c.Do(ctx, chat.Send{NoSuchField: 1})`) == nil {
		t.Error("an example with an unknown field compiles")
	}
	reportBreaks(t, differences)
}

// typeErrors checks a program or a fragment. Unused variables and imports are not errors.
func typeErrors(t *testing.T, files *token.FileSet, packages types.Importer, source string) (problems []string) {
	if !strings.HasPrefix(source, "package ") {
		source = fragmentContext + source + "}"
	}
	file, err := parser.ParseFile(files, "", source, 0)
	check(t, err)
	config := types.Config{Importer: packages, Error: func(err error) {
		if e, ok := errors.AsType[types.Error](err); !ok || !e.Soft {
			problems = append(problems, e.Msg)
		}
	}}
	_, _ = config.Check("example", files, []*ast.File{file}, nil) // config.Error has received the errors
	return problems
}

func openExportData(path string) (io.ReadCloser, error) {
	file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
	if err != nil {
		return nil, fmt.Errorf("compile %s: %w", path, err)
	}
	return os.Open(strings.TrimSpace(string(file)))
}
