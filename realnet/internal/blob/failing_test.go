package blob

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testing/platter"
)

// failingStore is a Store on a simulated disk.
type failingStore struct {
	*Store
	mirror  *platter.Mirror
	failing []platter.Kind // the operations that fail with EIO
	only    string         // if set, only names with this suffix fail
}

func newFailingStore(t *testing.T) *failingStore {
	s := &failingStore{}
	hook := func(kind platter.Kind, name string) error {
		if slices.Contains(s.failing, kind) && strings.HasPrefix(name, "files/") && strings.HasSuffix(name, s.only) {
			return syscall.EIO
		}
		return nil
	}
	dir := t.TempDir()
	p := platter.New()
	t.Cleanup(p.Kill)
	s.mirror = p.Mirror(dir, hook, func(err error) { t.Error(err) })
	var err error
	if s.Store, err = OpenOn(s.mirror.Process(filepath.Join(dir, "store")), filepath.Join(dir, "files")); err != nil {
		t.Fatal(err)
	}
	return s
}

// heal ends the failures, and does what a server does once a second.
func (s *failingStore) heal() {
	s.failing = nil
	for s.RemoveDeferred() {
	}
}

// A Put that fails leaves no bytes once the disk works again. The replica does not know of them, so they would outlast
// the erasure of their file.
func TestFailedPutLeavesNothing(t *testing.T) {
	for _, failing := range [][]platter.Kind{
		{platter.SyncingDir}, {platter.SyncingDir, platter.Removing}, {platter.Syncing, platter.Removing},
	} {
		s := newFailingStore(t)
		key, data := someFile(1, 10)
		s.failing = failing
		for range 2 {
			if err := s.Put(t.Context(), key, 10, bytes.NewReader(data)); !errors.Is(err, syscall.EIO) {
				t.Errorf("%q fail, and Put returns %v", failing, err)
			}
		}
		s.heal()
		if left := filesIn(s.dir); left != nil || s.DeferredRemovals() != 0 {
			t.Errorf("%q failed: %q are left, and %d removals", failing, left, s.DeferredRemovals())
		}
	}
}

// A Put that fails does not remove the copy that was there before, which the cluster may count on.
func TestFailedPutKeepsAnEarlierCopy(t *testing.T) {
	s := newFailingStore(t)
	key, data := put(t, s.Store, 1, 10)
	s.failing = []platter.Kind{platter.SyncingDir}
	if s.Put(t.Context(), key, 10, bytes.NewReader(data)) == nil {
		t.Error("Put ignores a failed sync")
	}
	s.heal()
	wantList(t, s.Store, Copy{key, 10, false})
}

// A draft can be kept again after any failure, so the upload doesn't have to be repeated.
func TestFailedKeepCanBeRetried(t *testing.T) {
	for _, failing := range [][]platter.Kind{
		{platter.Renaming}, {platter.SyncingDir}, {platter.SyncingDir, platter.Removing},
	} {
		s := newFailingStore(t)
		put(t, s.Store, 1, 5) // creates the directory
		key, data := someFile(257, 10)
		draft, err := s.Receive(t.Context(), 10, bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		s.failing = failing
		if draft.Commit(t.Context(), key) == nil {
			t.Fatalf("%q fail, and Keep succeeds", failing)
		}
		s.failing = nil
		if err := draft.Commit(t.Context(), key); err != nil {
			t.Errorf("%q failed, and the next Keep returns %v", failing, err)
		}
		draft.Discard()
		s.heal()
		if err := s.Verify(t.Context(), key, 10); err != nil {
			t.Errorf("%q failed: the copy is bad: %v", failing, err)
		}
		if err := draft.Commit(t.Context(), key); !errors.Is(err, ErrDiscarded) {
			t.Errorf("Keep returns %v after Discard", err)
		}
	}
}

// A removal that had to wait is synced too, so a power cut does not bring an erased file back.
func TestDelayedRemovalIsSynced(t *testing.T) {
	for _, failing := range []platter.Kind{platter.Removing, platter.SyncingDir} {
		s := newFailingStore(t)
		key, data := put(t, s.Store, 1, 10)
		s.failing = []platter.Kind{failing}
		if s.Remove(key) == nil || s.DeferredRemovals() != 1 {
			t.Errorf("%q fails, and the removal counts as done", failing)
		}
		s.heal()
		if s.mirror.IsDurable("files/01/"+key.String(), data) || s.DeferredRemovals() != 0 {
			t.Errorf("%q failed, and a power cut could bring the file back", failing)
		}
	}
}

// A scan reports a copy that it cannot examine, so that the server scans again instead of counting the file as lost.
func TestScanReportsUnreadableEntries(t *testing.T) {
	s := newFailingStore(t)
	key, _ := put(t, s.Store, 1, 10)
	s.failing = []platter.Kind{platter.Looking}
	s.only = key.String()
	if found, err := s.List(); !errors.Is(err, syscall.EIO) {
		t.Errorf("List returns %v, %v", found, err)
	}
}

// A leftover that can't be listed or removed counts as a pending removal and is retried, because it may contain an
// erased picture.
func TestFailedCleanupIsRetried(t *testing.T) {
	for _, c := range []struct {
		name    string
		failing []platter.Kind
		only    string
		byCheck bool // a check finds that the copy is gone, instead of a scan
	}{
		{"scan removes a preview", []platter.Kind{platter.Removing}, ".small", false},
		{"scan lists previews", platter.Kinds, "previews/01", false},
		{"scan removes a draft", []platter.Kind{platter.Removing}, "old-1", false},
		{"scan lists drafts", platter.Kinds, tempName, false},
		{"check removes a preview", []platter.Kind{platter.Removing}, ".small", true},
		{"check lists previews", platter.Kinds, "previews/01", true},
	} {
		s := newFailingStore(t)
		gone, _ := put(t, s.Store, 1, 10)
		stays, _ := put(t, s.Store, 1+shards, 10)
		preview := s.previewPath(gone, "small")
		err := errors.Join(os.MkdirAll(filepath.Dir(preview), 0o700), os.WriteFile(preview, nil, 0o600),
			os.WriteFile(s.previewPath(stays, "small"), nil, 0o600), s.disk.Remove(s.Path(gone)))
		if !c.byCheck {
			err = errors.Join(err, os.WriteFile(filepath.Join(s.dir, tempName, "old-1"), nil, 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		s.failing = c.failing
		s.only = c.only
		if c.byCheck {
			_ = s.Check(t.Context(), gone, 10)
		} else if _, err := s.Recover(t.Context()); err != nil {
			t.Errorf("%s: the copies are readable, but Recover returns %v", c.name, err)
		}
		s.RemoveDeferred() // fails again
		if s.DeferredRemovals() == 0 {
			t.Errorf("%s: the removal counts as done", c.name)
		}
		s.heal()
		left := filesIn(s.dir)
		if !slices.Equal(left, []string{stays.String(), stays.String() + ".small"}) || s.DeferredRemovals() != 0 {
			t.Errorf("%s: %d files and %d removals are left", c.name, len(left), s.DeferredRemovals())
		}
	}
}
