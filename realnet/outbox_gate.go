package realnet

import (
	"runtime"
	"sync"
)

// bulkGate keeps sessions with a backlog from crowding Go's run queue. After a burst to a large room, a thousand
// goroutines each have hundreds of kilobytes to encode and encrypt. Go has no priorities, so the loop, the store and
// the peer connections would wait behind all of them, for longer than an election timeout.
//
// After every bytesPerYield, the gate stays closed until the goroutines that were runnable have had a turn. It costs
// almost nothing while a processor is idle, and a slow client cannot block it.
type bulkGate struct {
	mu              sync.Mutex
	bytesSinceYield int // bytes sent since a session last yielded
}

// bytesPerYield is how much data sessions may send before one yields the processor. It takes about a millisecond to
// encode, encrypt and write.
const bytesPerYield = 256 << 10

// yieldIfDue counts the bytes of pushed events in a frame, and yields the processor after every bytesPerYield. A
// session's own goroutine calls it before sending the frame.
func (g *bulkGate) yieldIfDue(bytes int) {
	if bytes == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.bytesSinceYield += bytes
	if g.bytesSinceYield >= bytesPerYield {
		g.bytesSinceYield = 0
		runtime.Gosched()
	}
}
