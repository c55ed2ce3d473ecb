package platter

import "syscall"

// Kind is what an operation does.
type Kind string

// The kinds of operations that can fail. They are system calls: what SQLite makes of one depends on the file.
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
	Mapping    Kind = "map" // the WAL's index, into memory
)

// Kinds are all of them.
var Kinds = []Kind{Reading, Writing, Truncating, Syncing, SyncingDir, Opening, Looking, Removing, Renaming, Mapping}

// Failure says which operation fails. A failed write may have been done in part; a failed sync leaves
// what it should have synced visible, clean, and not on the disk.
type Failure struct {
	Kind  Kind
	Nth   int           // from 1; 0: none
	Ever  bool          // the later ones fail, too
	Half  bool          // of a failed write the first half is done
	More  int           // so many after it fail, too
	Errno syscall.Errno // what the system says; 0: EIO
}

// hits says whether the nth operation fails.
func (f *Failure) hits(kind Kind, nth int) bool {
	begun := f.Nth > 0 && nth >= f.Nth
	return f.Kind == kind && begun && (f.Ever || nth <= f.Nth+f.More)
}

// Fail makes an operation from now on fail.
func (p *Platter) Fail(f Failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fail = f
	clear(p.done)
}

// Done counts operations of a kind since Fail, or ever.
func (p *Platter) Done(k Kind) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.done[k]
}

// Failing says whether some operation of p is to fail.
func (p *Platter) Failing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fail.Nth > 0
}

// SetHook has hook called before each operation that would reach a real disk, in the goroutine of that operation. Nil
// removes it. No lock of the platter is held meanwhile, so the hook may sleep or block: that is a slow or stalled disk.
// If it returns an error, which should be a syscall.Errno, the operation fails as Failure describes.
//
// The hook stays through Kill and CutPower. These do not interrupt it, and a killed process no longer calls it.
func (p *Platter) SetHook(hook func(Kind) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hook = hook
}

// attempt begins an operation: it calls the hook, counts the operation, and says how it fails. The caller holds the
// platter's lock, which is released meanwhile. So what the caller saw before may have changed.
func (proc *Process) attempt(k Kind) error {
	if err := proc.callHook(k); err != nil {
		return err
	}
	p := proc.p
	p.done[k]++
	switch {
	case !p.fail.hits(k, p.done[k]):
		return nil
	case p.fail.Errno == 0:
		return syscall.EIO
	}
	return p.fail.Errno
}

// callHook is attempt for an operation that is not counted.
func (proc *Process) callHook(k Kind) (err error) {
	hook := proc.p.hook
	if hook != nil && !proc.killed {
		proc.p.unlocked(func() { err = hook(k) })
	}
	if proc.killed {
		return errKilled
	}
	return err
}

func (p *Platter) unlocked(do func()) {
	p.mu.Unlock()
	defer p.mu.Lock()
	do()
}
