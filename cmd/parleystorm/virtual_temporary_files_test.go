//go:build linux && (slow || nightly)

package main

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"parley/internal/disk"
	"parley/realnet/sqlite"
)

// stagingDisk adds glitches to the files in which a server stages snapshots for its peers and for backups.
type stagingDisk struct {
	disk.Disk
	m *machine
}

func (d stagingDisk) Open(path string, flag int) (disk.File, error) {
	f, err := d.Disk.Open(path, flag)
	if err != nil || filepath.Base(filepath.Dir(path)) != sqlite.StageName {
		return f, err
	}
	return &stagedFile{File: f, m: d.m, life: d.m.life.Load()}, nil
}

// stagedFile must be closed soon after a failed write. The final leak check would miss it, because each purge empties
// the directory.
type stagedFile struct {
	disk.File
	m      *machine
	life   *life
	closed atomic.Bool
}

func (f *stagedFile) WriteAt(b []byte, offset int64) (int, error) {
	if !f.m.glitches(sqlite.StageName) {
		return f.File.WriteAt(b, offset)
	}
	time.AfterFunc(time.Second, func() {
		if !f.closed.Load() && f.life.dead.Err() == nil && !f.m.hasDiskTrouble() {
			f.m.cluster.fail(checkError{nothingLeaks, fmt.Errorf("%v keeps a snapshot that it failed to write", f.m.server)})
		}
	})
	return 0, syscall.EIO
}

func (f *stagedFile) Close() error {
	f.closed.Store(true)
	return f.File.Close()
}
