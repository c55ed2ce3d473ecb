package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/sys/bounded"
)

// This file implements condition coverage. Go's own coverage counts blocks, so it can't show that one operand of a && b
// was never false. Instead, each condition is wrapped in a call that records its value. The compiler reads the
// instrumented copies through -overlay, so the source tree is unchanged.

// conditionProbe is one instrumented condition, with the number of simulation runs in which it was true and false.
type conditionProbe struct {
	File  string `json:"file"`
	Line  int    `json:"line"`
	Text  string `json:"condition"`
	True  int    `json:"true"`
	False int    `json:"false"`
}

const probePackage = `package probed

var Seen [%d]byte

func Saw[B ~bool](id int, b B) B {
	if b {
		Seen[id] |= 1
	} else {
		Seen[id] |= 2
	}
	return b
}
`

// probeProgram is the source of a program that runs the plan on its standard input and writes one byte for each probe.
const probeProgram = `package main

import (
	"log"
	"os"
	"runtime/debug"

	"%[1]s/internal/probed"
	"%[1]s/internal/sys/bounded"
	"%[1]s/sim"
)

func main() {
	log.SetFlags(0)
	debug.SetGCPercent(800)
	p, err := sim.ReadPlan(bounded.NewReader(os.Stdin, bounded.Record))
	if err != nil {
		log.Fatal(err)
	}
	if f := sim.Run(p).Failure; f != nil {
		log.Fatal(f.Checker, ": ", f.Text)
	}
	os.Stdout.Write(probed.Seen[:])
}
`

// findModule returns the path and the directory of Parley's module, which must contain the working directory.
func findModule(ctx context.Context) (module, root string, err error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	module, root, _ = strings.Cut(strings.TrimSpace(string(out)), " ")
	if _, missing := os.Stat(filepath.Join(root, "core", "replica")); err != nil || missing != nil {
		return "", "", usage("this command needs Go and Parley's source: run it in a clone")
	}
	return module, root, nil
}

// buildInstrumented builds probeProgram, instrumenting the files in core whose paths begin with prefix.
func buildInstrumented(ctx context.Context, program, prefix string) (probes []conditionProbe, err error) {
	module, root, err := findModule(ctx)
	if err != nil {
		return nil, err
	}
	names, _ := filepath.Glob(filepath.Join(root, "core", "*", "*.go"))
	parts, _ := filepath.Glob(filepath.Join(root, "core", "*", "internal", "*", "*.go"))
	domain, _ := filepath.Glob(filepath.Join(root, "core", "chat", "tlsdomain", "*.go"))
	names = slices.Concat(names, parts, domain)
	files := map[string]string{"internal/probed/run/main.go": fmt.Sprintf(probeProgram, module)}
	for _, path := range names {
		name := filepath.ToSlash(path[len(root)+1:])
		if !strings.HasPrefix(name, prefix) || strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := bounded.ReadFile(path, bounded.Record)
		if err != nil {
			return nil, err
		}
		if files[name], err = addProbes(&probes, module, name, string(source)); err != nil {
			return nil, err
		}
	}
	if len(probes) == 0 {
		return nil, usage("--in=%s: no file in core matches this path and contains a condition; try core/chat", prefix)
	}
	files["internal/probed/probed.go"] = fmt.Sprintf(probePackage, len(probes))
	return probes, buildWithOverlay(ctx, root, program, files)
}

func buildWithOverlay(ctx context.Context, root, program string, files map[string]string) error {
	overlay, err := writeOverlay(filepath.Dir(program), files)
	if err != nil {
		return err
	}
	build := exec.CommandContext(ctx, "go", "build", "-C", root, "-overlay", overlay, "-o", program,
		"./internal/probed/run")
	out, err := build.CombinedOutput()
	if err != nil {
		return fmt.Errorf("build the simulator with probes: %w\n%s", err, out)
	}
	return nil
}

// addProbes returns a file's source with its conditions instrumented, and appends them to probes. Line numbers are
// preserved.
func addProbes(probes *[]conditionProbe, module, name, source string) (string, error) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	var edits []insertion
	for _, e := range conditionsIn(file) {
		from, to := set.Position(e.Pos()), set.Position(e.End()).Offset
		edits = append(edits, insertion{from.Offset, fmt.Sprintf("probed.Saw(%d, ", len(*probes))}, insertion{to, ")"})
		*probes = append(*probes,
			conditionProbe{File: name, Line: from.Line, Text: strings.Join(strings.Fields(source[from.Offset:to]), " ")})
	}
	if edits != nil {
		edits = append(edits,
			insertion{set.Position(file.Name.End()).Offset, fmt.Sprintf("; import %q", module+"/internal/probed")})
	}
	slices.SortStableFunc(edits, func(a, b insertion) int { return a.at - b.at })
	for _, e := range slices.Backward(edits) {
		source = source[:e.at] + e.text + source[e.at:]
	}
	return source, nil
}

// conditionsIn returns a file's comparisons, operands of && and ||, and the conditions of if, for and case. It omits
// conditions that lead directly to a panic, and checks of err, which only repeat a condition elsewhere.
func conditionsIn(file *ast.File) (list []ast.Expr) {
	tested := map[ast.Expr]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GenDecl:
			return n.Tok != token.CONST
		case *ast.IfStmt:
			tested[n.Cond] = true
			return n.Else != nil || !panics(n.Body.List)
		case *ast.CaseClause:
			return !panics(n.Body)
		case *ast.ForStmt:
			tested[n.Cond] = true
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, e := range clause.(*ast.CaseClause).List {
					tested[e] = n.Tag == nil
				}
			}
		case ast.Expr:
			if isCondition(n, tested) {
				list = append(list, n)
			}
		}
		return true
	})
	return list
}

// isCondition reports whether e should get a probe. For a compound condition, it marks the operands as tested instead.
func isCondition(e ast.Expr, tested map[ast.Expr]bool) bool {
	switch e := e.(type) {
	case *ast.ParenExpr:
		tested[e.X] = tested[e]
		return false
	case *ast.UnaryExpr:
		tested[e.X] = tested[e] && e.Op == token.NOT
		return false
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			tested[e.X] = true
			tested[e.Y] = true
		}
		return e.Op.Precedence() == token.EQL.Precedence() && !isIdent(e.X, "err")
	}
	return tested[e]
}

func panics(body []ast.Stmt) bool {
	if len(body) != 1 {
		return false
	}
	statement, ok := body[0].(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := statement.X.(*ast.CallExpr)
	return ok && isIdent(call.Fun, "panic")
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}
