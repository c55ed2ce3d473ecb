package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// A mutant that few of the first seeds find is looked for further: by the seed that found it before, which is
// no part of the sample, and by those behind the first.
func TestRareMutantsAreLookedForFurther(t *testing.T) {
	seed := func(n, checker string) string {
		return `echo '{"t":"seed","seed":` + n + `,"events":10,"checker":"` + checker + `"}'` + "\n"
	}
	mutated := program(t, `case "$*" in
*--seeds=0-1*) `+seed("0", "")+seed("1", "")+`;;
*--seeds=2-3*) `+seed("2", "raft")+seed("3", "")+`;;
*--seeds=4*) `+seed("4", "")+`;;
*--seeds=9*) `+seed("9", "order")+`;;
esac`+"\n"+saysEnd)
	clean := program(t, `case "$*" in *--seeds=2*) `+seed("2", "")+`;; *--seeds=9*) `+seed("9", "")+`;; esac`+"\n"+saysEnd)
	for _, c := range []struct {
		most, tried, kills int
		first              uint64
	}{{0, 2, 1, 9}, {5, 5, 2, 2}} {
		m := mutantsCommand{number: 2, most: c.most, known: map[string]uint64{"M1": 9}}
		m.clean, m.profile, m.patience = clean, "std", time.Minute
		tr := trial{m: &mutant{id: "M1"}}
		if err := m.look(t.Context(), mutated, &tr, nil); err != nil {
			t.Fatal(err)
		}
		kills := tr.kills()
		if tr.bag.tried != c.tried || len(kills) != c.kills || tr.bag.events != uint64(10*c.tried) {
			t.Fatalf("up to %d: tried %d, kills %+v", c.most, tr.bag.tried, kills)
		}
		if kills[0].Seed != c.first || kills[c.kills-1].Seed != 9 || c.kills > 1 && (kills[0].nth != 2 || kills[0].spent != 30) {
			t.Errorf("up to %d: kills %+v", c.most, kills)
		}
		if row := tr.row(); c.kills > 1 && !strings.HasPrefix(strings.Join(row[2:], " | "), "2 | 1 of 5 | ") {
			t.Errorf("row %q: the seed that was known is no part of the sample", row)
		}
	}
}

// With --recheck, other seeds are tried only if the known one does not find the mutant, or fails without it too.
// With --first alone, the table gets the lowest seed and no median.
func TestSearchEndsAtTheFirstFind(t *testing.T) {
	seed := func(n, checker string) string {
		return `echo '{"t":"seed","seed":` + n + `,"checker":"` + checker + `"}'` + "\n"
	}
	both := `*--seeds=7*) ` + seed("7", "") + `;; *--seeds=8*) ` + seed("8", "raft") + ";; esac\n" + saysEnd
	mutated := program(t, `case "$*" in *--seeds=0-9*) `+seed("0", "")+seed("1", "raft")+`;; *--seeds=9*) `+seed("9", "raft")+";; "+both)
	clean := program(t, `case "$*" in *--seeds=1*) `+seed("1", "")+`;; *--seeds=9*) `+seed("9", "")+";; "+both)
	for _, c := range []struct {
		recheck      bool
		known, finds uint64
		tried        int
	}{{true, 9, 9, 0}, {true, 7, 1, 2}, {true, 8, 1, 2}, {false, 9, 1, 2}} {
		m := mutantsCommand{number: 10, first: true, recheck: c.recheck, known: map[string]uint64{"M1": c.known}}
		m.clean, m.profile, m.patience = clean, "std", time.Minute
		tr := trial{m: &mutant{id: "M1"}}
		if err := m.look(t.Context(), mutated, &tr, nil); err != nil {
			t.Fatal(err)
		}
		if kills := tr.kills(); len(kills) != 1 || kills[0].Seed != c.finds || tr.bag.tried != c.tried {
			t.Errorf("%+v: tried %d, kills %+v", c, tr.bag.tried, kills)
		}
		if !c.recheck && strings.Join(tr.row()[2:5], " | ") != "1 | 1 of 2 | –" {
			t.Errorf("row %q", tr.row())
		}
	}
}

// A bug that no seed finds is dead only if its fallback fails. The table gives it no seed.
func TestFallbackMustFail(t *testing.T) {
	tier.Nightly(t, "sweeps")
	tree := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":     "module rare\ngo 1.27",
		"planted.go": `package rare; var planted = "M2"`, // the overlay replaces this file
		"x_test.go": `package rare; import "testing"
			func TestFinds(t *testing.T) { if planted == "M1" { t.Fail() } }
			func TestMisses(t *testing.T) { if planted == "M2" { t.Fail() } }`,
	} {
		if err := os.WriteFile(filepath.Join(tree, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	overlay, err := writeOverlay(t.TempDir(), map[string]string{"planted.go": "package rare\n" + whoseName})
	if err != nil {
		t.Fatal(err)
	}
	for fallback, dead := range map[string]bool{"TestFinds": true, "TestMisses": false, "TestIsGone": false, "": false} {
		planted := map[string]string{"M1": program(t, says0+saysEnd)}
		m := mutantsCommand{number: 1, lab: &lab{planted: planted, overlay: overlay}}
		m.profile, m.patience = "std", time.Minute
		tr := trial{m: &mutant{id: "M1", fallback: fallback, packages: []string{"."}}}
		if err := m.try(t.Context(), tree, &tr); err != nil || tr.dead() != dead || tr.row()[2] != "–" {
			t.Errorf("fallback %q: %s: %v", fallback, tr.line(), err)
		}
	}

	// A bug that isn't in the shared build is tested in the patched tree, without the overlay.
	m := mutantsCommand{lab: &lab{overlay: overlay}}
	tr := trial{m: &mutant{id: "M3", packages: []string{"."}}}
	if err := m.tryTests(t.Context(), tree, &tr, "TestMisses"); err != nil || !tr.dead() {
		t.Errorf("outside the shared build: %s: %v", tr.line(), err)
	}
}

// The seed that found a mutant is read from its row.
func TestKnownSeedsAreInTheTable(t *testing.T) {
	root := t.TempDir()
	page := "| M1 | 5 | 7 |\n<!-- generated table -->\n| id | bug | first |\n| M1 | a | 41 | 1 of 2 |\n| M2 | b | – | 0 of 2 |\n| H1 | c | T |\n<!-- end -->\n| M3 | 1 | 2 |\n"
	if err := os.MkdirAll(filepath.Join(root, "sim", "mutants"), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "sim", "mutants", "results.md"), []byte(page), 0o666); err != nil {
		t.Fatal(err)
	}
	known, err := knownSeeds(root)
	if err != nil || len(known) != 1 || known["M1"] != 41 {
		t.Errorf("%v, %v", known, err)
	}
}
