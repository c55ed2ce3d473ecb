//go:build unix

package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testing/tier"
)

// What a server of root's writes while it runs belongs to the directory's owner at once: it may be killed. A link does
// not give that user a file of root's.
func TestNewFilesBelongToTheOwner(t *testing.T) {
	tier.Nightly(t, "disks")
	const nobody = 65534
	dir := t.TempDir()
	if err := os.Chown(dir, nobody, nobody); err != nil {
		tier.Lacks(t, "root: %v", err)
	}
	seen := filepath.Join(dir, "seen.json")
	ballast := filepath.Join(dir, "ballast")
	roots := filepath.Join(t.TempDir(), "file")
	link := filepath.Join(dir, "link")
	if err := errors.Join(os.WriteFile(roots, []byte("x"), 0o600), os.Symlink(roots, link)); err != nil {
		t.Fatal(err)
	}
	InheritOwner(link)
	if err := errors.Join(ReplaceFile(seen, nil), MakeBallast(ballast, 1)); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]uint32{seen: nobody, ballast: nobody, roots: 0} {
		if st, err := statOf(path); err != nil {
			t.Error(err)
		} else if st.Uid != want {
			t.Errorf("%s belongs to user %d", path, st.Uid)
		}
	}
}
