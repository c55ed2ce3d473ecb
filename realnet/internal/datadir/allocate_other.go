//go:build !linux

package datadir

import "os"

// allocate gives f so many bytes that are really there.
func allocate(f *os.File, size int64) error { return writeAll(f, size) }
