package realnet

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"parley/core/replica"
	"parley/realnet/sqlite"
)

// What the system says, however deep it lies, has the right ending, and a shortage has its name.
func TestJudged(t *testing.T) {
	for _, c := range []struct {
		err    error
		ending replica.Ending
		what   string
		full   bool
	}{
		{nil, replica.StayOff, "", false},
		{errors.New("no"), replica.StayOff, "", false},
		{sqlite.RolledBack("older"), replica.StayOff, "", false},
		{&os.PathError{Op: "open", Path: "lives", Err: syscall.EACCES}, replica.StayOff, "", false},
		{fmt.Errorf("save: %w", syscall.EIO), replica.TryAgain, "", false},
		{&FatalError{"save", &os.PathError{Op: "write", Path: "marker", Err: syscall.ENOSPC}}, replica.AwaitRoom,
			"disk space", true},
		{&FatalError{"save", syscall.EDQUOT}, replica.AwaitRoom, "quota", true},
		{&os.PathError{Op: "open", Path: "lives", Err: syscall.EMFILE}, replica.AwaitRoom,
			"file descriptors (this process is limited to ", false},
		{syscall.ENOMEM, replica.AwaitRoom, "memory", false},
		{&replica.Failure{Ending: replica.AwaitRoom, Err: errors.New("the store says so")}, replica.AwaitRoom,
			"disk space", true},
	} {
		what, _ := Shortage(c.err)
		if got := replica.EndingOf(Judged(c.err)); got != c.ending || !strings.Contains(what, c.what) ||
			(c.what == "") != (what == "") || DiskFull(c.err) != c.full {
			t.Errorf("%v: ending %d, run out of %q, disk full: %t", c.err, got, what, DiskFull(c.err))
		}
	}
}
