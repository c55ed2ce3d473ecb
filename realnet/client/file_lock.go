package client

import "parley/realnet/internal/filelock"

// FileLock is an advisory inter-process lock on a file that is never removed. The operating system releases the lock
// when its holder exits. It is supported only on Unix; on other systems, opening one fails.
type FileLock filelock.Lock

// OpenFileLock opens or creates the lock file without locking it.
func OpenFileLock(path string) (*FileLock, error) {
	l, err := filelock.Open(path)
	return (*FileLock)(l), err
}

// Lock blocks until this process holds the lock.
func (l *FileLock) Lock() error { return (*filelock.Lock)(l).Lock() }

// TryLock acquires the lock if it is free, and reports whether it succeeded.
func (l *FileLock) TryLock() (bool, error) { return (*filelock.Lock)(l).TryLock() }

// Unlock releases the lock.
func (l *FileLock) Unlock() error { return (*filelock.Lock)(l).Unlock() }

// Close releases the lock and closes its files.
func (l *FileLock) Close() error { return (*filelock.Lock)(l).Close() }
