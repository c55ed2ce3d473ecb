package disk

import "sync"

// Mutex is the lock for everything that is held across a disk operation. Its zero value is unlocked.
//
// It replaces sync.Mutex because of testing/synctest, where time moves only while all goroutines are durably blocked. A
// wait for a sync.Cond counts as that, and a wait for a sync.Mutex does not. So one waiter would stop the clock for
// good while the holder sleeps on a stalled disk.
//
// Waiters get the lock in the order in which they came. Else the steps of a purge could keep a Save out.
type Mutex struct {
	mu   sync.Mutex // guards the rest
	turn sync.Cond  // signals that serving has grown
	next uint64     // the ticket of whoever comes next
	// the ticket of the holder. Invariant: serving ≤ next, and they are equal while nobody holds the lock.
	serving uint64
}

// Lock waits for its turn.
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

// TryLock takes the lock if nobody has it or waits for it.
func (m *Mutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.serving != m.next {
		return false
	}
	m.next++
	return true
}

// Unlock panics if nobody has the lock.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.serving == m.next {
		panic("disk: unlock of an unlocked mutex")
	}
	m.serving++
	m.turn.Broadcast()
}
