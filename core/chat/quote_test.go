package chat

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"parley/internal/testing/tier"
)

// Stored text doesn't depend on the toolchain. U+1FAE9 was added in Unicode 16.
func TestAuditQuotesWithUnicode15(t *testing.T) {
	got := Warn{Text: "é \U0001F600 \U0001FAE9 \"\n\xff\uFFFD"}.audit(nil)
	equal(t, "text", got, `warned the administrators: "é `+"\U0001F600"+` \U0001fae9 \"\n\xff`+"\uFFFD"+`"`)
}

// The digest is that of %q in Go 1.26, which built release 0.8.
func TestQuoteMatchesTheReleasedToolchain(t *testing.T) {
	tier.Slow(t)
	sum := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		_, _ = io.WriteString(sum, quote(string(r))) // a hash never fails
	}
	equal(t, "digest", fmt.Sprintf("%x", sum.Sum(nil)), "43460c814caca9055af7a71b085e6205c04368606859e4e2f15c24e6cee19a0c")
}

// Only errors and panics, which are never stored, may use the toolchain's quoting.
func TestStoredTextAvoidsToolchainQuoting(t *testing.T) {
	quotes := regexp.MustCompile(`(?m)^.*(fmt\.(Sprintf|Appendf)\([^"]*"[^"]*%[\d.]*q|strconv\.(Append)?Quote(Rune)?\().*$`)
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range quotes.FindAllString(string(source), -1) {
			if !strings.HasSuffix(name, "_test.go") && !strings.Contains(line, "panic(") {
				t.Errorf("%s: call quote instead: %s", name, strings.TrimSpace(line))
			}
		}
	}
}
