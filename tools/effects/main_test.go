package main

import (
	"go/parser"
	"testing"
)

// A statement in a head is reported, unless it declares something, or the condition tests what it sets.
func TestHiddenEffects(t *testing.T) {
	for code, want := range map[string]int{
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
	} {
		function, err := parser.ParseExpr("func() {" + code + "}")
		if err != nil {
			t.Fatal(err)
		}
		if got := len(hiddenEffects(function)); got != want {
			t.Errorf("%s: %d hidden effects, want %d", code, got, want)
		}
	}
}
