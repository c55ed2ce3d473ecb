package main

import (
	"bytes"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"parley/internal/sys/bounded"
)

// Building takes longer than looking. So mutants that change nothing but the insides of functions go into one
// program, all of them: beside each such function stands one for each mutant, and the first line of the old
// one hands over to it if the program goes by the name of that mutant. (Untch, Offutt and Harrold, "Mutation
// analysis using mutant schemata", 1993.) The others have a program of their own.

// graft is a tree into which mutants are planted side by side.
type graft struct {
	tree  string
	lines map[string][]insertion // by file
	files map[string]string      // that are new
}

type insertion struct {
	at   int
	text string
}

// graftable says that a mutant can be tried in a program with others: its id becomes part of names in Go.
func (m *mutant) graftable() bool {
	return !m.harness() && m.policy == "" && strings.Trim(m.id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") == ""
}

// grafted builds one program of all mutants that go into one, which without a mutant's name is the clean one.
// Who breaks the build is left out.
func (l *lab) grafted(ctx context.Context, tree string, all []mutant) error {
	bad := map[string]bool{}
	for {
		g := graft{tree: tree, lines: map[string][]insertion{}, files: map[string]string{}}
		var in []string
		for i := range all {
			if m := &all[i]; m.graftable() && !bad[m.id] && g.plant(m) == nil {
				in = append(in, m.id)
			}
		}
		out, err := l.buildGraft(ctx, &g)
		if err == nil {
			return l.named(in)
		}
		blamed := regexp.MustCompile(`graft_(\w+?)_`).FindAllSubmatch(out, -1)
		if len(blamed) == 0 {
			return err
		}
		for _, b := range blamed {
			bad[string(b[1])] = true
		}
	}
}

// named gives the program a name for each mutant in it.
func (l *lab) named(ids []string) error {
	for _, id := range ids {
		name := filepath.Join(l.bin, id)
		if err := os.Link(l.clean, name); err != nil {
			return err
		}
		l.planted[id] = name
	}
	return nil
}

// plant takes from the tree with the mutant in it what is other than in the tree without.
func (g *graft) plant(m *mutant) error {
	before, err := sources(g.tree, m.files)
	if err != nil {
		return err
	}
	after, err := applyPatch(g.tree, m.file)
	if err != nil {
		return err
	}
	lines, files := map[string][]insertion{}, map[string]string{}
	for i, name := range m.files {
		old, err := parsed(before[i])
		if err != nil {
			return err
		}
		now, err := parsed([]byte(after[name]))
		if err != nil {
			return err
		}
		cuttings, err := old.compare(now, m.id)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		lines[name] = cuttings.lines
		base := strings.TrimSuffix(filepath.Base(name), ".go")
		files[filepath.Join(filepath.Dir(name), "graft_"+m.id+"_"+base+"x.go")] = cuttings.file
	}
	for name, more := range lines {
		g.lines[name] = append(g.lines[name], more...)
	}
	for name, text := range files {
		g.files[name] = text
		dir := filepath.Dir(name)
		g.files[filepath.Join(dir, "planted.go")] = "package " + packageOf(text) + "\n" + whoseName
	}
	return nil
}

// whoseName tells a program which mutant it goes by the name of.
const whoseName = `
import (
	"cmp"
	"os"
	"path/filepath"
)

var planted = cmp.Or(os.Getenv("PARLEY_PLANTED"), filepath.Base(os.Args[0]))

// Tests start their own program again, under other names.
var _ = os.Setenv("PARLEY_PLANTED", planted)
`

func packageOf(text string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(text, "package "), "\n")
	return name
}

func sources(tree string, files []string) ([][]byte, error) {
	var all [][]byte
	for _, name := range files {
		text, err := bounded.ReadFile(filepath.Join(tree, name), bounded.Record)
		if err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return all, nil
}

// buildGraft builds the program with all planted bugs, without changing the tree.
func (l *lab) buildGraft(ctx context.Context, g *graft) (out []byte, err error) {
	if l.overlay, err = g.writeOverlay(l.dir); err != nil {
		return nil, err
	}
	return l.in(ctx, g.tree, "go", slices.Insert(l.buildArgs(l.clean), 1, "-overlay="+l.overlay)...)
}

// writeOverlay saves the changed and new files below parent, and returns the value for the go command's -overlay flag.
func (g *graft) writeOverlay(parent string) (string, error) {
	files := maps.Clone(g.files)
	for name, lines := range g.lines {
		text, err := bounded.ReadFile(filepath.Join(g.tree, name), bounded.Record)
		if err != nil {
			return "", err
		}
		files[name] = string(inserted(text, lines))
	}
	return writeOverlay(parent, files)
}

func inserted(text []byte, lines []insertion) []byte {
	slices.SortStableFunc(lines, func(a, b insertion) int { return a.at - b.at })
	var out bytes.Buffer
	from := 0
	for _, line := range lines {
		out.Write(text[from:line.at])
		out.WriteString(line.text)
		from = line.at
	}
	out.Write(text[from:])
	return out.Bytes()
}

// source is a file and what it declares.
type source struct {
	text  []byte
	file  *ast.File
	funcs map[string]*ast.FuncDecl
	rest  []string // other declarations, but for imports
}

func parsed(text []byte) (*source, error) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	s := &source{text: text, file: file, funcs: map[string]*ast.FuncDecl{}}
	for _, d := range file.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				name = s.of(d.Recv.List[0].Type) + "." + name
			}
			s.funcs[name] = d
		case *ast.GenDecl:
			if d.Tok != token.IMPORT {
				s.rest = append(s.rest, s.of(d))
			}
		}
	}
	return s, nil
}

// of is the text of a node. There is one file in the set, so positions begin at 1.
func (s *source) of(n ast.Node) string { return string(s.text[n.Pos()-1 : n.End()-1]) }

// cuttings are what a mutant adds: lines to the old file, and a new one.
type cuttings struct {
	lines []insertion
	file  string
}

// compare finds the functions of now that are other ones, and refuses whatever else is.
func (s *source) compare(now *source, id string) (c cuttings, err error) {
	if !slices.Equal(s.rest, now.rest) {
		return c, fmt.Errorf("the patch changes types, constants or variables")
	}
	var funcs strings.Builder
	used := map[string]bool{}
	for _, d := range now.file.Decls {
		d, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		name := d.Name.Name
		if d.Recv != nil {
			name = now.of(d.Recv.List[0].Type) + "." + name
		}
		text, old := now.of(d), s.funcs[name]
		if old != nil && s.of(old) == text {
			continue
		}
		if old != nil {
			line, err := s.handOver(old, now, d, id)
			if err != nil {
				return c, err
			}
			c.lines = append(c.lines, line)
			at := int(d.Name.End() - d.Pos())
			text = text[:at] + "_" + id + text[at:]
		}
		fmt.Fprintf(&funcs, "\n%s\n", text)
		ast.Inspect(d, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok {
				if x, ok := sel.X.(*ast.Ident); ok {
					used[x.Name] = true
				}
			}
			return true
		})
	}
	c.file = "package " + now.file.Name.Name + "\n"
	for _, spec := range now.file.Imports {
		path := strings.Trim(spec.Path.Value, `"`)
		if name := path[strings.LastIndex(path, "/")+1:]; spec.Name == nil && used[name] || spec.Name != nil && used[spec.Name.Name] {
			c.file += "\nimport " + now.of(spec) + "\n"
		}
	}
	c.file += funcs.String()
	return c, nil
}

// handOver is the line with which a function gives way to that of a mutant.
func (s *source) handOver(old *ast.FuncDecl, now *source, d *ast.FuncDecl, id string) (insertion, error) {
	if s.of(old.Type) != now.of(d.Type) || old.Body == nil {
		return insertion{}, fmt.Errorf("the patch changes the signature of %s", d.Name.Name)
	}
	call := old.Name.Name + "_" + id
	if old.Recv != nil {
		if len(old.Recv.List[0].Names) == 0 {
			return insertion{}, fmt.Errorf("the receiver of %s has no name", d.Name.Name)
		}
		call = old.Recv.List[0].Names[0].Name + "." + call
	}
	var args []string
	for _, p := range old.Type.Params.List {
		for _, n := range p.Names {
			arg := n.Name
			if _, more := p.Type.(*ast.Ellipsis); more {
				arg += "..."
			}
			args = append(args, arg)
		}
		if len(p.Names) == 0 || slices.Contains(args, "_") {
			return insertion{}, fmt.Errorf("a parameter of %s has no name", d.Name.Name)
		}
	}
	call += "(" + strings.Join(args, ", ") + ")"
	if old.Type.Results != nil {
		call = "return " + call
	} else {
		call += "; return"
	}
	return insertion{int(old.Body.Lbrace), fmt.Sprintf(" if planted == %q { %s }; ", id, call)}, nil
}
