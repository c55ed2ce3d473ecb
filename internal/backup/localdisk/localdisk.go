// Package localdisk finds out which disk a directory is on, and how much of it backups may use.
package localdisk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"parley/core/chat"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/server/remembered"
	"parley/realnet/sqlite"
)

// MinServerFreeBytes is the free space that a server needs on its disk.
const MinServerFreeBytes = 64 << 20

// MountPoint returns the root of the file system that contains path, or would contain it once created. It returns "" if
// that can't be determined.
func MountPoint(path string) string {
	if bucket.IsURL(path) {
		return ""
	}
	if whole, err := remembered.Absolute(path); err == nil {
		path = whole
	}
	real, err := filepath.EvalSymlinks(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		real, err = filepath.EvalSymlinks(path)
	}
	here, err := os.Stat(real)
	if err != nil {
		return ""
	}
	for up := filepath.Dir(real); up != real; real, up = up, filepath.Dir(up) {
		if above, err := os.Stat(up); err != nil || !sameDisk(here, above) {
			break
		}
	}
	return real
}

// OnServersDisk reports whether dir is on the same disk as the database or attachments in the data directory.
func OnServersDisk(dir, data string) bool {
	disk, err := os.Stat(MountPoint(dir))
	return err == nil && slices.ContainsFunc([]string{"store", "files"}, func(name string) bool {
		own, err := os.Stat(MountPoint(filepath.Join(data, name)))
		return err == nil && sameDisk(disk, own)
	})
}

// ReservedSpace returns the number of bytes that attachment copies must leave free on the disk of dir.
func ReservedSpace(dir, data string, settings chat.Settings) int64 {
	room := 5 * DirSize(filepath.Join(data, "store"))
	// A server rejects uploads with less than 2*MinServerFreeBytes free, and its cache may use half of the remainder.
	if OnServersDisk(dir, data) {
		room += 2*MinServerFreeBytes + SpaceForUploads(dir, max(4*settings.LargestFile(), 1<<30))
	}
	return room
}

// SpaceForUploads caps wanted at a quarter of the size of dir's disk, so that backups still fit on a small disk.
func SpaceForUploads(dir string, wanted int64) int64 {
	_, total, _ := sqlite.DiskSpace(dir) // if this fails, the free space is unknown too
	return min(wanted, total/4)
}

// DirSize returns the total size of the regular files under a directory.
func DirSize(data string) (n int64) {
	// Unreadable entries are ignored.
	_ = filepath.WalkDir(data+"/", func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				n += info.Size()
			}
		}
		return nil
	})
	return n
}
