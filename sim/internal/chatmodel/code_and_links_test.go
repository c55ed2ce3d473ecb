package chatmodel

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/chat/texttest"
)

// The model finds the same mentions as the servers, whose test has the same table of examples.
func FuzzModelFindsMentions(f *testing.F) {
	for _, e := range texttest.All {
		f.Add(e.Typed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range texttest.People {
			if got := slices.Contains(
				mentionedNames(stripCodeAndLinks(text)), name,
			); got != chat.Mentions(text, name) {
				t.Errorf("%q mentions %s: the model says %t", text, name, got)
			}
		}
	})
}

// The model and the servers agree on each character that may follow a name.
func TestModelKnowsLatinLetters(t *testing.T) {
	for r := rune(0x80); r < 0x20000; r++ {
		if isLatin(r) != chat.ContinuesWord(string(r)) {
			t.Errorf("%U: the model says %t", r, isLatin(r))
		}
	}
}
