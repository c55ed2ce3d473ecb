package chars

import (
	"crypto/sha256"
	"fmt"
	"io"
	"testing"
	"unicode"

	"parley/internal/testing/tier"
)

// The digest is that of %q in Go 1.26, which built release 0.8.
func TestQuoteMatchesTheReleasedToolchain(t *testing.T) {
	tier.Slow(t)
	sum := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		_, _ = io.WriteString(sum, Quote(string(r))) // a hash never fails
	}
	const want = "43460c814caca9055af7a71b085e6205c04368606859e4e2f15c24e6cee19a0c"
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
}

// Fold changes only ASCII letters, so its result can't depend on the toolchain's Unicode tables.
func TestFoldChangesOnlyASCII(t *testing.T) {
	for name, want := range map[string]string{"": "", "ada": "ada", "Ada-LOVELACE_2": "ada-lovelace_2", "ÉVA": "Éva"} {
		if got := Fold(name); got != want {
			t.Errorf("Fold(%q) = %q, want %q", name, got, want)
		}
	}
}
