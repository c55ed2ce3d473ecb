package socket

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/sys/host"
)

// PingAfter is how long a connection may be silent before its owner must ping the other end.
const PingAfter = 10 * time.Second

// adaptInterval is how often an adaptive Watchdog recalculates its timeout.
const adaptInterval = time.Second

// Watchdog closes a connection that stays silent for PingAfter plus a timeout. It replaces gRPC's keepalive timeout,
// which is fixed and the same for all connections on a port. The timeout is ackTimeout until Adapt is called.
type Watchdog struct {
	tcp          host.TCP
	expire       func()
	started      time.Time
	lastReceived atomic.Int64 // when data last arrived, as a duration since started

	mu       sync.Mutex
	timer    *time.Timer // nil after Stop
	adaptive *Timeout    // nil if the timeout is fixed
	// floor is captured when Adapt is called, so that one outage that closes several connections doubles the timeout
	// only once.
	floor          timeoutFloor
	setsAckTimeout bool // whether the timeout also applies to TCP acknowledgements
	timeout        time.Duration
	// silenceNoticedAt is when check first noticed the current silence. The timeout runs from then, so that a pause of
	// this process isn't blamed on the peer.
	silenceNoticedAt time.Duration
}

// NewWatchdog starts to watch conn. expire must close the connection.
func NewWatchdog(conn net.Conn, expire func()) *Watchdog {
	w := &Watchdog{tcp: tcpOf(conn), expire: expire, started: time.Now(), timeout: ackTimeout}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(PingAfter, w.check)
	return w
}

// RecordActivity records that data has arrived on the connection.
func (w *Watchdog) RecordActivity() { w.lastReceived.Store(int64(time.Since(w.started))) }

// Adapt makes the timeout follow the speed of the link. Only connections between servers use it.
func (w *Watchdog) Adapt(t *Timeout) { w.adapt(t, false) }

func (w *Watchdog) adapt(t *Timeout, setsAcks bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.adaptive == nil && w.timer != nil {
		w.adaptive = t
		w.floor = t.currentFloor()
		w.setsAckTimeout = setsAcks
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

// isOverdue reports whether the connection has been silent for too long. If not, it schedules the next check.
func (w *Watchdog) isOverdue() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return false
	}
	interval := ackTimeout + PingAfter
	if w.adaptive != nil {
		interval = adaptInterval
		w.updateTimeout()
	}
	now := time.Since(w.started)
	next := time.Duration(w.lastReceived.Load()) + PingAfter
	if now >= next {
		if w.silenceNoticedAt < next {
			w.silenceNoticedAt = now
		}
		next = w.silenceNoticedAt + w.timeout
	}
	if now >= next {
		return true
	}
	w.timer.Reset(min(next-now, interval))
	return false
}

func (w *Watchdog) updateTimeout() {
	rtt, _, _ := w.tcp.TCPState()
	timeout := w.adaptive.forRoundTrip(rtt, w.floor)
	if w.setsAckTimeout && timeout != w.timeout {
		w.tcp.SetAckTimeout(timeout)
	}
	w.timeout = timeout
}

func (w *Watchdog) growTimeout() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.adaptive != nil {
		w.adaptive.recordExpiry(w.timeout)
	}
}
