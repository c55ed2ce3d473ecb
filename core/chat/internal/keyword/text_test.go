package keyword

import (
	"testing"
	"unicode"
)

// The fixed case table agrees with Unicode wherever it changes a letter.
func TestFold(t *testing.T) {
	for r := range rune(0x2000) {
		folded := fold(string(r))
		if want := string(unicode.ToLower(unicode.ToUpper(r))); folded != string(r) && folded != want {
			t.Errorf("%c folds to %s, want %s", r, folded, want)
		}
	}
}
