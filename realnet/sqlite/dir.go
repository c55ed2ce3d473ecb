package sqlite

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"parley/internal/sys/disk"
)

const (
	databaseName = "node.db"
	lockName     = "LOCK"
	walSuffix    = "-wal"
)

const initHint = "if this server has never had a database, create one with parleyd init"

// findStore says whether there is a database in dir, and if not, why a person should not wonder.
func findStore(d disk.Disk, dir string) error {
	_, err := d.Size(filepath.Join(dir, databaseName))
	if err == nil || !missing(err) {
		return err
	}
	names, err := d.Names(dir)
	switch {
	case missing(err):
		return &Refused{Reason: Missing, Text: fmt.Sprintf("no database: %q does not exist", dir), Hint: initHint}
	case err != nil:
		return err
	case len(names) == 0:
		return &Refused{Reason: Missing, Text: fmt.Sprintf("no database: %q is empty", dir), Hint: initHint}
	case !slices.ContainsFunc(names, func(name string) bool { return !isHalf(name) }):
		return &Refused{Reason: Missing, Text: fmt.Sprintf("no database in %q, because its creation did not finish", dir),
			Hint: "run parleyd init again"}
	}
	return &Refused{Reason: Foreign, Text: fmt.Sprintf("no database: %q contains other files, but no %s", dir, databaseName),
		Hint: "check that this is the right directory"}
}

// headerSize is how long the head of a database file is.
const headerSize = 100

// checkHeader looks at the database file before SQLite does, so that a file that is not ours is not
// touched at all. Nothing of this process may have it open yet. If the WAL has the first page, that is
// the one that counts: the power may have failed while it was being copied.
func checkHeader(d disk.Disk, path string, w wal) error {
	if w.page1 != nil {
		return checkHead(path, w.page1)
	}
	f, err := d.Open(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	var header [headerSize]byte
	_, err = f.ReadAt(header[:], 0)
	switch {
	case err == io.EOF:
		return damaged("%q is cut short", path)
	case err != nil:
		return err
	}
	return checkHead(path, header[:])
}

func checkHead(path string, header []byte) error {
	switch {
	case string(header[:16]) != "SQLite format 3\x00" || binary.BigEndian.Uint32(header[68:]) != applicationID:
		return &Refused{Reason: Foreign, Text: fmt.Sprintf("%q is not a Parley database", path),
			MayBeCorrupt: true,
			Hint:         "check that this is the right directory. If it is, the file is corrupt: " + hints[LostTail]}
	case header[18] > 2: // SQLite would open it read-only, which looks like a temporary disk error
		return damaged("%q has the unknown write version %d", path, header[18])
	}
	return nil
}

// takeLock keeps other processes out of dir until what it returns is closed.
func takeLock(d disk.Disk, dir string) (io.Closer, error) {
	held, ok, err := d.Lock(filepath.Join(dir, lockName))
	if err == nil && !ok {
		err = inUse(dir)
	}
	return held, err
}

func inUse(dir string) error {
	return &Refused{Reason: InUse, Text: "it is in use by another process", Hint: "a server is probably running with this data directory. Stop it first, or check --data"}
}
