//go:build linux || darwin

package disk

import "syscall"

// Space returns the number of bytes available to this process on the file system that contains path, and that file
// system's size.
func (System) Space(path string) (free, total int64, err error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return 0, 0, err
	}
	unit := blockSize(&st)
	return int64(st.Bavail) * unit, int64(st.Blocks) * unit, nil
}
