package web

import "sync"

// openRequests lets a server wait for its requests. http.Server does not wait for WebSockets.
//
// It is no sync.RWMutex, because a wait for that stops the clock of the storm in virtual time, which a
// request may need to end.
type openRequests struct {
	mu     sync.Mutex
	closed bool
	open   sync.WaitGroup
}

// begin returns false after close. Otherwise the caller must call end.
func (r *openRequests) begin() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.open.Add(1)
	}
	return !r.closed
}

func (r *openRequests) end() { r.open.Done() }

// close admits no more requests, and waits for the others.
func (r *openRequests) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.open.Wait()
}
