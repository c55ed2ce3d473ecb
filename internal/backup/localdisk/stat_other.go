//go:build !unix

package localdisk

import "io/fs"

// sameDisk cannot tell file systems apart on this system.
func sameDisk(_, _ fs.FileInfo) bool { return true }
