package virtual

import (
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
)

// Listen implements host.Network. A unix socket has no file: its path is free as soon as its listener is closed.
func (p *Process) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	list, err := p.socketAddresses(ctx, network, address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	l, err := p.bind(list[0])
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: list[0], Err: err}
	}
	return l, nil
}

func (p *Process) bind(at net.Addr) (*listener, error) {
	m := p.machine
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	if tcp, is := at.(*net.TCPAddr); is && tcp.Port == 0 {
		for range len(m.listeners) + 1 {
			tcp.Port = int(m.nextPort())
			if m.listenerAt(at) == nil {
				break
			}
		}
	}
	switch {
	case p.ended:
		return nil, net.ErrClosed
	case p.machineAt(at) != m:
		return nil, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case m.listenerAt(at) != nil:
		return nil, os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	l := &listener{process: p, address: at}
	l.changed.L = &m.network.mu
	m.listeners = append(m.listeners, l)
	return l, nil
}

// listenerAt returns the listener bound to an address, or nil. The caller holds the lock.
func (m *Machine) listenerAt(address net.Addr) *listener {
	for _, l := range m.listeners {
		if addressesConflict(l.address, address) {
			return l
		}
	}
	return nil
}

// addressesConflict reports whether two addresses on one machine conflict: they are equal, or have the same port and
// one is 0.0.0.0.
func addressesConflict(a, b net.Addr) bool {
	x, isTCP := a.(*net.TCPAddr)
	y, alsoTCP := b.(*net.TCPAddr)
	if !isTCP || !alsoTCP {
		return isTCP == alsoTCP && a.String() == b.String()
	}
	return x.Port == y.Port && (x.IP.Equal(y.IP) || x.IP.IsUnspecified() || y.IP.IsUnspecified())
}

// listener is a net.Listener with an unbounded accept queue. The network's mutex guards it.
type listener struct {
	process *Process
	address net.Addr
	changed sync.Cond
	waiting []*conn // established, and not yet accepted
	closed  bool
}

func (l *listener) Addr() net.Addr { return l.address }

// enqueue adds a connection to the accept queue. The caller holds the lock.
func (l *listener) enqueue(c *conn) {
	c.isInAcceptQueue = true
	l.waiting = append(l.waiting, c)
	l.changed.Signal()
}

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for len(l.waiting) == 0 && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return nil, l.closedError("accept")
	}
	c := l.waiting[0]
	l.waiting = slices.Delete(l.waiting, 0, 1)
	c.isInAcceptQueue = false
	return c, nil
}

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	if l.closed {
		return l.closedError("close")
	}
	l.closeLocked()
	return nil
}

func (l *listener) closedError(op string) error {
	return &net.OpError{Op: op, Net: l.address.Network(), Addr: l.address, Err: net.ErrClosed}
}

// closeLocked closes an open listener. The caller holds the lock.
func (l *listener) closeLocked() {
	m := l.process.machine
	l.closed = true
	m.listeners = slices.DeleteFunc(m.listeners, func(other *listener) bool { return other == l })
	for _, c := range l.waiting {
		c.closeLocked()
	}
	l.waiting = nil
	l.changed.Broadcast()
}
