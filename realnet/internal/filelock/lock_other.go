//go:build !unix

package filelock

import "errors"

// Lock is an advisory lock between processes.
type Lock struct{}

var errNoLock = errors.New("file locks are not supported on this system")

// Open returns an error, because file locks are unsupported on this system.
func Open(string) (*Lock, error) { return nil, errNoLock }

// Lock always returns an error on this system.
func (*Lock) Lock() error { return errNoLock }

// TryLock always returns an error on this system.
func (*Lock) TryLock() (bool, error) { return false, errNoLock }

// Unlock always returns an error on this system.
func (*Lock) Unlock() error { return errNoLock }

// Close does nothing on this system.
func (*Lock) Close() error { return nil }

// LockDir succeeds without locking anything, because file locks are unsupported on this system.
func LockDir(string) (*Lock, error) { return &Lock{}, nil }

// OpenDir returns an error, because file locks are unsupported on this system.
func OpenDir(string) (*Lock, error) { return nil, errNoLock }

// ShareDir succeeds without locking anything, because file locks are unsupported on this system.
func ShareDir(string) (*Lock, error) { return &Lock{}, nil }
