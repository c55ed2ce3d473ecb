package main

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// The compiler sees the probed program only when the command runs.
func TestConditionsCommandBuildsAndRuns(t *testing.T) {
	tier.Nightly(t, "sweeps")
	r := parleysim(t, "conditions", "--in=core/watch", "--profile=lite", "--seeds=1-2")
	if r.code != 0 || !strings.Contains(r.out, " conditions in 2 runs: ") {
		t.Errorf("got %+v, want a report of two runs", r)
	}
}

// Each operand of a condition gets a probe. Constants, tests of err and invariants get none.
func TestProbesWrapEachCondition(t *testing.T) {
	for code, want := range map[string]string{
		"if a && !(b || n < 2) {}":            "if @0, a) && !(@1, b) || @2, n < 2)) {}",
		"for f(n == 1) {}":                    "for @0, f(@1, n == 1))) {}",
		"switch { case a, b: }":               "switch { case @0, a), @1, b): }",
		"return a == (n > 1)":                 "return @0, a == (@1, n > 1)))",
		"switch n { case 1: }":                "switch n { case 1: }",
		"const c = 1 < 2; if err != nil {}":   "const c = 1 < 2; if err != nil {}",
		"if n < 0 { panic(n) }; n = -(n + 1)": "if n < 0 { panic(n) }; n = -(n + 1)",
	} {
		got, err := addProbes(new([]conditionProbe), "m", "f.go", "package p\nfunc f() {\n"+code+"\n}")
		if err != nil || strings.Split(got, "\n")[2] != strings.ReplaceAll(want, "@", "probed.Saw(") {
			t.Errorf("%s: got %s, %v", code, got, err)
		}
	}
}

// The list has the conditions that lack a value in nearly all worlds, and no others.
func TestRareConditionsAreListed(t *testing.T) {
	var out strings.Builder
	c := &rareConditions{fleet: fleet{stdio: stdio{out: &out}}, percent: 50}
	for i, text := range strings.Fields("a b c d e") {
		c.probes = append(c.probes, conditionProbe{File: "f.go", Line: i + 1, Text: text})
	}
	c.add([]byte{0, 1, 2, 3, 3})
	c.add([]byte{0, 1, 0, 2, 3})
	c.printReport()
	want := `f.go:1: never reached: a
f.go:2: never false: b
f.go:3: never true: c
f.go:4: true in 1, false in 2: d
Checked 5 conditions in 2 runs: 3 never took both values, and 1 rarely did.
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
