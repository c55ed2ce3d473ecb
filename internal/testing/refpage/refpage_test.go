package refpage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// recorder keeps the errors of a test that is meant to fail.
type recorder struct {
	testing.TB
	errors string
}

func (r *recorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format, args...) }
func (r *recorder) Failed() bool                      { return r.errors != "" }

// A stale page fails with its first wrong line. Rewriting mends it and keeps the introduction, but not
// while the test has failed.
func TestStalePageFails(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte("# Title\n"+marker), 0o644); err != nil {
		t.Fatal(err)
	}
	Check(t, path, "the command", "one\ntwo", true)
	Check(&recorder{t, "a text is missing"}, path, "the command", "one", true)
	Check(t, path, "the command", "one\ntwo", false)

	stale := &recorder{TB: t}
	Check(stale, path, "the command", "one\nthree", false)
	if want := "run the command\nthe page has: two\nthe code has: three"; !strings.HasSuffix(stale.errors, want) {
		t.Errorf("the error is %q, want %q at its end", stale.errors, want)
	}
	if page, _ := os.ReadFile(path); !strings.HasPrefix(string(page), "# Title\n") {
		t.Errorf("the introduction is gone: %q", page)
	}
}

// Characters that mean something in Markdown stay text in a table.
func TestTableKeepsText(t *testing.T) {
	got := Table([][]string{{"a", "b"}, {Code("x|y"), Escape("#ops <b> dep* _a_b_")}})
	if want := "| a | b |\n|---|---|\n| `x\\|y` | \\#ops \\<b> dep\\* \\_a_b\\_ |\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
