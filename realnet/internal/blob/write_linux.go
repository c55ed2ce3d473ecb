package blob

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"parley/internal/sys/disk"
)

// writeBack starts writeback of the chunk that ends at offset end, and waits for the previous chunk. Unlike a sync, it
// doesn't commit the file system's journal.
func writeBack(file disk.File, end int64) error {
	f, ok := file.(*os.File)
	if !ok {
		return nil
	}
	err := unix.SyncFileRange(int(f.Fd()), end-writebackChunk, writebackChunk, unix.SYNC_FILE_RANGE_WRITE)
	if err == nil && end >= 2*writebackChunk {
		err = unix.SyncFileRange(int(f.Fd()), end-2*writebackChunk, writebackChunk, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	}
	if errors.Is(err, errors.ErrUnsupported) || err == unix.EINVAL || err == unix.EPERM || err == unix.EINTR {
		return f.Sync()
	}
	return os.NewSyscallError("sync_file_range", err) // the final sync would not report this error again
}

// dropCache evicts a synced file from the page cache, so that the next read comes from the disk.
func dropCache(file disk.File) {
	if f, ok := file.(*os.File); ok {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	}
}
