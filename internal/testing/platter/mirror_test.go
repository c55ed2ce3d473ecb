package platter

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"parley/internal/sys/disk"
)

// mirrorTest is a mirrored directory in which another program has written the file "a".
type mirrorTest struct {
	*Mirror
	disk.Disk
	t        *testing.T
	failing  Kind
	reported []error
}

func newMirrorTest(t *testing.T) *mirrorTest {
	m := &mirrorTest{t: t}
	hook := func(kind Kind, _ string) error {
		if kind == m.failing {
			return syscall.EIO
		}
		return nil
	}
	m.Mirror = New().Mirror(t.TempDir(), hook, func(err error) { m.reported = append(m.reported, err) })
	t.Cleanup(m.p.Kill)
	m.Disk = m.Process(m.path("store"))
	must(t, os.WriteFile(m.path("a"), []byte("old"), 0o600))
	return m
}

func (m *mirrorTest) path(name string) string { return filepath.Join(m.dir, name) }

func (m *mirrorTest) create(name, content string) disk.File {
	f, err := m.Open(m.path(name), os.O_CREATE|os.O_WRONLY)
	must(m.t, err)
	m.t.Cleanup(func() { _ = f.Close() })
	must(m.t, write(f, content, 0))
	return f
}

func (m *mirrorTest) wantUnsynced(want ...string) {
	m.t.Helper()
	var got []string
	for _, u := range m.Unsynced() {
		got = append(got, fmt.Sprint(u.Change, " of ", u.Name, " ", u.Interrupted))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		m.t.Errorf("unsynced changes are %q, want %q", got, want)
	}
}

// A power cut changes the real directory in just the ways that the missing syncs allow.
func TestMirrorLosesUnsyncedChanges(t *testing.T) {
	for _, c := range []struct {
		syncsFile, syncsDir bool
		want                []string
	}{
		{true, true, []string{"new"}},
		{true, false, []string{"new", "old"}},
		{false, true, []string{"garbled", "new"}},
	} {
		left := map[string]bool{}
		for seed := range uint64(30) {
			m := newMirrorTest(t)
			must(t, m.Mkdir(m.path("tmp")))
			if f := m.create("tmp/draft", "new"); c.syncsFile {
				must(t, f.Sync())
			}
			must(t, m.Rename(m.path("tmp/draft"), m.path("a")))
			if c.syncsDir {
				must(t, m.Sync(m.dir))
			}
			if m.IsDurable("a", []byte("new")) != (len(c.want) == 1) || (m.reported == nil) != c.syncsFile {
				t.Fatalf("%+v: Keeps is wrong, or the reports are: %v", c, m.reported)
			}
			m.p.CutPower(rand.New(rand.NewPCG(seed, 1)))
			content, err := os.ReadFile(m.path("a"))
			if err != nil || !m.Matches("a") {
				t.Fatalf("%+v: the directory differs from the platter: %q, %v", c, content, err)
			}
			if text := string(content); text == "new" || text == "old" {
				left[text] = true
			} else {
				left["garbled"] = true
			}
		}
		if got := slices.Sorted(maps.Keys(left)); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// Unsynced lists each change until its sync succeeds. A second sync does not save what a failed one has dropped.
func TestMirrorListsUnsyncedChanges(t *testing.T) {
	m := newMirrorTest(t)
	f := m.create("b", "new")
	must(t, m.Remove(m.path("a")))
	m.wantUnsynced("content of b false", "directory entry of b false", "removal of a false")
	m.failing = Syncing
	if err := f.Sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("the sync returned %v", err)
	}
	must(t, m.Sync(m.dir))
	m.wantUnsynced("content of b true")
	m.failing = ""
	must(t, errors.Join(f.Sync(), m.Rename(m.path("b"), m.path("c"))))
	if len(m.reported) != 1 || !errors.Is(m.reported[0], ErrRenamedEarly) {
		t.Errorf("the reports are %v", m.reported)
	}
	m.p.Kill()
	m.wantUnsynced("directory entry of c true", "removal of b true")
	if err := m.Remove(m.path("c")); !errors.Is(err, errKilled) || !m.Matches("c") {
		t.Errorf("a killed process removes a file: %v", err)
	}
}

// Matches notices a write that bypasses the mirror, and ImportChanges takes it for synced.
func TestMirrorAdopts(t *testing.T) {
	m := newMirrorTest(t)
	for _, content := range []string{"first", "second"} {
		must(t, os.WriteFile(m.path("a"), []byte(content), 0o600))
		if m.Matches("a") {
			t.Errorf("the write of %q went unnoticed", content)
		}
		m.ImportChanges("a", "missing/b")
		if !m.Matches("a") || !m.IsDurable("a", []byte(content)) {
			t.Errorf("%q was not adopted", content)
		}
	}
}
