//go:build unix

package lastcontact

import "syscall"

func inode(path string) uint64 {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return 0
	}
	return uint64(st.Ino)
}

func isMountPoint(dir string) bool {
	var here, above syscall.Stat_t
	return syscall.Stat(dir, &here) != nil || syscall.Stat(dir+"/..", &above) != nil || here.Dev != above.Dev
}
