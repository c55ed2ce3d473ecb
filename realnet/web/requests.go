package web

import "sync"

// openRequests lets the server wait for requests in progress, including WebSockets, which http.Server doesn't wait for.
//
// It doesn't use a sync.RWMutex, because blocking on one stops the clock in virtual-time chaos tests, and a request may
// need that clock to advance before it can finish.
type openRequests struct {
	mu     sync.Mutex
	closed bool
	open   sync.WaitGroup
}

// begin registers a request, and returns false if close has been called. If it returns true, the caller must call end.
func (r *openRequests) begin() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.open.Add(1)
	}
	return !r.closed
}

func (r *openRequests) end() { r.open.Done() }

// close rejects new requests and waits for those in progress.
func (r *openRequests) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.open.Wait()
}
