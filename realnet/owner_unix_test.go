//go:build unix

package realnet

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// What a server of root's writes while it runs belongs to the directory's owner at once: it may be killed.
func TestNewFilesBelongToTheOwner(t *testing.T) {
	const nobody = 65534
	dir := t.TempDir()
	if err := os.Chown(dir, nobody, nobody); err != nil {
		t.Skipf("skipped: it needs root: %v", err)
	}
	seen, ballast := filepath.Join(dir, "seen.json"), filepath.Join(dir, "ballast")
	if err := errors.Join(replaceFile(seen, nil), makeBallast(ballast, 1)); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{seen, ballast} {
		if uid := must(statOf(path)).Uid; uid != nobody {
			t.Errorf("%s belongs to user %d", path, uid)
		}
	}
}
