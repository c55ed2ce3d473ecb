package sqlite

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"

	lib "modernc.org/sqlite/lib"

	"parley/core/replica"
)

// fault is an error of SQLite's. It unwraps to what the system said.
type fault struct {
	code  int32         // extended
	errno syscall.Errno // 0: SQLite does not tell
	text  string
}

func (f *fault) Error() string { return f.text }

func (f *fault) Unwrap() error {
	if f.errno == 0 {
		return nil
	}
	return f.errno
}

// telling says whether sqlite3_system_errno belongs to an error with this code.
func telling(code int32) bool {
	return code&0xff == lib.SQLITE_IOERR || code&0xff == lib.SQLITE_CANTOPEN
}

// ending gives an error the ending that it has for the server.
func ending(err error) error {
	if err == nil || errors.As(err, new(*replica.Failure)) {
		return err
	}
	return &replica.Failure{Ending: endingOf(err), Err: err}
}

// endingInUse is ending for a store that was open. Damage ends only that life: the next start reads everything, and
// repairs what is damaged or refuses.
func endingInUse(err error) error {
	if isDamage(err) {
		return &replica.Failure{Ending: replica.TryAgain, Err: err}
	}
	return ending(err)
}

func endingOf(err error) replica.Ending {
	var theirs *fault
	switch {
	case errors.As(err, new(*Refused)):
		return replica.StayOff
	case ranOut(err):
		return replica.AwaitRoom
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrNotExist):
		return replica.StayOff
	case errors.As(err, &theirs) && slices.Contains(unanswered, theirs.code&0xff), errors.As(err, new(syscall.Errno)):
		return replica.TryAgain
	}
	return replica.StayOff // a mistake of ours
}

// unanswered are SQLite's codes for a disk, or somebody who holds the database, that may answer the next time.
var unanswered = []int32{lib.SQLITE_IOERR, lib.SQLITE_CORRUPT, lib.SQLITE_NOTADB, lib.SQLITE_CANTOPEN, lib.SQLITE_BUSY,
	// the last: WAL or index could be opened for reading only
	lib.SQLITE_LOCKED, lib.SQLITE_PROTOCOL, lib.SQLITE_READONLY}

// shortages are what the system says when something ran out.
var shortages = []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, errNoMemory}

// ranOut says whether err is a lack of room, of descriptors or of memory.
func ranOut(err error) bool {
	if slices.ContainsFunc(shortages, func(s error) bool { return errors.Is(err, s) }) {
		return true
	}
	var theirs *fault
	if !errors.As(err, &theirs) {
		return false
	}
	switch theirs.code {
	case lib.SQLITE_IOERR_NOMEM:
		return true
	case lib.SQLITE_IOERR_SHMSIZE: // the index of the WAL could not grow
		return theirs.errno == 0
	}
	return theirs.code&0xff == lib.SQLITE_FULL || theirs.code&0xff == lib.SQLITE_NOMEM
}

// isDamage says whether err means that something is not what was written.
func isDamage(err error) bool {
	var refused *Refused
	if errors.As(err, &refused) {
		return refused.Reason == Damaged
	}
	return bySQLite(err)
}

// bySQLite says whether that is SQLite's word. It says the same of a disk that gives EIO: its files for Unix make
// SQLITE_IOERR_CORRUPTFS of that, and its statements SQLITE_CORRUPT.
func bySQLite(err error) bool {
	var theirs *fault
	return (errors.As(err, &theirs) && corrupt(theirs.code)) || errors.Is(err, errPages)
}
