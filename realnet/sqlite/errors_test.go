package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"

	lib "modernc.org/sqlite/lib"

	"parley/core/store"
)

// What SQLite and the system say has one of three endings.
func TestEndings(t *testing.T) {
	said := func(code int32, errno syscall.Errno) error {
		return fmt.Errorf("save 7: %w", &fault{code: code, errno: errno})
	}
	for _, c := range []struct {
		name string
		err  error
		want store.Ending
	}{
		{"a full disk", said(lib.SQLITE_FULL, 0), store.AwaitRoom},
		{"a quota", said(lib.SQLITE_IOERR_WRITE, syscall.EDQUOT), store.AwaitRoom},
		{"a sync without room", said(lib.SQLITE_IOERR_FSYNC, syscall.ENOSPC), store.AwaitRoom},
		{"an index of the WAL that cannot grow", said(lib.SQLITE_IOERR_SHMSIZE, syscall.ENOSPC), store.AwaitRoom},
		{"the same, and no word from the system", said(lib.SQLITE_IOERR_SHMSIZE, 0), store.AwaitRoom},
		{"an index of the WAL on a disk that fails", said(lib.SQLITE_IOERR_SHMSIZE, syscall.EIO), store.TryAgain},
		{"no descriptor", said(lib.SQLITE_CANTOPEN, syscall.EMFILE), store.AwaitRoom},
		{"no memory", said(lib.SQLITE_NOMEM, 0), store.AwaitRoom},
		{"no memory for a read", said(lib.SQLITE_IOERR_NOMEM, 0), store.AwaitRoom},
		{"Go finds no descriptor", &fs.PathError{Op: "open", Path: "marker", Err: syscall.ENFILE}, store.AwaitRoom},
		{"a sync that fails", said(lib.SQLITE_IOERR_FSYNC, syscall.EIO), store.TryAgain},
		{"Go's own read fails", &fs.PathError{Op: "read", Path: "marker", Err: syscall.EIO}, store.TryAgain},
		{"a file of somebody else", said(lib.SQLITE_CANTOPEN, syscall.EACCES), store.StayOff},
		{"a file system for reading", &fs.PathError{Op: "open", Path: "marker", Err: syscall.EROFS}, store.StayOff},
		{"another process writes", said(lib.SQLITE_BUSY, 0), store.TryAgain},
		{"a mistake of ours", said(lib.SQLITE_CONSTRAINT, 0), store.StayOff},
		{"a damaged store that does not open", lostTail("frame 7"), store.StayOff},
	} {
		if got := store.EndingOf(ending(c.err)); got != c.want {
			t.Errorf("%s: ending %d, want %d", c.name, got, c.want)
		}
		if !errors.Is(ending(c.err), c.err) {
			t.Errorf("%s: the cause is gone", c.name)
		}
	}
	if err := endingInUse(damaged("row 7")); store.EndingOf(err) != store.TryAgain {
		t.Errorf("damage met in use: %v", err)
	}
}

// SQLite reports a lack of memory without a system error. Callers recognise it by ENOMEM, and would otherwise blame
// the disk.
func TestOutOfMemoryIsENOMEM(t *testing.T) {
	for _, err := range []error{&fault{code: lib.SQLITE_NOMEM}, &fault{code: lib.SQLITE_IOERR_NOMEM}, errNoMemory} {
		if !errors.Is(ending(err), syscall.ENOMEM) {
			t.Errorf("%#v does not match ENOMEM", err)
		}
	}
	if errors.Is(ending(&fault{code: lib.SQLITE_FULL}), syscall.ENOMEM) {
		t.Error("a full disk matches ENOMEM")
	}
}
