package realnet

import "sync"

// frameWriters are the few goroutines that write the frames of all pages. If each page's own goroutine did, a message
// to a large room would put hundreds into Go's run queue. Every step of the next commit would then wait behind them,
// and so would an election.
type frameWriters struct {
	mu     sync.Mutex
	more   sync.Cond
	queue  []*GatewaySession // each has something in its outbox, and stands here once
	closed bool
}

// writerBytes is the most that a writer takes from one outbox. Several messages of the longest default size fit.
const writerBytes = 64 << 10

func (w *frameWriters) add(s *GatewaySession) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !s.queued && !w.closed {
		s.queued = true
		w.queue = append(w.queue, s)
		w.more.Signal()
	}
}

// run is one writer.
func (w *frameWriters) run() {
	for s := w.next(); s != nil; s = w.next() {
		s.deliverShort()
	}
}

// next waits for a session; nil: the writers are closed.
func (w *frameWriters) next() *GatewaySession {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) == 0 {
		if w.closed {
			return nil
		}
		w.more.Wait()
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
	w.more.Broadcast()
}
