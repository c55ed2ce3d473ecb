package client

import "parley/realnet/internal/filelock"

// FileLock is an advisory lock between processes, on a file that is never removed. The system frees it when its holder
// dies. Only Unix has such locks: elsewhere none can be opened.
type FileLock filelock.Lock

// OpenFileLock opens or makes the lock file. It does not lock.
func OpenFileLock(path string) (*FileLock, error) {
	l, err := filelock.Open(path)
	return (*FileLock)(l), err
}

// OpenFileLocks is OpenFileLock for a lock that has other files too, where older programs look for it. Those that
// cannot be opened are left out. All who use the lock name path first, so nobody waits in a circle.
func OpenFileLocks(path string, also ...string) (*FileLock, error) {
	l, err := filelock.OpenAll(path, also...)
	return (*FileLock)(l), err
}

// Lock waits until this process has the lock.
func (l *FileLock) Lock() error { return (*filelock.Lock)(l).Lock() }

// TryLock takes the lock if nobody has it, and says whether it did.
func (l *FileLock) TryLock() (bool, error) { return (*filelock.Lock)(l).TryLock() }

// Unlock lets others have it.
func (l *FileLock) Unlock() error { return (*filelock.Lock)(l).Unlock() }

// Close unlocks it, and closes its files.
func (l *FileLock) Close() error { return (*filelock.Lock)(l).Close() }
