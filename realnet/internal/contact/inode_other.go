//go:build !unix

package contact

func inode(string) uint64 { return 0 }

func isMountPoint(string) bool { return false }
