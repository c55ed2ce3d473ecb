package check

import (
	"os"
	"path/filepath"
	"testing"
)

// A packed file and one without a size may be of any length, so they are judged in a process of their own.
func TestPackedHistoryIsLarge(t *testing.T) {
	file := filepath.Join(t.TempDir(), "history")
	for text, want := range map[string]bool{"{}": false, "\x1f\x8b": true} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if isLarge([]string{file}) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
	if !isLarge([]string{os.DevNull}) {
		t.Error("a device is taken for small")
	}
}
