//go:build linux || darwin

package fdlimit

import "syscall"

// Current is how many files this process may have open, 0: nobody knows.
func Current() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(limit.Cur, 1<<30))
}
