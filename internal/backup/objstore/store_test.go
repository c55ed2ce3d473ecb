package objstore

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

// A Put that fails leaves the old file and no draft.
func TestPutIsAllOrNothing(t *testing.T) {
	d := Dir(t.TempDir())
	ctx := t.Context()
	if err := d.Put(ctx, "a/b/c", 3, strings.NewReader("old")); err != nil {
		t.Fatal(err)
	}
	for _, r := range []io.Reader{
		strings.NewReader("no"), strings.NewReader("too long"), iotest.TimeoutReader(strings.NewReader("new")),
	} {
		if err := d.Put(ctx, "a/b/c", 3, r); err == nil {
			t.Error("a wrong file was taken")
		}
	}
	if list, err := d.List(ctx, "a/b"); err != nil || len(list) != 1 || list[0].Name != "c" || list[0].Size != 3 {
		t.Errorf("the folder has %v, %v", list, err)
	}
	r, err := d.Get(ctx, "a/b/c")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if text, _ := io.ReadAll(r); string(text) != "old" {
		t.Errorf("the file has %q", text)
	}
}

// A directory whose disk is not mounted is not made.
func TestMissingDirectoryIsNotMade(t *testing.T) {
	d := Dir(filepath.Join(t.TempDir(), "unmounted"))
	if err := d.Put(t.Context(), "a/b", 0, strings.NewReader("")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("put: %v", err)
	}
}

// What macOS puts beside a backup is no backup.
func TestListLeavesOutLitter(t *testing.T) {
	d := Dir(t.TempDir())
	for _, name := range []string{"a.backup", "._a.backup", "Thumbs.db", "@eaDir/a.backup"} {
		if err := d.Put(t.Context(), name, 1, strings.NewReader("x")); err != nil {
			t.Fatal(err)
		}
	}
	if list, err := d.List(t.Context(), ""); err != nil || len(list) != 1 || list[0].Name != "a.backup" || list[0].Size != 1 {
		t.Errorf("the folder has %v, %v", list, err)
	}
}
