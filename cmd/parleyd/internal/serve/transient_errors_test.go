package serve

import (
	"errors"
	"syscall"
	"testing"

	"parley/realnet"
	"parley/realnet/sqlite"
)

// A failing disk and what is in use may pass. Damage, a removal and a wrong directory do not.
func TestMayPass(t *testing.T) {
	for err, want := range map[error]bool{
		&realnet.FatalError{Doing: "save", Err: syscall.EIO}:   true,
		&realnet.FatalError{Doing: "save", Err: syscall.EROFS}: true,
		syscall.EROFS:                           true,
		syscall.EADDRINUSE:                      true,
		&sqlite.Refused{Reason: sqlite.InUse}:   true,
		&sqlite.Refused{Reason: sqlite.Damaged}: false,
		&sqlite.Refused{Reason: sqlite.Missing}: false,
		syscall.EACCES:                          false,
		realnet.ErrRemoved:                      false,
		errors.New("unknown"):                   false,
	} {
		if got := isTransient(realnet.Judged(err)); got != want {
			t.Errorf("%#v may pass: %t", err, got)
		}
	}
}
