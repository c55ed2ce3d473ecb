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
	also *[]*os.File // a pointer, as programs may compare locks
}

// files are all that stand for the lock, its own first.
func (l *Lock) files() []*os.File {
	if l.also == nil {
		return []*os.File{l.file}
	}
	return append([]*os.File{l.file}, *l.also...)
}

// Open opens or makes the lock file. It does not lock.
func Open(path string) (*Lock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock: %w", err)
	}
	return &Lock{file: f}, nil
}

// OpenAll is Open for a lock that has other files too, where older programs look for it. Those that cannot be
// opened are left out. All who use the lock name path first, so nobody waits in a circle.
func OpenAll(path string, also ...string) (*Lock, error) {
	l, err := Open(path)
	if err != nil {
		return nil, err
	}
	l.also = &[]*os.File{}
	for _, other := range also {
		if f, err := os.OpenFile(other, os.O_RDWR|os.O_CREATE, 0o600); err == nil {
			*l.also = append(*l.also, f)
		}
	}
	return l, nil
}

// Lock waits until this process has the lock.
func (l *Lock) Lock() error {
	_, err := l.take(syscall.LOCK_EX)
	return err
}

// TryLock takes the lock if nobody has it, and says whether it did.
func (l *Lock) TryLock() (bool, error) { return l.take(syscall.LOCK_EX | syscall.LOCK_NB) }

// take locks all files. A file system may have no locks: then it has to be one of the others that keeps processes apart.
func (l *Lock) take(how int) (bool, error) {
	var none error
	taken := 0
	for _, f := range l.files() {
		switch err := flock(f, how); {
		case err == nil:
			taken++
		case hasNoLocks(err):
			none = err
		case errors.Is(err, syscall.EWOULDBLOCK):
			return false, l.Unlock()
		default:
			return false, errors.Join(wrapLock(f, err), l.Unlock())
		}
	}
	if taken == 0 {
		return false, wrapLock(l.file, none)
	}
	return true, nil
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
	var failed error
	for _, f := range l.files() {
		if err := flock(f, syscall.LOCK_UN); err != nil && !hasNoLocks(err) {
			failed = errors.Join(failed, wrapLock(f, err))
		}
	}
	return failed
}

// Close unlocks too, at once: a child process that has just begun has the files open for another moment.
func (l *Lock) Close() error {
	err := l.Unlock()
	for _, f := range l.files() {
		err = errors.Join(err, f.Close())
	}
	return err
}

func wrapLock(f *os.File, err error) error {
	if hasNoLocks(err) {
		return fmt.Errorf("lock %s: this file system has no locks, without which two processes would spoil each other's files: %w", f.Name(), err)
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
		return nil, errors.Join(err, fmt.Errorf("%s is being made by another process", dir), lock.file.Close())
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
