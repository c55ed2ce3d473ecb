package sqlite

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"

	lib "modernc.org/sqlite/lib"

	"parley/core/store"
)

// This file classifies storage errors. Each error is assigned a store.Ending, which tells the server whether to
// restart, wait for free resources or stay down.

// fault is an error returned by SQLite. It unwraps to the underlying system error.
type fault struct {
	code  int32         // SQLite's extended result code
	errno syscall.Errno // 0 if SQLite doesn't report one
	text  string
}

func (f *fault) Error() string { return f.text }

func (f *fault) Unwrap() error {
	switch {
	case f.code&0xff == lib.SQLITE_NOMEM || f.code == lib.SQLITE_IOERR_NOMEM: // SQLite reports no errno for these
		return syscall.ENOMEM
	case f.errno == 0:
		return nil
	}
	return f.errno
}

// telling reports whether sqlite3_system_errno is meaningful for an error with this result code.
func telling(code int32) bool {
	return code&0xff == lib.SQLITE_IOERR || code&0xff == lib.SQLITE_CANTOPEN
}

// ending wraps err in a store.Failure that tells the server how to react, unless err is nil or already wrapped.
func ending(err error) error {
	if err == nil || errors.As(err, new(*store.Failure)) {
		return err
	}
	return &store.Failure{Ending: classifyError(err), Err: err}
}

// endingInUse is like ending, but for a store that is already open. Corruption then only restarts the server, because
// the next start checks all data and either repairs it or refuses to open it.
func endingInUse(err error) error {
	if isDamage(err) {
		return &store.Failure{Ending: store.TryAgain, Err: err}
	}
	return ending(err)
}

func classifyError(err error) store.Ending {
	var theirs *fault
	switch {
	case errors.As(err, new(*Refused)):
		return store.StayOff
	case isResourceExhausted(err):
		return store.AwaitRoom
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrNotExist):
		return store.StayOff
	case errors.As(err, &theirs) && slices.Contains(transientCodes, theirs.code&0xff), errors.As(err, new(syscall.Errno)):
		return store.TryAgain
	}
	return store.StayOff // any other error is a bug in Parley
}

// transientCodes are SQLite's result codes for disk errors and lock conflicts that may not recur on a retry.
var transientCodes = []int32{lib.SQLITE_IOERR, lib.SQLITE_CORRUPT, lib.SQLITE_NOTADB, lib.SQLITE_CANTOPEN, lib.SQLITE_BUSY,
	// SQLITE_READONLY means that the WAL or its index could be opened only for reading.
	lib.SQLITE_LOCKED, lib.SQLITE_PROTOCOL, lib.SQLITE_READONLY}

// exhaustionErrors are the system errors that indicate an exhausted resource.
var exhaustionErrors = []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}

// isResourceExhausted reports whether err indicates a lack of disk space, file descriptors or memory.
func isResourceExhausted(err error) bool {
	if slices.ContainsFunc(exhaustionErrors, func(s error) bool { return errors.Is(err, s) }) {
		return true
	}
	var theirs *fault
	if !errors.As(err, &theirs) {
		return false
	}
	if theirs.code == lib.SQLITE_IOERR_SHMSIZE { // the WAL index could not grow
		return theirs.errno == 0
	}
	return theirs.code&0xff == lib.SQLITE_FULL
}

// isDamage reports whether err indicates corrupt data.
func isDamage(err error) bool {
	if refused, ok := errors.AsType[*Refused](err); ok {
		return refused.Reason == Damaged
	}
	return isSQLiteCorruption(err)
}

// isSQLiteCorruption reports whether err is a corruption error from SQLite itself, including a failed quick_check. SQLite returns
// the same error for a read that fails with EIO: its Unix VFS maps EIO to SQLITE_IOERR_CORRUPTFS, which statements
// report as SQLITE_CORRUPT.
func isSQLiteCorruption(err error) bool {
	var theirs *fault
	return (errors.As(err, &theirs) && corrupt(theirs.code)) || errors.Is(err, errPages)
}
