//go:build unix

package textio

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Readable reports whether f becomes readable within the timeout. It consumes no input, so a later prompt receives
// everything that was typed.
func Readable(f *os.File, within time.Duration) bool {
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
	for {
		n, err := unix.Poll(fds, int(within.Milliseconds()))
		if err != unix.EINTR {
			return n > 0 && fds[0].Revents&unix.POLLNVAL == 0
		}
	}
}
