package keyword

import (
	"testing"
	"unicode"
)

// The fixed case table agrees with Unicode wherever it changes a letter.
func TestFoldAtLevel13(t *testing.T) {
	for r := range rune(0x2000) {
		folded := foldAtLevel13(string(r))
		if want := string(unicode.ToLower(unicode.ToUpper(r))); folded != string(r) && folded != want {
			t.Errorf("%c folds to %s, want %s", r, folded, want)
		}
	}
}
