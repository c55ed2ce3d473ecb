package localfile

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func namesIn(t *testing.T, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	ok(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// A download replaces no file and follows no link, and one that is not saved leaves nothing.
func TestDraftReplacesNothing(t *testing.T) {
	for _, begin := range []func(string, fs.FileMode) (*TempFile, error){newDraft, newHiddenDraft} {
		dir := t.TempDir()
		ok(t, os.WriteFile(filepath.Join(dir, "a.tar.gz"), []byte("old"), 0o600))
		ok(t, os.Symlink("target", filepath.Join(dir, "a (1).tar.gz")))
		given, err := begin(dir, 0o666)
		ok(t, err)
		given.Close()
		d, err := begin(dir, 0o666)
		ok(t, err)
		_, err = io.WriteString(d, "new")
		ok(t, err)
		if err := d.SaveAs("a (1).tar.gz"); !errors.Is(err, fs.ErrExist) {
			t.Errorf("saving as a link: %v", err)
		}
		path, err := d.Save("a.tar.gz")
		ok(t, err)
		d.Close()
		old, _ := os.ReadFile(filepath.Join(dir, "a.tar.gz"))
		saved, _ := os.ReadFile(path)
		if names := namesIn(t, dir); string(old) != "old" || string(saved) != "new" ||
			!slices.Equal(names, []string{"a (1).tar.gz", "a (2).tar.gz", "a.tar.gz"}) {
			t.Errorf("the folder has %q; the old file has %q, and %s has %q", names, old, path, saved)
		}
	}
}

// Without hard links, a download still replaces nothing.
func TestDraftWithoutLinks(t *testing.T) {
	dir := t.TempDir()
	ok(t, os.Symlink("target", filepath.Join(dir, "a")))
	d, err := newHiddenDraft(dir, 0o666)
	ok(t, err)
	if err := d.rename(filepath.Join(dir, "a")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("saving as a link: %v", err)
	}
	ok(t, d.rename(filepath.Join(dir, "b")))
	d.Close()
	if !slices.Equal(namesIn(t, dir), []string{"a", "b"}) {
		t.Errorf("the folder has %q", namesIn(t, dir))
	}
}

type endless struct{}

func (endless) Read(b []byte) (int, error) { return len(b), nil }

// The copy of a stream is bounded and is removed again, also if the stream hangs.
func TestCopyOfStream(t *testing.T) {
	sp := Spool{Dir: t.TempDir(), Limit: 100, Progress: io.Discard}
	s, err := sp.Read(t.Context(), endless{})
	ok(t, err)
	ok(t, s.Close())
	if s.Size() != 101 {
		t.Errorf("the copy has %d bytes", s.Size())
	}
	silent, w := io.Pipe()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := sp.Read(ctx, silent); !errors.Is(err, context.Canceled) || len(namesIn(t, sp.Dir)) > 0 {
		t.Errorf("error %v, and %q are left", err, namesIn(t, sp.Dir))
	}
}

// A file is read in place, from where its reader stands.
func TestFileIsNotCopied(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	ok(t, os.WriteFile(path, []byte("head,rest"), 0o600))
	f, err := os.Open(path)
	ok(t, err)
	defer f.Close()
	_, err = f.Seek(5, io.SeekStart)
	ok(t, err)
	s, err := Spool{Dir: filepath.Join(path, "no folder")}.Read(t.Context(), f)
	ok(t, err)
	if got, _ := io.ReadAll(s); string(got) != "rest" {
		t.Errorf("read %q", got)
	}
}
