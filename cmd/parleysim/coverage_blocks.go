package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// This file reads a coverage profile of core, and decides which of its statements count as reachable.

const exclusionsFile = "sim/testdata/unreachable.txt"

// coverageBlock is a run of statements that are always executed together.
type coverageBlock struct {
	file         string // relative to the repository
	line, column int
	function     string // NAME or TYPE.NAME
	statements   int
	isExecuted   bool
	isExcluded   bool
}

// readBlocks parses a coverage profile of the source in tree. The blocks are in source order.
func readBlocks(tree fs.FS, module, profile string) ([]coverageBlock, error) {
	exclusions, err := readExclusions(tree)
	if err != nil {
		return nil, err
	}
	var blocks []coverageBlock
	var source *sourceFile
	for line := range strings.Lines(profile) {
		name, counts, _ := strings.Cut(strings.TrimPrefix(line, module+"/"), ":")
		if name == "mode" {
			continue
		}
		b := coverageBlock{file: name}
		var endLine, endColumn, count int
		_, err := fmt.Sscanf(counts, "%d.%d,%d.%d %d %d", &b.line, &b.column, &endLine, &endColumn, &b.statements, &count)
		if err != nil {
			return nil, fmt.Errorf("read the coverage of %q: %w", line, err)
		}
		if source == nil || source.name != name {
			if source, err = parseSource(tree, name); err != nil {
				return nil, err
			}
		}
		b.function = source.functionAt(b.line)
		b.isExecuted = count > 0
		b.isExcluded = (!b.isExecuted && source.failsAssertion(b.line, endLine)) ||
			slices.ContainsFunc(exclusions, func(e exclusion) bool { return e.matches(name, b.function) })
		if b.statements > 0 {
			blocks = append(blocks, b)
		}
	}
	slices.SortFunc(blocks, func(a, b coverageBlock) int {
		return cmp.Or(cmp.Compare(a.file, b.file), a.line-b.line, a.column-b.column)
	})
	return blocks, nil
}

// exclusion is an entry of exclusionsFile. Both fields are patterns for path.Match.
type exclusion struct{ file, function string }

// readExclusions reads lines of the form FILE FUNCTION…, and skips comments.
func readExclusions(tree fs.FS) (list []exclusion, err error) {
	text, err := fs.ReadFile(tree, exclusionsFile)
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && words[0][0] != '#' {
			for _, function := range words[1:] {
				list = append(list, exclusion{words[0], function})
			}
		}
	}
	return list, err
}

func (e exclusion) matches(file, function string) bool {
	isFile, _ := path.Match(e.file, file)
	isFunction, _ := path.Match(e.function, function)
	return (isFile || e.file == "*") && isFunction
}

// sourceFile holds the lines on which a file's functions begin, and on which it reports a failed assertion.
type sourceFile struct {
	name       string
	functions  []declaration
	assertions []int
}

type declaration struct {
	name string
	line int
}

func parseSource(tree fs.FS, name string) (*sourceFile, error) {
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	source := &sourceFile{name: name}
	for _, d := range file.Decls {
		source.functions = append(source.functions, declaration{declaredName(d), positions.Position(d.Pos()).Line})
	}
	for n := range ast.Preorder(file) {
		if call, ok := n.(*ast.CallExpr); ok && alwaysPanics(call) {
			source.assertions = append(source.assertions, positions.Position(call.Pos()).Line)
		}
	}
	return source, nil
}

// declaredName returns the name of a function, or of the first variable in a declaration.
func declaredName(d ast.Decl) string {
	for n := range ast.Preorder(d) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			return n.Names[0].Name
		case *ast.FuncDecl:
			if n.Recv == nil {
				return n.Name.Name
			}
			return firstIdentifier(n.Recv.List[0].Type) + "." + n.Name.Name
		}
	}
	return ""
}

func firstIdentifier(e ast.Expr) string {
	for n := range ast.Preorder(e) {
		if id, ok := n.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}

// alwaysPanics recognises the calls with which core reports a failed assertion.
func alwaysPanics(call *ast.CallExpr) bool {
	function, ok := call.Fun.(*ast.Ident)
	if !ok {
		return false
	}
	if function.Name == "invariant" {
		return firstIdentifier(call.Args[0]) == "false"
	}
	return slices.Contains([]string{"panic", "broken", "violated"}, function.Name)
}

func (s *sourceFile) functionAt(line int) (name string) {
	for _, d := range s.functions {
		if d.line <= line {
			name = d.name
		}
	}
	return name
}

// failsAssertion reports whether the block on these lines panics.
func (s *sourceFile) failsAssertion(first, last int) bool {
	return slices.ContainsFunc(s.assertions, func(line int) bool { return first <= line && line <= last })
}
