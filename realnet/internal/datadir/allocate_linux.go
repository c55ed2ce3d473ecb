package datadir

import (
	"errors"
	"os"
	"syscall"
)

// allocate gives f so many bytes that are really there. Some file systems promise them and keep nothing, ZFS for one.
func allocate(f *os.File, size int64) error {
	err := syscall.EINTR
	for err == syscall.EINTR {
		err, _ = syscall.Fallocate(int(f.Fd()), 0, 0, size).(syscall.Errno)
	}
	if err != 0 && err != syscall.EOPNOTSUPP && err != syscall.ENOSYS {
		return err
	}
	info, failed := f.Stat()
	if failed != nil {
		return failed
	}
	if err == 0 && info.Sys().(*syscall.Stat_t).Blocks*512 >= size {
		return nil
	}
	return errors.Join(f.Truncate(0), writeAll(f, size))
}
