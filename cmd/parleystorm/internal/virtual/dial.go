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
	// Linux repeats the first packet after a second, doubles that pause, and gives up after about two minutes.
	firstRepeat   = time.Second
	connectWithin = 127 * time.Second

	// leastShare is the least time that net.Dialer gives one address of a name.
	leastShare = 2 * time.Second
)

// errNoAnswer says that a packet of the handshake was lost.
var errNoAnswer = errors.New("no answer")

// DialContext dials as a net.Dialer with its defaults does. It is for an http.Transport.
func (p *Process) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return p.Dial(ctx, network, address, 0)
}

// Dial implements host.Network. Like net.Dialer, it also takes a name, tries its addresses in turn, and
// returns the first error.
func (p *Process) Dial(ctx context.Context, network, address string, ackWithin time.Duration) (net.Conn, error) {
	list, err := p.socketAddresses(ctx, network, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	var first error
	for i, to := range list {
		share, cancel := shareOf(ctx, len(list)-i)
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

// shareOf divides the time of ctx among the addresses that are left, so that a silent one does not use it all.
func shareOf(ctx context.Context, left int) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has || left == 1 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, max(time.Until(end)/time.Duration(left), leastShare))
}

func (p *Process) connect(ctx context.Context, to net.Addr, ackWithin time.Duration) (*conn, error) {
	end := time.Now().Add(cmp.Or(ackWithin, connectWithin))
	for pause := firstRepeat; time.Now().Before(end); pause *= 2 {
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
		return nil, os.ErrDeadlineExceeded // production also gives ackWithin to its net.Dialer as the Timeout
	}
	return nil, os.NewSyscallError("connect", errTimedOut)
}

// handshake sends the first packet once, and waits for an answer that can come before end.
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

// roundTrip returns how long the answer of an address takes, if there is one. The caller holds the lock.
func (p *Process) roundTrip(to net.Addr) (trip time.Duration, answers bool) {
	n := p.machine.network
	m := p.machineAt(to)
	switch {
	case p.ended: // it sends nothing. Its error takes time too, or a loop that retries at once would stop the clock.
		return 2 * n.delay, true
	case m == nil:
		return 0, false
	}
	n.noteUse(p.machine, m)
	n.noteUse(m, p.machine)
	there := n.between(p.machine, m)
	return there.Delay + n.between(m, p.machine).Delay, there.State != Dropping && !there.losesPacket()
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
		dialer.ackWithin = ackWithin
		dialer.uninspected = true
		n.dialed++
		dialer.number = n.dialed
	}
	dialer.peer = newConn(l.process, to)
	dialer.peer.peer = dialer
	l.enqueue(dialer.peer)
	return dialer, nil
}

// nextPort returns the ephemeral ports in turn. The caller holds the lock.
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
