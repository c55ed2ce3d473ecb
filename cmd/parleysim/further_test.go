package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// A mutant that few of the first seeds find is looked for further, by those behind the first.
func TestRareMutantsAreLookedForFurther(t *testing.T) {
	seed := func(n, checker string) string {
		return `echo '{"t":"seed","seed":` + n + `,"events":10,"checker":"` + checker + `"}'` + "\n"
	}
	mutated := program(t, `case "$*" in
*--seeds=0-1*) `+seed("0", "")+seed("1", "")+`;;
*--seeds=2-3*) `+seed("2", "raft")+seed("3", "")+`;;
*--seeds=4*) `+seed("4", "")+`;;
esac`+"\n"+saysEnd)
	clean := program(t, `case "$*" in *--seeds=2*) `+seed("2", "")+`;; esac`+"\n"+saysEnd)
	for _, c := range []struct{ most, tried, kills int }{{0, 2, 0}, {5, 5, 1}} {
		m := mutantsCommand{number: 2, most: c.most}
		m.clean, m.profile, m.patience = clean, "std", time.Minute
		tr := trial{m: &mutant{id: "M1"}}
		if err := m.look(t.Context(), mutated, &tr, nil); err != nil {
			t.Fatal(err)
		}
		kills := tr.kills()
		if tr.bag.tried != c.tried || len(kills) != c.kills || tr.bag.events != uint64(10*c.tried) {
			t.Fatalf("up to %d: tried %d, kills %+v", c.most, tr.bag.tried, kills)
		}
		if c.kills > 0 && (kills[0].Seed != 2 || kills[0].nth != 2 || kills[0].spent != 30) {
			t.Errorf("up to %d: kills %+v", c.most, kills)
		}
		if row := tr.row(); c.kills > 0 && !strings.HasPrefix(strings.Join(row[2:], " | "), "2 | 1 of 5 | ") {
			t.Errorf("row %q", row)
		}
	}
}

// With --recheck, seeds are tried only if the mutant has no fallback test.
// With --first alone, the table gets the lowest seed and no median.
func TestSearchEndsAtTheFirstFind(t *testing.T) {
	seed := func(n, checker string) string {
		return `echo '{"t":"seed","seed":` + n + `,"checker":"` + checker + `"}'` + "\n"
	}
	mutated := program(t, seed("0", "")+seed("1", "raft")+saysEnd)
	clean := program(t, seed("1", "")+saysEnd)
	for _, c := range []struct {
		recheck      bool
		fallback     string
		kills, tried int
	}{{true, "TestRare", 0, 0}, {true, "", 1, 2}, {false, "TestRare", 1, 2}} {
		m := mutantsCommand{number: 10, first: true, recheck: c.recheck}
		m.clean, m.profile, m.patience = clean, "std", time.Minute
		tr := trial{m: &mutant{id: "M1", fallback: c.fallback}}
		if err := m.look(t.Context(), mutated, &tr, nil); err != nil {
			t.Fatal(err)
		}
		if kills := tr.kills(); len(kills) != c.kills || tr.bag.tried != c.tried {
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
