package main

import (
	"go/ast"
	"go/parser"
	"testing"
)

// A statement in a head is reported, unless it declares something, or the condition tests what it sets.
func TestHiddenEffects(t *testing.T) {
	checkRule(t, hiddenEffects, map[string]int{
		"if ok {}":                                     0,
		"if err := f(); err != nil {}":                 0,
		"if n, err = f(); err != nil {}":               0,
		"if s.n++; s.n > 3 {}":                         0,
		"switch s.n = f(); { case s.n > 0: }":          0,
		"switch s.n = f(); s.n {}":                     0,
		"if s.drop(id); ok {}":                         1,
		"if s.n = f(); s.m > 0 {}":                     1,
		"if s.n++; ok {}":                              1,
		"if done <- true; ok {}":                       1,
		"if a, b = f(), g(); a {}":                     1,
		"if ok {} else if f(); other {}":               1,
		"switch n = f(); { case ok: print(n) }":        1,
		"switch f(); v.(type) {}":                      1,
		"if f(); ok { go func() { if g(); ok {} }() }": 2,
	})
}

// A line has one assignment, but for a swap, a pair, or the two variables of a head.
func TestJoinedAssignments(t *testing.T) {
	checkRule(t, joinedAssignments, map[string]int{
		"a = 1":                   0,
		"n, err = f()":            0,
		"s[i], s[j] = s[j], s[i]": 0,
		"a, b = b, a+b":           0,
		"r.from, r.to = 1, 2":     0,
		"for a, b := 0, 9; a < b; a, b = a+1, b-1 {}": 0,
		"if a, b := f(), g(); a < b {}":               0,
		"a, b = 1, 2":                                 1,
		"var n, err = f()":                            0,
		"const lo, hi = 1, 2":                         0,
		"var a, b = 1, 2":                             1,
		"const a, b, c = 1, 2, 3":                     1,
		"a, b := 1, 2":                                1,
		"a, b = b, nil":                               1,
		"from, to, n = 1, 2, 3":                       1,
		"if a, b = f(), g(); a < b {}":                1,
		"if a, b, c := 1, 2, 3; a < b {}":             1,
		"for { a, b = 1, 2 }":                         1,
		"if ok { a, b := 1, 2 }":                      1,
		"a, b = 1, func() { c, d = 1, 2 }":            2,
	})
}

// An && inside an || needs parentheses.
func TestBareConjunctions(t *testing.T) {
	checkRule(t, bareConjunctions, map[string]int{
		"_ = a && b && c":      0,
		"_ = a || (b && c)":    0,
		"_ = a && (b || c)":    0,
		"_ = a || f(b && c)":   0,
		"_ = a || b && c":      1,
		"_ = a && b || c && d": 2,
	})
}

// A condition has at most four terms, however they are grouped.
func TestLongConditions(t *testing.T) {
	checkRule(t, longConditions, map[string]int{
		"if a && b && c && d {}":            0,
		"if a && b && c && f(d || e) {}":    0,
		"_ = a + b + c + d + e":             0,
		"if a && b && c && d && e {}":       1,
		"if a && !(b || c) && (d || e) {}":  1,
		"return a || b || c || d || e || f": 1,
		"f(a || b || c || d || e)":          1,
	})
}

// checkRule gives find each piece of code as a function's body, and compares the number of its offenders.
func checkRule(t *testing.T, find func(ast.Node) []ast.Node, offenders map[string]int) {
	t.Helper()
	for code, want := range offenders {
		function, err := parser.ParseExpr("func() {" + code + "}")
		if err != nil {
			t.Fatal(err)
		}
		if got := len(find(function)); got != want {
			t.Errorf("%s: %d offenders, want %d", code, got, want)
		}
	}
}
