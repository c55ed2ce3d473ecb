//go:build !linux

package blob

import "parley/internal/disk"

// writeBack syncs after some steps: this system has nothing cheaper.
func writeBack(f disk.File, end int64) error {
	if end%(8*step) != 0 {
		return nil
	}
	return f.Sync()
}

// dropCache does nothing here.
func dropCache(disk.File) {}
