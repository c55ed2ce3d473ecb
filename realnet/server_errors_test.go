package realnet

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"parley/core/store"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// What the system says, however deep it lies, has the right ending, and a shortage has its name.
func TestJudged(t *testing.T) {
	for _, c := range []struct {
		err    error
		ending store.Ending
		what   string
		full   bool
	}{
		{nil, store.StayOff, "", false},
		{errors.New("no"), store.StayOff, "", false},
		{sqlite.RolledBack("older"), store.StayOff, "", false},
		{&os.PathError{Op: "open", Path: "lives", Err: syscall.EACCES}, store.StayOff, "", false},
		{fmt.Errorf("save: %w", syscall.EIO), store.TryAgain, "", false},
		{&FatalError{"save", &os.PathError{Op: "write", Path: "marker", Err: syscall.ENOSPC}}, store.AwaitRoom,
			"disk space", true},
		{&FatalError{"save", syscall.EDQUOT}, store.AwaitRoom, "quota", true},
		{&os.PathError{Op: "open", Path: "lives", Err: syscall.EMFILE}, store.AwaitRoom,
			"file descriptors (this process is limited to ", false},
		{syscall.ENOMEM, store.AwaitRoom, "memory", false},
		{&store.Failure{Ending: store.AwaitRoom, Err: errors.New("the store says so")}, store.AwaitRoom,
			"disk space", true},
	} {
		what, _ := serverdir.Shortage(c.err)
		if got := store.EndingOf(Judged(c.err)); got != c.ending || !strings.Contains(what, c.what) ||
			(c.what == "") != (what == "") || serverdir.DiskFull(c.err) != c.full {
			t.Errorf("%v: ending %d, run out of %q, disk full: %t", c.err, got, what, serverdir.DiskFull(c.err))
		}
	}
}
