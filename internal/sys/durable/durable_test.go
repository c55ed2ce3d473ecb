//go:build unix

package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Whatever has the draft's name, it neither stops Replace nor gets the secret.
func TestOldDraftIsNotUsed(t *testing.T) {
	for name, leave := range map[string]func(other, draft string) error{
		"readable file": func(_, draft string) error { return os.WriteFile(draft, []byte("left by a crash"), 0o644) },
		"hard link":     os.Link,
		"symbolic link": os.Symlink,
		"dangling link": func(other, draft string) error { return os.Symlink(other+"-missing", draft) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "key")
			other := filepath.Join(dir, "other")
			ok(t, os.WriteFile(other, []byte("other"), 0o600))
			ok(t, leave(other, path+".new"))
			ok(t, Replace(path, Bytes([]byte("secret"))))
			wantPrivateFile(t, path, "secret")
			wantPrivateFile(t, other, "other")
			wantNames(t, dir, "key", "other")
		})
	}
}

// If the content or the rename fails, the old file stays and the draft goes.
func TestFailureChangesNothing(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	folder := filepath.Join(dir, "folder")
	ok(t, Replace(path, Bytes([]byte("old"))))
	full := errors.New("the disk is full")
	half := func(draft *os.File) error { return errors.Join(Bytes([]byte("ne"))(draft), full) }
	for _, err := range []error{Replace(path, half), ReplaceShared(path, "key.*.new", half)} {
		if !errors.Is(err, full) {
			t.Errorf("got %v, want %v", err, full)
		}
	}
	ok(t, os.Mkdir(folder, 0o700))
	if Replace(folder, Bytes(nil)) == nil {
		t.Error("a directory was replaced")
	}
	wantPrivateFile(t, path, "old")
	wantNames(t, dir, "folder", "key")
}

// A second writer comes and goes while the first one has its draft, whose name a cleanup can find.
func TestSharedWritersHaveTheirOwnDrafts(t *testing.T) {
	const pattern = "key.*.new"
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	ok(t, os.WriteFile(path, []byte("old"), 0o644))
	ok(t, ReplaceShared(path, pattern, func(draft *os.File) error {
		ok(t, ReplaceShared(path, pattern, Bytes([]byte("second"))))
		wantPrivateFile(t, path, "second")
		if drafts, _ := fs.Glob(os.DirFS(dir), pattern); len(drafts) != 1 {
			t.Errorf("the drafts are %q, want one", drafts)
		}
		return Bytes([]byte("first"))(draft)
	}))
	wantPrivateFile(t, path, "first")
	wantNames(t, dir, "key")
}

// A missing directory is not made, and callers can tell that error from others.
func TestMissingDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	path := filepath.Join(dir, "key")
	for i, err := range []error{Replace(path, Bytes(nil)), ReplaceShared(path, "*", Bytes(nil)), SyncDir(dir)} {
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("call %d: got %v", i, err)
		}
	}
}

func wantPrivateFile(t *testing.T, path, want string) {
	t.Helper()
	info, err := os.Lstat(path)
	ok(t, err)
	got, err := os.ReadFile(path)
	ok(t, err)
	if string(got) != want || info.Mode() != 0o600 {
		t.Errorf("%s has %q with mode %v, want %q for its owner alone", path, got, info.Mode(), want)
	}
}

func wantNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got, _ := fs.Glob(os.DirFS(dir), "*"); !slices.Equal(got, want) {
		t.Errorf("the directory has %q, want %q", got, want)
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
