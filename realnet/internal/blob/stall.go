package blob

import (
	"errors"
	"io"
	"sync"
	"time"
)

// ErrStalled means that the caller stopped waiting for an unresponsive disk.
var ErrStalled = errors.New("this server's attachment disk is not responding")

const (
	// A disk operation counts as stalled after minStall, which is longer than the slowest supported fsync. For
	// slowPeriod after a slow operation completes, the limit is twice that operation's duration, up to maxStall, so
	// that a disk that is always slow remains usable.
	minStall   = 7 * time.Second
	maxStall   = 30 * time.Second
	slowPeriod = time.Minute
)

// DiskMonitor times disk operations, which cannot be interrupted, so that callers can stop waiting for them.
// The zero value is ready to use.
type DiskMonitor struct {
	mu         sync.Mutex
	overdueOps int           // number of running operations that have exceeded their limit
	stalled    chan struct{} // closed while overdue > 0
	slowest    time.Duration
	slowestAt  time.Time
}

// Begin starts to time an operation. Call end when the operation has returned.
func (m *DiskMonitor) Begin() (end func()) {
	began := time.Now()
	counted := make(chan struct{})
	late := time.AfterFunc(min(max(minStall, 2*m.Slowest()), maxStall), func() {
		m.countOverdue(1)
		close(counted)
	})
	return func() {
		m.record(time.Since(began))
		if !late.Stop() {
			<-counted
			m.countOverdue(-1)
		}
	}
}

func (m *DiskMonitor) countOverdue(change int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.overdueOps == 0 {
		close(m.stalledChan())
	}
	m.overdueOps += change
	if m.overdueOps == 0 {
		m.stalled = nil
	}
}

// stalledChan returns the channel that is closed while the disk is stalled. The caller must hold m.mu.
func (m *DiskMonitor) stalledChan() chan struct{} {
	if m.stalled == nil {
		m.stalled = make(chan struct{})
	}
	return m.stalled
}

func (m *DiskMonitor) record(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if took >= m.slowest/2 || time.Since(m.slowestAt) > slowPeriod {
		m.slowest = min(took, maxStall)
		m.slowestAt = time.Now()
	}
}

// Slowest estimates the duration of the slowest operations that have completed recently.
func (m *DiskMonitor) Slowest() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.slowestAt) > slowPeriod {
		return 0
	}
	return m.slowest
}

// Stalled reports whether an operation is overdue. A nil Monitor is never stalled.
func (m *DiskMonitor) Stalled() bool {
	if m == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.overdueOps > 0
}

// Await returns the result of work, or ErrStalled as soon as the disk stalls. In that case work continues in the
// background, and a successful result is passed to discard unless that is nil. With a nil Monitor, Await always waits.
func Await[T any](m *DiskMonitor, work func() (T, error), discard func(T)) (none T, _ error) {
	if m == nil {
		return work()
	}
	if m.Stalled() { // failing early bounds the number of blocked threads
		return none, ErrStalled
	}
	var result T
	var err error
	done := m.Run(func() { result, err = work() })
	select {
	case <-done:
		return result, err
	default:
	}
	go func() {
		<-done
		if err == nil && discard != nil {
			discard(result)
		}
	}()
	return none, ErrStalled
}

// Run starts work even on a stalled disk, and waits for it until the disk stalls. done is closed when
// work has returned.
func (m *DiskMonitor) Run(work func()) (done <-chan struct{}) {
	m.mu.Lock()
	stalled := m.stalledChan()
	m.mu.Unlock()
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		work()
	}()
	select {
	case <-returned:
	case <-stalled:
	}
	return returned
}

// BeginRead starts timing a read-only operation on both of the store's monitors. Call end when the operation has
// returned.
func (s *Store) BeginRead() (end func()) {
	endRead := s.Reads.Begin()
	endAny := s.IO.Begin()
	return func() {
		endRead()
		endAny()
	}
}

func (s *Store) runTimed(operation func() error) error {
	defer s.IO.Begin()()
	return operation()
}

func (s *Store) syncDir(dir string) error {
	defer s.IO.Begin()()
	return s.disk.Sync(dir)
}

type timedReader struct {
	store *Store
	file  io.Reader
}

func (r timedReader) Read(b []byte) (int, error) {
	defer r.store.BeginRead()()
	return r.file.Read(b)
}
