package disk

import "syscall"

// blockSize returns the unit of the block counts in st, in bytes.
func blockSize(st *syscall.Statfs_t) int64 { return int64(st.Bsize) }
