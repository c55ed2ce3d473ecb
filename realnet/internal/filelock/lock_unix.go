//go:build unix

package filelock

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// Lock is an advisory lock between processes, on a file that is never removed. The system frees
// it when its holder dies.
type Lock struct {
	file *os.File
}

// Open opens or makes the lock file. It does not lock.
func Open(path string) (*Lock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock: %w", err)
	}
	return &Lock{file: f}, nil
}

// Lock waits until this process has the lock.
func (l *Lock) Lock() error {
	_, err := l.take(syscall.LOCK_EX)
	return err
}

// TryLock takes the lock if nobody has it, and says whether it did.
func (l *Lock) TryLock() (bool, error) { return l.take(syscall.LOCK_EX | syscall.LOCK_NB) }

// take locks the file. It reports false if the lock is busy and how includes LOCK_NB.
func (l *Lock) take(how int) (bool, error) {
	switch err := flock(l.file, how); {
	case err == nil:
		return true, nil
	case errors.Is(err, syscall.EWOULDBLOCK):
		return false, nil
	default:
		return false, wrapLock(l.file, err)
	}
}

func flock(f *os.File, how int) error {
	for {
		if err := syscall.Flock(int(f.Fd()), how); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

func hasNoLocks(err error) bool {
	for _, no := range []error{syscall.ENOLCK, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS, syscall.EINVAL} {
		if errors.Is(err, no) {
			return true
		}
	}
	return false
}

// Unlock lets others have it.
func (l *Lock) Unlock() error {
	if err := flock(l.file, syscall.LOCK_UN); err != nil && !hasNoLocks(err) {
		return wrapLock(l.file, err)
	}
	return nil
}

// Close unlocks too, at once: a child process that has just begun has the files open for another moment.
func (l *Lock) Close() error {
	return errors.Join(l.Unlock(), l.file.Close())
}

func wrapLock(f *os.File, err error) error {
	if hasNoLocks(err) {
		return fmt.Errorf("lock %s: this file system doesn't support locks, which prevent two processes from corrupting each other's files: %w",
			f.Name(), err)
	}
	return fmt.Errorf("lock %s: %w", f.Name(), err)
}

// LockDir keeps others from making a server in dir at the same time, until what it returns is closed.
func LockDir(dir string) (*Lock, error) {
	lock, err := OpenDir(dir)
	if err != nil {
		return nil, err
	}
	if ok, err := lock.TryLock(); err != nil || !ok {
		return nil, errors.Join(err, fmt.Errorf("%s is being created by another process", dir), lock.file.Close())
	}
	return lock, nil
}

// OpenDir is Open for a lock on a directory.
func OpenDir(dir string) (*Lock, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	return &Lock{file: f}, nil
}

// ShareDir waits for a lock on a directory that others can share, and that keeps out Lock and TryLock.
// It polls, because a blocking system call would stop virtual time while the holder waits for a simulated disk.
func ShareDir(dir string) (*Lock, error) {
	lock, err := OpenDir(dir)
	if err != nil {
		return nil, err
	}
	for {
		taken, err := lock.take(syscall.LOCK_SH | syscall.LOCK_NB)
		if err != nil {
			return nil, errors.Join(err, lock.file.Close())
		}
		if taken {
			return lock, nil
		}
		time.Sleep(10 * time.Millisecond)
	}
}
