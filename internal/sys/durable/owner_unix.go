//go:build unix

package durable

import (
	"os"
	"syscall"
)

// ChownToDirOwner changes the owner of a file created by root to the owner of dir, who could not read it otherwise.
func ChownToDirOwner(dir string, f *os.File) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if owner := info.Sys().(*syscall.Stat_t); os.Geteuid() == 0 && owner.Uid != 0 {
		return f.Chown(int(owner.Uid), int(owner.Gid))
	}
	return nil
}
