package linemode

import "sync"

// taskQueue takes what others want done on the goroutine that owns line mode, in order. Posting never
// waits: the client's own goroutine posts too.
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

// take empties the queue. It is worth calling when the bell has rung.
func (m *taskQueue) take() []func() {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := m.list
	m.list = nil
	return list
}
