package proctest

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"unsafe"

	"parley/internal/testing/tier"
)

// OpenPTY returns both ends of a new 80×24 pseudo-terminal.
func OpenPTY(t testing.TB) (master, slave *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		tier.Lacks(t, "a pseudo-terminal: %v", err)
	}
	var number, unlock int32
	Ioctl(t, master, syscall.TIOCSPTLCK, unsafe.Pointer(&unlock))
	Ioctl(t, master, syscall.TIOCGPTN, unsafe.Pointer(&number))
	slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		tier.Lacks(t, "a pseudo-terminal: %v", err)
	}
	size := [4]uint16{24, 80}
	Ioctl(t, slave, syscall.TIOCSWINSZ, unsafe.Pointer(&size))
	t.Cleanup(func() { master.Close(); slave.Close() })
	return master, slave
}

// Ioctl reads or changes the state of a terminal.
func Ioctl(t testing.TB, f *os.File, request uintptr, arg unsafe.Pointer) {
	t.Helper()
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), request, uintptr(arg)); errno != 0 {
		t.Fatalf("ioctl %#x: %v", request, errno)
	}
}
