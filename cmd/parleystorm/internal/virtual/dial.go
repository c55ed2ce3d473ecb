package virtual

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

const (
	// Linux retransmits a SYN after one second, doubles the interval each time, and gives up after about two minutes.
	firstSYNRetry  = time.Second
	connectTimeout = 127 * time.Second

	// minAddressTimeout is the minimum time that net.Dialer allows for each address of a host name.
	minAddressTimeout = 2 * time.Second
)

// errNoAnswer means that a handshake packet was lost.
var errNoAnswer = errors.New("no answer")

// DialContext dials like a net.Dialer with default settings, for use in an http.Transport.
func (p *Process) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return p.Dial(ctx, network, address, 0)
}

// Dial implements host.Network. Like net.Dialer, it resolves a host name, tries its addresses in order, and returns the
// first error if all fail.
func (p *Process) Dial(ctx context.Context, network, address string, ackWithin time.Duration) (net.Conn, error) {
	list, err := p.socketAddresses(ctx, network, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	var first error
	for i, to := range list {
		share, cancel := partialDeadline(ctx, len(list)-i)
		c, err := p.connect(share, to, ackWithin)
		cancel()
		if err == nil {
			return c, nil
		}
		if ctx.Err() != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Addr: to, Err: ctx.Err()}
		}
		if first == nil {
			first = &net.OpError{Op: "dial", Net: network, Addr: to, Err: err}
		}
	}
	return nil, first
}

// partialDeadline divides the time left in ctx among the remaining addresses, so that an unresponsive one does not use
// all of it.
func partialDeadline(ctx context.Context, left int) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has || left == 1 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, max(time.Until(end)/time.Duration(left), minAddressTimeout))
}

func (p *Process) connect(ctx context.Context, to net.Addr, ackWithin time.Duration) (*conn, error) {
	end := time.Now().Add(cmp.Or(ackWithin, connectTimeout))
	for pause := firstSYNRetry; time.Now().Before(end); pause *= 2 {
		next := time.Now().Add(min(pause, time.Until(end)))
		c, err := p.handshake(ctx, to, ackWithin, end)
		if !errors.Is(err, errNoAnswer) {
			return c, err
		}
		if err := sleep(ctx, time.Until(next)); err != nil {
			return nil, err
		}
	}
	if ackWithin > 0 {
		return nil, os.ErrDeadlineExceeded // production code also uses ackWithin as net.Dialer.Timeout
	}
	return nil, os.NewSyscallError("connect", errTimedOut)
}

// handshake sends one SYN, and waits for the response if it can arrive before end.
func (p *Process) handshake(ctx context.Context, to net.Addr, ackWithin time.Duration, end time.Time) (*conn, error) {
	n := p.machine.network
	n.mu.Lock()
	trip, answers := p.roundTrip(to)
	n.mu.Unlock()
	if !answers || trip >= time.Until(end) {
		return nil, errNoAnswer
	}
	if err := sleep(ctx, trip); err != nil {
		return nil, err
	}
	return p.establish(to, ackWithin)
}

// roundTrip returns the round-trip time to an address, and whether a response would arrive. The caller holds the lock.
func (p *Process) roundTrip(to net.Addr) (trip time.Duration, answers bool) {
	n := p.machine.network
	m := p.machineAt(to)
	switch {
	case p.ended: // even the error takes time, or an immediate retry loop would stop the clock
		return 2 * n.delay, true
	case m == nil:
		return 0, false
	}
	n.markLinkUsed(p.machine, m)
	n.markLinkUsed(m, p.machine)
	there := n.effectiveLink(p.machine, m)
	return there.Delay + n.effectiveLink(m, p.machine).Delay, there.State != Dropping && !there.losesPacket()
}

func (p *Process) establish(to net.Addr, ackWithin time.Duration) (*conn, error) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.ended {
		return nil, net.ErrClosed
	}
	_, answers := p.roundTrip(to) // the link may have broken meanwhile
	if !answers {
		return nil, errNoAnswer
	}
	l := p.machineAt(to).listenerAt(to)
	if l == nil {
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	dialer := newConn(p, to)
	if tcp, is := to.(*net.TCPAddr); is {
		dialer.local = net.TCPAddrFromAddrPort(netip.AddrPortFrom(p.machine.sourceFor(ipOf(tcp)), p.machine.nextPort()))
		dialer.ackTimeout = ackWithin
		dialer.awaitsInspection = true
		n.dialCount++
		dialer.number = n.dialCount
	}
	dialer.peer = newConn(l.process, to)
	dialer.peer.peer = dialer
	l.enqueue(dialer.peer)
	return dialer, nil
}

// nextPort returns the next ephemeral port. The caller holds the lock.
func (m *Machine) nextPort() uint16 {
	const first = 1 << 15
	m.lastPort = (m.lastPort + 1) % first
	return first + m.lastPort
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
