//go:build unix

package textio

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// readable waits until a read would not block. It reads nothing, so a later prompt gets all that is typed.
func readable(f *os.File, within time.Duration) bool {
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
	for {
		n, err := unix.Poll(fds, int(within.Milliseconds()))
		if err != unix.EINTR {
			return n > 0 && fds[0].Revents&unix.POLLNVAL == 0
		}
	}
}
