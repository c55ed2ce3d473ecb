package disk

import "syscall"

// blockSize is what a file system counts its blocks in.
func blockSize(st *syscall.Statfs_t) int64 { return int64(st.Bsize) }
