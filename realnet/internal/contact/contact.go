// Package contact persists when a server last had contact with a majority. It also records the data directory's inode,
// which reveals whether the directory is a copy.
package contact

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"parley/internal/disk"
	"parley/realnet/internal/datadir"
)

// Name is the file in a server's directory.
const Name = "contact.json"

// Record is the content of the file. The zero value stands for a directory that has none.
type Record struct {
	DateMs   int64  `json:"date_ms"`    // the wall clock when it was written
	CutOffMs int64  `json:"cut_off_ms"` // how long the server had been without a majority by then
	Inode    uint64 `json:"inode"`      // of the directory; 0: the system has none
}

// Read gives the record in dir.
func Read(d disk.Disk, dir string) (Record, error) {
	var r Record
	path := filepath.Join(dir, Name)
	text, err := disk.ReadFile(d, path)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Record{}, fmt.Errorf("read %s: %w", path, err)
	}
	return r, nil
}

// Write records that the server in dir has been without a majority for cutOff. The inode stays the first one: a copy
// that has run is still a copy.
func Write(d disk.Disk, dir string, dateMs int64, cutOff time.Duration) error {
	// a damaged record is replaced
	before, _ := Read(d, dir)
	text, _ := json.Marshal(Record{dateMs, cutOff.Milliseconds(), cmp.Or(before.Inode, inode(dir))}) // plain data
	return datadir.ReplaceFileOn(d, filepath.Join(dir, Name), append(text, '\n'))
}

// mostMs is a century. A wild clock must not overflow a Duration.
const mostMs = 100 * 365 * 24 * 3600 * 1000

// CutOff adds the time since the record was written. A clock that was set back takes nothing away.
func (r Record) CutOff(dateMs int64) time.Duration {
	if r == (Record{}) {
		return 0
	}
	bounded := func(ms int64) int64 { return min(max(ms, 0), mostMs) }
	return time.Duration(bounded(bounded(r.CutOffMs)+bounded(dateMs-r.DateMs))) * time.Millisecond
}

// Inode tells a directory from its copies; 0: the system has none.
func Inode(dir string) uint64 { return inode(dir) }

// Copied says that dir is a copy of the directory in which the server first ran. It cannot tell the clone
// of a whole disk.
func (r Record) Copied(dir string) bool { return r.Inode != 0 && r.Inode != inode(dir) }

// Original says that dir is certainly no copy, short of the clone of a whole disk. The roots of all disks of a kind
// have one inode, so they prove nothing.
func (r Record) Original(dir string) bool {
	return r.Inode != 0 && !r.Copied(dir) && !isMountPoint(dir)
}
