package chat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

// talk is ada and bob, and the end of ada: bob's message was stored at hers, her answer was not.
func talk(t *testing.T, level uint8) *world {
	w := newWorld(t)
	w.at.Level = level
	w.signup("ada", "bob")
	conv := w.send("bob", "ada", "is it done?").Conversation
	w.heard(dev("ada"), 1, Mark{conv, 1})
	w.send("ada", "bob", "yes")
	w.must(dev("ada"), DeleteAccount{})
	return w
}

// An entry of an older level is applied by the older rules, whatever this program knows: the same log gives the same
// feeds and rows for ever.
func TestEntriesKeepTheRulesOfTheirLevel(t *testing.T) {
	old := "1:message(ada 1) 2:message(ada 2) 3:undeliverable(ada 2)"
	for level, want := range []string{old, old, "1:message(ada 1) 2:message(ada 2)"} {
		w := talk(t, uint8(level))
		equal(t, "bob's feed", w.feed(w.uid("bob")), want)
	}
	if a, b := talk(t, 0).s.Hash(), talk(t, FirstLevel).s.Hash(); a != b {
		t.Errorf("an entry without a level comes to %x, one of the first level to %x", a, b)
	}
}

// The level in force is a row among the settings, and only once it is no longer the first: it never falls, and is there
// after a restart, in a clone and for a version that does not know it.
func TestTheLevelIsKept(t *testing.T) {
	w := newWorld(t)
	settings := func() int { return len(w.store.rows(settingTable)) }
	atBirth := settings()
	w.internal(Raise{Level: FirstLevel})
	if w.s.Level() != FirstLevel || settings() != atBirth {
		t.Fatalf("level %d, %d settings, want %d: older versions would not know their rows",
			w.s.Level(), settings(), atBirth)
	}
	w.internal(Raise{Level: NewestLevel})
	w.internal(Raise{Level: FirstLevel})
	equal(t, "level", w.s.Level(), NewestLevel)
	w.reload()
	equal(t, "level after a restart", w.s.Level(), NewestLevel)
	equal(t, "level of a clone", w.s.Clone().Level(), NewestLevel)

	rows := slices.Clone(w.store.rows(settingTable))
	equal(t, "stored level", StoredLevel(rows), NewestLevel)
	for i := range rows {
		if rows[i].Values[0].Str == levelName {
			rows[i] = levelRow(NewestLevel + 1)
		}
	}
	equal(t, "stored level of a later version", StoredLevel(rows), NewestLevel+1)
	if err := New(Settings{}).Load(rows); err == nil {
		t.Error("a state of a later version is loaded")
	}
	equal(t, "stored level without rows", StoredLevel([]row.Row{}), FirstLevel)
}

// A guard compares a level with a constant from level_rules.go. Files from 0.1 are exempt.
func TestGuardsNameTheirRule(t *testing.T) {
	numbered := regexp.MustCompile(`.*(<|<=|>|>=|==|!=) (Teams|Upkeep|Level\d+)\b.*`)
	equal(t, "a planted guard is found", numbered.MatchString("if at.Level < Level13 {"), true)
	exempt, err := os.ReadFile("../../.ci/old-files.txt")
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || slices.Contains(strings.Fields(string(exempt)), "core/chat/"+name) {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range numbered.FindAllString(string(source), -1) {
			t.Errorf("%s: name the rule in level_rules.go: %s", name, strings.TrimSpace(line))
		}
	}
}
