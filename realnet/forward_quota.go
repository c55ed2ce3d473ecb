package realnet

import "sync"

// forwardQuota limits the load on the connection that all forwarders share. The leader allows 4,096 streams on a
// connection, and may close the whole connection when it exceeds --buffers. The zero value is ready to use.
type forwardQuota struct {
	mu       sync.Mutex
	total    forwardLoad
	byOrigin map[string]forwardLoad
}

// forwardLoad counts open streams, and the bytes of calls that await the leader's reply.
type forwardLoad struct{ streams, bytes int }

const (
	maxForwardStreams = 1024
	// Forwarders may use 1/forwardShares of --buffers in total. Each origin may use that same fraction of the total
	// stream and byte limits.
	forwardShares = 4
)

// reserve charges need to origin, and reports whether the quota allowed it. The last call may exceed the byte limit, so
// that no call is too large to be forwarded.
func (q *forwardQuota) reserve(origin string, need forwardLoad, buffers int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	fits := func(used forwardLoad, shares int) bool {
		return used.streams+need.streams <= maxForwardStreams/shares && used.bytes < buffers/forwardShares/shares
	}
	if !fits(q.total, 1) || !fits(q.byOrigin[origin], forwardShares) {
		return false
	}
	q.add(origin, need.streams, need.bytes)
	return true
}

func (q *forwardQuota) release(origin string, load forwardLoad) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.add(origin, -load.streams, -load.bytes)
}

func (q *forwardQuota) add(origin string, streams, bytes int) {
	if q.byOrigin == nil {
		q.byOrigin = map[string]forwardLoad{}
	}
	q.total = forwardLoad{q.total.streams + streams, q.total.bytes + bytes}
	used := q.byOrigin[origin]
	q.byOrigin[origin] = forwardLoad{used.streams + streams, used.bytes + bytes}
	if q.byOrigin[origin] == (forwardLoad{}) {
		delete(q.byOrigin, origin)
	}
}
