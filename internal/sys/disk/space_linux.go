package disk

import "syscall"

// blockSize returns the unit of the block counts in st, in bytes. That is Frsize, because Bsize is the preferred I/O
// size, which may be many times larger.
func blockSize(st *syscall.Statfs_t) int64 {
	if st.Frsize != 0 {
		return int64(st.Frsize)
	}
	return int64(st.Bsize)
}
