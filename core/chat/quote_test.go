package chat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Stored text doesn't depend on the toolchain. U+1FAE9 was added in Unicode 16.
func TestAuditQuotesWithUnicode15(t *testing.T) {
	got := Warn{Text: "é \U0001F600 \U0001FAE9 \"\n\xff\uFFFD"}.audit(nil)
	equal(t, "text", got, `warned the administrators: "é `+"\U0001F600"+` \U0001fae9 \"\n\xff`+"\uFFFD"+`"`)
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
				t.Errorf("%s: call chars.Quote instead: %s", name, strings.TrimSpace(line))
			}
		}
	}
}
