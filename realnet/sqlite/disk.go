package sqlite

import (
	"errors"
	"io/fs"

	"parley/internal/sys/disk"
)

// DiskSpace is what we may still write to the disk that path is on, and how large that is.
func DiskSpace(path string) (free, total int64, err error) { return disk.System{}.Space(path) }

// missing says whether there is no such file.
func missing(err error) bool { return errors.Is(err, fs.ErrNotExist) }
