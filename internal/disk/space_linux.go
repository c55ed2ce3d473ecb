package disk

import "syscall"

// blockSize is what a file system counts its blocks in: not the size that it likes best to read and write, which may be
// many times as large.
func blockSize(st *syscall.Statfs_t) int64 {
	if st.Frsize != 0 {
		return int64(st.Frsize)
	}
	return int64(st.Bsize)
}
