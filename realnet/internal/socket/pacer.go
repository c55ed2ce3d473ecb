package socket

import (
	"net"
	"sync"
	"time"

	"parley/internal/sys/host"
)

const (
	// minWindow is the number of unacknowledged bytes that a Pacer always allows. It takes 0.2 s at 1 Mbit/s.
	minWindow   = 24 << 10
	targetDelay = 50 * time.Millisecond

	// The kernel has no notification for TCP acknowledgements, so a Pacer whose window is full polls at these
	// intervals.
	minPoll = 250 * time.Microsecond
	maxPoll = targetDelay / 4
)

// Pacer keeps a bulk transfer from filling the network's queues, where heartbeats on other connections would wait
// behind it. TCP alone fills a queue of any depth. A Pacer allows only as many unacknowledged bytes as were
// acknowledged during the last one and a half round trips plus targetDelay. That window grows exponentially until the
// link is saturated.
type Pacer struct {
	tcp host.TCP

	mu      sync.Mutex
	written int64
	// writeLimit is the value up to which written may grow before the TCP state is measured again.
	writeLimit int64
	history    []ackSample // oldest first
}

type ackSample struct {
	at    time.Time
	acked int64
}

// NewPacer returns a Pacer for conn. It never waits if the connection's TCP state is unknown.
func NewPacer(conn net.Conn) *Pacer { return &Pacer{tcp: tcpOf(conn)} }

// Wait returns when n more bytes may be written, or when closed is closed.
func (p *Pacer) Wait(n int, closed <-chan struct{}) {
	for pause := minPoll; !p.tryReserve(n); pause = min(2*pause, maxPoll) {
		select {
		case <-time.After(pause):
		case <-closed:
			return
		}
	}
}

func (p *Pacer) tryReserve(n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.written >= p.writeLimit {
		p.updateLimit()
	}
	if p.written >= p.writeLimit {
		return false
	}
	p.written += int64(n)
	return true
}

func (p *Pacer) updateLimit() {
	_, minRTT, unacked := p.tcp.TCPState()
	now := time.Now()
	acked := p.written - int64(unacked)
	p.history = append(p.history, ackSample{now, acked})
	for now.Sub(p.history[0].at) > minRTT*3/2+targetDelay {
		p.history = p.history[1:]
	}
	window := max(minWindow, acked-p.history[0].acked)
	p.writeLimit = min(acked+window, p.written+4*minWindow) // cap unused credit, since the link may slow down
}
