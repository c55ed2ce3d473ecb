package blob

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"parley/realnet/internal/datadir"
)

// The mount point of an unmounted disk looks like a directory that has lost all its copies. To tell the two apart, a
// store on another disk contains a marker file, and a file next to the store's directory (the disk record) says that
// the marker must exist.

const mountMarkerName = "mounted"

// ErrNotMounted means that the disk that holds the store's directory is not mounted.
var ErrNotMounted = errors.New("the disk for files is not mounted")

// DiskRecordPath returns the path of the disk record, which records that the store is on another disk. An operator
// deletes the file to continue with an empty disk.
func (s *Store) DiskRecordPath() string { return s.dir + "-disk" }

// CheckMounted returns ErrNotMounted if the store's directory is a dangling symbolic link or its required marker file
// is missing.
func (s *Store) CheckMounted() error {
	defer s.BeginRead()()
	// Neither a symbolic link nor a mount point exists.
	if _, err := s.disk.Lstat(s.dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, err := s.disk.Stat(s.dir)
	if err == nil && s.exists(s.DiskRecordPath()) {
		_, err = s.disk.Stat(filepath.Join(s.dir, mountMarkerName))
	}
	if err != nil {
		return fmt.Errorf("%w (%v)", ErrNotMounted, err) // not wrapped, or fs.ErrNotExist would suggest a missing copy
	}
	return nil
}

// MarkSeparateDisk records that the directory is on another disk. It makes the marker file durable before it writes the
// disk record.
func (s *Store) MarkSeparateDisk() error {
	if s.exists(s.DiskRecordPath()) {
		return nil
	}
	if err := datadir.ReplaceFileOn(s.disk, filepath.Join(s.dir, mountMarkerName), nil); err != nil {
		return err
	}
	return datadir.ReplaceFileOn(s.disk, s.DiskRecordPath(),
		[]byte("The files are on another disk. The server uses it only while files/"+mountMarkerName+" exists.\n"))
}

// UnmarkSeparateDisk reverses MarkSeparateDisk, for a directory that is no longer on another disk.
func (s *Store) UnmarkSeparateDisk() {
	if s.exists(s.DiskRecordPath()) && s.disk.Remove(s.DiskRecordPath()) == nil && s.syncDir(filepath.Dir(s.dir)) == nil {
		_ = s.disk.Remove(filepath.Join(s.dir, mountMarkerName)) // a leftover marker is ignored without the disk record
	}
}
