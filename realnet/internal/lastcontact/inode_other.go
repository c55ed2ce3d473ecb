//go:build !unix

package lastcontact

func inode(string) uint64 { return 0 }

func isMountPoint(string) bool { return false }
