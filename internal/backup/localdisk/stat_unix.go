//go:build unix

package localdisk

import (
	"io/fs"
	"syscall"
)

// sameDisk reports whether two files are on one file system.
func sameDisk(a, b fs.FileInfo) bool {
	return a.Sys().(*syscall.Stat_t).Dev == b.Sys().(*syscall.Stat_t).Dev
}
