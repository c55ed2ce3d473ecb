package serve

import (
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testing/encodingtest"
)

// The hold file may have a byte order mark, CRLF or UTF-16.
func TestHoldFileEncodings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hold")
	encodingtest.Check(t, "false\n", func(file string) (bool, error) {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		return holdFile(path).isHeld()
	})
}
