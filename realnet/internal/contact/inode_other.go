//go:build !unix

package contact

func inode(string) uint64 { return 0 }
