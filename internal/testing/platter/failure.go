package platter

import "syscall"

// Kind is the type of a disk operation.
type Kind string

// The kinds of operation that can fail. They correspond to system calls, so the error that SQLite reports for one
// depends on the file.
const (
	Reading    Kind = "read"
	Writing    Kind = "write"
	Truncating Kind = "truncate"
	Syncing    Kind = "sync"
	SyncingDir Kind = "sync of a directory"
	Opening    Kind = "open"
	Looking    Kind = "look"
	Removing   Kind = "remove"
	Renaming   Kind = "rename"
	Mapping    Kind = "map" // mapping the WAL index into memory
)

// Kinds lists every Kind.
var Kinds = []Kind{Reading, Writing, Truncating, Syncing, SyncingDir, Opening, Looking, Removing, Renaming, Mapping}

// Failure specifies which operations fail. A failed write may be partly applied. After a failed sync, the unsynced data
// remains visible and is marked clean, but never becomes durable.
type Failure struct {
	Kind  Kind
	Nth   int           // the first operation of Kind that fails, counted from 1; 0 for none
	Ever  bool          // all later operations of Kind fail too
	Half  bool          // a failed write still writes its first half
	More  int           // the number of following operations that fail too
	Errno syscall.Errno // the error to return; 0 means EIO
}

// matches reports whether the nth operation of the given kind fails.
func (f *Failure) matches(kind Kind, nth int) bool {
	begun := f.Nth > 0 && nth >= f.Nth
	return f.Kind == kind && begun && (f.Ever || nth <= f.Nth+f.More)
}

// Fail arms the failure f, counting operations from now on.
func (p *Platter) Fail(f Failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fail = f
	clear(p.opCounts)
}

// Done returns the number of operations of kind k since the last call to Fail, or since the platter was created.
func (p *Platter) Done(k Kind) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.opCounts[k]
}

// Failing reports whether a failure is armed.
func (p *Platter) Failing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fail.Nth > 0
}

// SetHook installs a hook that is called before each operation that would reach a real disk, on that operation's
// goroutine. A nil hook removes it. The platter's lock is not held during the call, so the hook may sleep or block to
// simulate a slow or stalled disk. If the hook returns an error, which should be a syscall.Errno, the operation fails
// as described for Failure.
//
// The hook remains installed after Kill and CutPower. They don't interrupt a running hook, but a killed process no
// longer calls it.
func (p *Platter) SetHook(hook func(Kind) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hook = hook
}

// attempt starts an operation: it calls the hook, counts the operation, and returns the injected error, if any. The
// caller must hold the platter's lock. The lock is released while the hook runs, so state that the caller read earlier
// may have changed.
func (proc *Process) attempt(k Kind) error {
	if err := proc.callHook(k); err != nil {
		return err
	}
	p := proc.p
	p.opCounts[k]++
	switch {
	case !p.fail.matches(k, p.opCounts[k]):
		return nil
	case p.fail.Errno == 0:
		return syscall.EIO
	}
	return p.fail.Errno
}

// callHook is like attempt, but neither counts the operation nor applies the armed Failure.
func (proc *Process) callHook(k Kind) (err error) {
	hook := proc.p.hook
	if hook != nil && !proc.killed {
		proc.p.withoutLock(func() { err = hook(k) })
	}
	if proc.killed {
		return errKilled
	}
	return err
}

func (p *Platter) withoutLock(do func()) {
	p.mu.Unlock()
	defer p.mu.Lock()
	do()
}
