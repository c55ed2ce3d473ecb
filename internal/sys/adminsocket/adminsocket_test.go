package adminsocket

import (
	"os"
	"path/filepath"
	"testing"
)

// Without /proc, the short path leads into the directory, and its removal leaves that whole.
func TestSocketPathThroughALink(t *testing.T) {
	dir := t.TempDir()
	if err := withLinkTo(dir, func(path string) error { return os.WriteFile(path, nil, 0o600) }); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, Name)); err != nil {
		t.Error(err)
	}
}
