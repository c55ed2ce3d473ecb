//go:build linux || darwin

package realnet

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parley/internal/sys/disk"
	"parley/internal/testing/tier"
)

// The ballast really takes room, goes when there is none, and what it held counts as missing until it is
// back. (TestFullDisk in cmd/parleyd/e2e has a disk that is really full.)
func TestBallast(t *testing.T) {
	dir := t.TempDir()
	s := newSpace(disk.System{}, dir, 1<<20, slog.New(slog.DiscardHandler))
	before, ok := s.free()
	if !ok {
		tier.Lacks(t, "a system that tells the free space")
	}
	if s.missing.Load() != 1<<20 {
		t.Errorf("%d bytes missing before there is a ballast", s.missing.Load())
	}
	s.soft = 0
	s.load()
	info, err := os.Stat(s.path())
	if err != nil || info.Size() != 1<<20 || info.Sys().(*syscall.Stat_t).Blocks*512 < 1<<20 {
		t.Errorf("the ballast: %+v %v", info, err)
	}
	arriving := filepath.Join(dir, "store", "stage", "in-9-")
	if err := errors.Join(os.MkdirAll(filepath.Dir(arriving), 0o700), os.WriteFile(arriving, []byte("half"), 0o600)); err != nil {
		t.Fatal(err)
	}
	s.soft = 8 * before // as if there were next to nothing
	s.drop()
	if _, err := os.Stat(arriving); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("half a snapshot is still there: %v", err)
	}
	if _, err := os.Stat(s.path()); !errors.Is(err, os.ErrNotExist) || s.missing.Load() != 1<<20 {
		t.Errorf("the ballast is still there (%v), or does not count as missing: %d", err, s.missing.Load())
	}
}

// A start copies the WAL: if there is no room for that the ballast goes, though the disk is not full.
func TestBallastGoesForTheWAL(t *testing.T) {
	dir := t.TempDir()
	s := newSpace(disk.System{}, dir, 1<<20, slog.New(slog.DiscardHandler))
	free, ok := s.free()
	if !ok {
		tier.Lacks(t, "a system that tells the free space")
	}
	s.soft = 0
	s.load()
	if s.drop(); s.has() == 0 {
		t.Fatal("the ballast went without need")
	}
	wal := filepath.Join(dir, "store", "node.db-wal")
	if err := errors.Join(os.MkdirAll(filepath.Dir(wal), 0o700), os.WriteFile(wal, nil, 0o600), os.Truncate(wal, 8*free)); err != nil {
		t.Fatal(err)
	}
	if s.drop(); s.has() != 0 {
		t.Error("the ballast is still there")
	}
}
