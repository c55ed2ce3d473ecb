//go:build unix

package main

import (
	"io/fs"
	"os"
	"syscall"
)

// sameDisk reports whether two files are on one file system.
func sameDisk(a, b fs.FileInfo) bool {
	return a.Sys().(*syscall.Stat_t).Dev == b.Sys().(*syscall.Stat_t).Dev
}

// giveToOwnerOf gives a file that root has made to the owner of dir, who could not read it otherwise.
func giveToOwnerOf(dir string, f *os.File) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if owner := info.Sys().(*syscall.Stat_t); os.Geteuid() == 0 && owner.Uid != 0 {
		return f.Chown(int(owner.Uid), int(owner.Gid))
	}
	return nil
}
