package linemode

import "sync"

// taskQueue is a FIFO queue of functions for line mode's main goroutine to run. It is unbounded so that post never
// blocks, because the client's own goroutine also posts to it.
type taskQueue struct {
	mu   sync.Mutex
	list []func()
	bell chan struct{}
}

func newTaskQueue() *taskQueue { return &taskQueue{bell: make(chan struct{}, 1)} }

func (m *taskQueue) post(f func()) {
	m.mu.Lock()
	m.list = append(m.list, f)
	m.mu.Unlock()
	select {
	case m.bell <- struct{}{}:
	default:
	}
}

// take removes and returns all queued functions. Call it after receiving from the bell channel.
func (m *taskQueue) take() []func() {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := m.list
	m.list = nil
	return list
}
