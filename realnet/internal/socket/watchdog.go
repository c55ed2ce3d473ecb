package socket

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/host"
)

// PingAfter is how long a connection may be silent before its owner must ping the other end.
const PingAfter = 10 * time.Second

// adaptEvery is how often an adaptive Watchdog recalculates its timeout.
const adaptEvery = time.Second

// Watchdog closes a connection that stays silent for PingAfter and a timeout. It replaces gRPC's keepalive timeout,
// which is fixed and the same for all connections of a port. The timeout is ackWithin until Adapt is called.
type Watchdog struct {
	tcp     host.TCP
	expire  func()
	started time.Time
	heard   atomic.Int64 // since started

	mu       sync.Mutex
	timer    *time.Timer // nil after Stop
	adaptive *Timeout    // nil: the timeout is fixed
	grown    growth      // when Adapt was called, so that an outage that ends several connections counts once
	setsAcks bool        // the timeout also applies to TCP's acknowledgements
	timeout  time.Duration
	// when the last silence was noticed, so that a pause of this process isn't blamed on the peer
	pinged time.Duration
}

// NewWatchdog starts to watch conn. expire must close the connection.
func NewWatchdog(conn net.Conn, expire func()) *Watchdog {
	w := &Watchdog{tcp: tcpOf(conn), expire: expire, started: time.Now(), timeout: ackWithin}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(PingAfter, w.check)
	return w
}

// Heard records that something has arrived.
func (w *Watchdog) Heard() { w.heard.Store(int64(time.Since(w.started))) }

// Adapt makes the timeout follow the speed of the link. Only connections between servers use it.
func (w *Watchdog) Adapt(t *Timeout) { w.adapt(t, false) }

func (w *Watchdog) adapt(t *Timeout, setsAcks bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.adaptive == nil && w.timer != nil {
		w.adaptive = t
		w.grown = t.current()
		w.setsAcks = setsAcks
		w.timer.Reset(0)
	}
}

// Stop releases the timer.
func (w *Watchdog) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

func (w *Watchdog) check() {
	if w.isOverdue() {
		w.growTimeout()
		w.expire()
	}
}

// isOverdue schedules the next check unless it returns true.
func (w *Watchdog) isOverdue() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return false
	}
	interval := ackWithin + PingAfter
	if w.adaptive != nil {
		interval = adaptEvery
		w.updateTimeout()
	}
	now := time.Since(w.started)
	next := time.Duration(w.heard.Load()) + PingAfter
	if now >= next {
		if w.pinged < next {
			w.pinged = now
		}
		next = w.pinged + w.timeout
	}
	if now >= next {
		return true
	}
	w.timer.Reset(min(next-now, interval))
	return false
}

func (w *Watchdog) updateTimeout() {
	rtt, _, _ := w.tcp.TCPState()
	timeout := w.adaptive.forLink(rtt, w.grown)
	if w.setsAcks && timeout != w.timeout {
		w.tcp.SetAckTimeout(timeout)
	}
	w.timeout = timeout
}

func (w *Watchdog) growTimeout() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.adaptive != nil {
		w.adaptive.expired(w.timeout)
	}
}
