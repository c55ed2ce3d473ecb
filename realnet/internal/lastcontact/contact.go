// Package lastcontact persists when a server last had contact with a majority. It also records the data directory's
// inode, which reveals whether the directory is a copy.
package lastcontact

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
)

// Name is the name of the record's file in a server's data directory.
const Name = "contact.json"

// Record is the content of the contact file. The zero value represents a missing file.
type Record struct {
	DateMs   int64  `json:"date_ms"`    // wall-clock time of the write
	CutOffMs int64  `json:"cut_off_ms"` // time without contact with a majority, as of DateMs
	Inode    uint64 `json:"inode"`      // the data directory's inode, or 0 if the system has none
}

// Read returns the record in dir, or the zero Record if the file doesn't exist.
func Read(d disk.Disk, dir string) (Record, error) {
	var r Record
	path := filepath.Join(dir, Name)
	text, err := disk.ReadFile(d, path, bounded.Record)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Record{}, fmt.Errorf("read %s: %w", path, err)
	}
	return r, nil
}

// Write records that the server in dir has had no contact with a majority for cutOff. It keeps the inode that was first
// recorded, so that a copied directory is still recognised after a server has run in it.
func Write(d disk.Disk, dir string, dateMs int64, cutOff time.Duration) error {
	// Ignore the error, so that a corrupt record is replaced.
	before, _ := Read(d, dir)
	text, _ := json.Marshal(Record{dateMs, cutOff.Milliseconds(), cmp.Or(before.Inode, inode(dir))}) // can't fail
	return datadir.ReplaceFileOn(d, filepath.Join(dir, Name), append(text, '\n'))
}

// maxDurationMs is a century. It keeps a wildly wrong clock from overflowing a time.Duration.
const maxDurationMs = 100 * 365 * 24 * 3600 * 1000

// TimeWithoutQuorum returns how long the server has had no contact with a majority as of dateMs: the recorded duration
// plus the time since the record was written. A clock that was set back doesn't reduce the recorded duration.
func (r Record) TimeWithoutQuorum(dateMs int64) time.Duration {
	if r == (Record{}) {
		return 0
	}
	bounded := func(ms int64) int64 { return min(max(ms, 0), maxDurationMs) }
	return time.Duration(bounded(bounded(r.CutOffMs)+bounded(dateMs-r.DateMs))) * time.Millisecond
}

// Inode returns the inode of dir, which distinguishes it from its copies, or 0 if the system has no inodes.
func Inode(dir string) uint64 { return inode(dir) }

// IsCopy reports whether dir is a copy of the directory in which the server first ran. It can't detect a clone of a
// whole disk.
func (r Record) IsCopy(dir string) bool { return r.Inode != 0 && r.Inode != inode(dir) }

// IsOriginal reports whether dir is certainly not a copy, unless the whole disk was cloned. It returns false for a mount
// point, because the root directories of all file systems of one type have the same inode.
func (r Record) IsOriginal(dir string) bool {
	return r.Inode != 0 && !r.IsCopy(dir) && !isMountPoint(dir)
}
