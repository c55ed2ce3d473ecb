//go:build linux && (amd64 || arm64)

package disk

import (
	"errors"
	"os"
	"syscall"
)

// Reread lets the system forget what it keeps of a file in memory: what is read next comes from the disk.
// After a failed sync the two may differ, and the system believes its memory.
func (System) Reread(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	const dontNeed = 4
	err = f.Sync() // what is not written is not forgotten
	if _, _, errno := syscall.Syscall6(syscall.SYS_FADVISE64, f.Fd(), 0, 0, dontNeed, 0, 0); errno != 0 {
		err = errors.Join(err, errno)
	}
	return errors.Join(err, f.Close())
}
