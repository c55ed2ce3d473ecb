package localfile

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// openUnnamed creates an unnamed file (O_TMPFILE) in dir. It returns nil if that is not supported there.
func openUnnamed(dir string, mode os.FileMode) *os.File {
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, mode)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(procPath(f)); err != nil { // linkUnnamed needs /proc
		_ = f.Close()
		return nil
	}
	return f
}

func linkUnnamed(f *os.File, path string) error {
	if err := unix.Linkat(unix.AT_FDCWD, procPath(f), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
		return &os.PathError{Op: "create", Path: path, Err: err}
	}
	return nil
}

func procPath(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }
