// Effects is a linter that reports hard-to-read lines of Go, and exits with status 1 if it finds any:
//
//	effects FILE…
//
// It skips generated files and rejects four patterns:
//
//	if s.dropToken(id); issuer == next {      // a side effect hidden in the initialiser
//	c.Open, c.Token, c.HoldNs = false, "", 0  // several assignments on one line
//	if isNew || refused && first {            // && inside || without parentheses
//	if a && b && !c && !d && !e {             // a condition with five or more terms
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
)

// rules lists, for each pattern, the function that finds it and the advice to print.
var rules = []struct {
	find   func(ast.Node) []ast.Node
	advice string
}{
	{hiddenEffects, "the condition does not test this statement: put it on a line of its own"},
	{joinedAssignments, "several assignments share this line: give each a line of its own"},
	{bareConjunctions, "&& stands inside ||: put it in parentheses"},
	{longConditions, fmt.Sprintf("this condition has more than %d terms: give a part of it a name", maxTerms)},
}

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: effects FILE…")
	}
	files := token.NewFileSet()
	offenders := 0
	for _, name := range os.Args[1:] {
		file, err := parser.ParseFile(files, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			log.Fatal(err)
		}
		if ast.IsGenerated(file) {
			continue
		}
		for _, rule := range rules {
			for _, n := range rule.find(file) {
				fmt.Printf("%s: %s\n", files.Position(n.Pos()), rule.advice)
				offenders++
			}
		}
	}
	if offenders > 0 {
		os.Exit(1)
	}
}
