package backuplog

import (
	"errors"
	"syscall"
	"testing"

	"parley/internal/sys/disk"
)

// fillingDisk has room for a number of files, and counts those whose names are not synced.
type fillingDisk struct {
	disk.System
	room, unsynced int
}

func (d *fillingDisk) Open(path string, flag int) (disk.File, error) {
	if d.room == 0 {
		return nil, syscall.ENOSPC
	}
	d.room--
	d.unsynced++
	return d.System.Open(path, flag)
}

func (d *fillingDisk) Sync(path string) error {
	d.unsynced = 0
	return d.System.Sync(path)
}

func TestQueueSyncsItemsAddedBeforeAnError(t *testing.T) {
	d := &fillingDisk{room: 1}
	_, q := queuesOf(d, t.TempDir(), "server")
	err := q.putEmpty(spoolItem{Seq: 1, State: wanted}, spoolItem{Seq: 2, State: wanted})
	if !errors.Is(err, syscall.ENOSPC) || d.unsynced != 0 {
		t.Errorf("got %v and %d unsynced items, want a full disk and none", err, d.unsynced)
	}
}
