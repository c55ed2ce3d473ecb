package disk

import "sync"

// Mutex is a fair (FIFO) ticket lock for state that stays locked during a disk operation. Its zero value is unlocked.
//
// It replaces sync.Mutex because of testing/synctest, where time advances only while all goroutines are durably
// blocked. Waiting for a sync.Cond counts as durably blocked, but waiting for a sync.Mutex does not. A single waiter
// would therefore stop the clock permanently while the holder sleeps on a stalled disk.
//
// Waiters acquire the lock in arrival order. Otherwise, the steps of a purge could starve a Save.
type Mutex struct {
	mu   sync.Mutex // guards the fields below
	turn sync.Cond  // signalled when serving increases
	next uint64     // the next ticket to hand out
	// serving is the holder's ticket. Invariant: serving ≤ next, and they are equal while the lock is free.
	serving uint64
}

// Lock acquires the lock, after all earlier callers have released it.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.turn.L == nil {
		m.turn.L = &m.mu
	}
	ticket := m.next
	m.next++
	for m.serving != ticket {
		m.turn.Wait()
	}
}

// TryLock acquires the lock if it is free and has no waiters, and reports whether it did.
func (m *Mutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.serving != m.next {
		return false
	}
	m.next++
	return true
}

// Unlock releases the lock. It panics if the lock is not held.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.serving == m.next {
		panic("disk: unlock of an unlocked mutex")
	}
	m.serving++
	m.turn.Broadcast()
}
