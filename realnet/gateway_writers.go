package realnet

import "sync"

// frameWriters is a small pool of goroutines that write the frames of all browser tabs. With one writer per tab, a
// message to a large room would put hundreds of goroutines into Go's run queue. Every step of the next commit or
// election would then wait behind them.
type frameWriters struct {
	mu      sync.Mutex
	hasWork sync.Cond
	queue   []*GatewaySession // sessions with pending frames, each at most once
	closed  bool
}

// writerBytes limits how much a writer takes from one outbox at a time. It fits several messages of the default maximum
// size.
const writerBytes = 64 << 10

func (w *frameWriters) add(s *GatewaySession) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !s.queued && !w.closed {
		s.queued = true
		w.queue = append(w.queue, s)
		w.hasWork.Signal()
	}
}

// run is the body of one writer goroutine.
func (w *frameWriters) run() {
	for s := w.next(); s != nil; s = w.next() {
		s.deliverWithoutBlocking()
	}
}

// next waits for a queued session. It returns nil once the pool is closed and the queue is empty.
func (w *frameWriters) next() *GatewaySession {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) == 0 {
		if w.closed {
			return nil
		}
		w.hasWork.Wait()
	}
	s := w.queue[0]
	w.queue[0] = nil
	w.queue = w.queue[1:]
	s.queued = false
	return s
}

func (w *frameWriters) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.hasWork.Broadcast()
}
