//go:build !linux

package blob

import "parley/internal/sys/disk"

// writeBack syncs the file after every eighth chunk, because this system has no cheaper way to start writeback.
func writeBack(f disk.File, end int64) error {
	if end%(8*writebackChunk) != 0 {
		return nil
	}
	return f.Sync()
}

// dropCache does nothing on this system.
func dropCache(disk.File) {}
