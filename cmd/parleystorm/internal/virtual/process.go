package virtual

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// Process is the sockets of one process. It is a host.Network.
type Process struct {
	machine *Machine
	frozen  bool
	ended   bool
}

// NewProcess returns one that has no sockets yet.
func (m *Machine) NewProcess() *Process { return &Process{machine: m} }

// Exit closes the process's sockets, as the system does when a process ends. Its later calls fail.
func (p *Process) Exit() { p.end((*conn).shut) }

// Vanish is Exit in a power cut: the other ends learn nothing until they send something.
func (p *Process) Vanish() {
	p.end(func(c *conn) {
		c.abort(errReset)
		c.shut()
	})
}

func (p *Process) end(endConn func(*conn)) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	p.ended = true
	p.frozen = false
	for c := range n.ends {
		if c.process == p {
			endConn(c)
		}
	}
	for _, l := range p.machine.listeners {
		if l.process == p {
			l.shut()
		}
	}
	n.advanceAll()
}

// SetFrozen holds all bytes from and to the process, or lets them go on. Its machine still accepts connections.
func (p *Process) SetFrozen(frozen bool) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	p.frozen = frozen
	n.advanceAll()
}

// Lookup implements host.Network.
func (p *Process) Lookup(_ context.Context, name string) (list []netip.Addr, err error) {
	if ip, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{ip}, nil
	}
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.names[name] {
		list = append(list, m.addressFor(p.machine))
	}
	if len(list) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return list, nil
}

// RouteTo implements host.Network.
func (p *Process) RouteTo(ctx context.Context, address string) (string, error) {
	if _, err := p.resolve(ctx, address); err != nil {
		return "", err
	}
	p.machine.network.mu.Lock()
	defer p.machine.network.mu.Unlock()
	return p.machine.ip.String(), nil
}

// resolve returns the addresses of HOST:PORT.
func (p *Process) resolve(ctx context.Context, address string) (list []netip.AddrPort, err error) {
	name, digits, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, &net.AddrError{Err: "invalid port", Addr: address}
	}
	ips, err := p.Lookup(ctx, name)
	for _, ip := range ips {
		list = append(list, netip.AddrPortFrom(ip, uint16(port)))
	}
	return list, err
}

// DialContext is that of a net.Dialer with its defaults, for an http.Transport. It tries the addresses of a name in turn.
func (p *Process) DialContext(ctx context.Context, network, address string) (c net.Conn, err error) {
	list, err := p.resolve(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	for _, to := range list {
		if c, err = p.Dial(ctx, network, to.String(), 0); err == nil {
			break
		}
	}
	return c, err
}

// Linux repeats the first packet after a second, doubles that pause, and gives up after about two minutes.
const (
	firstRepeat   = time.Second
	connectWithin = 127 * time.Second
)

// Dial implements host.Network.
func (p *Process) Dial(ctx context.Context, network, address string, ackWithin time.Duration) (net.Conn, error) {
	var to net.Addr = &net.UnixAddr{Net: network, Name: address}
	if network != "unix" {
		ip, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		to = net.TCPAddrFromAddrPort(ip)
	}
	c, err := p.connect(ctx, to, ackWithin)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: to, Err: err}
	}
	return c, nil
}

func (p *Process) connect(ctx context.Context, to net.Addr, ackWithin time.Duration) (*conn, error) {
	left := cmp.Or(ackWithin, connectWithin)
	for pause := firstRepeat; left > 0; pause *= 2 {
		if link := p.linkTo(to); link.State != Dropping && 2*link.Delay < left {
			if err := sleep(ctx, 2*link.Delay); err != nil {
				return nil, err
			}
			return p.establish(to, ackWithin)
		}
		if err := sleep(ctx, min(pause, left)); err != nil {
			return nil, err
		}
		left -= pause
	}
	return nil, os.ErrDeadlineExceeded
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *Process) linkTo(to net.Addr) Link {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	m, _ := p.find(to)
	if m == nil {
		return Link{State: Dropping}
	}
	return n.between(p.machine, m)
}

// find returns the machine of an address, which may be nil, and its key among that machine's listeners. The caller holds the lock.
func (p *Process) find(address net.Addr) (m *Machine, key string) {
	tcp, is := address.(*net.TCPAddr)
	if !is {
		return p.machine, address.String()
	}
	return p.machine.network.machines[tcp.AddrPort().Addr().Unmap()], strconv.Itoa(tcp.Port)
}

func (p *Process) establish(to net.Addr, ackWithin time.Duration) (*conn, error) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	m, key := p.find(to)
	switch {
	case p.ended:
		return nil, net.ErrClosed
	case m == nil || m.listeners[key] == nil:
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	from := to
	if to.Network() == "tcp" {
		from = net.TCPAddrFromAddrPort(netip.AddrPortFrom(p.machine.ip, p.machine.freePort()))
	}
	l := m.listeners[key]
	dialer := newConn(p, from)
	dialer.ackWithin = ackWithin
	dialer.uninspected = to.Network() == "tcp"
	dialer.peer = newConn(l.process, to)
	dialer.peer.peer = dialer
	l.waiting = append(l.waiting, dialer.peer)
	l.changed.Signal()
	return dialer, nil
}

func (m *Machine) freePort() uint16 {
	const first = 1 << 15
	m.lastPort = (m.lastPort + 1) % first
	return first + m.lastPort
}

// Listen implements host.Network.
func (p *Process) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	var at net.Addr = &net.UnixAddr{Net: network, Name: address}
	if network != "unix" {
		list, err := p.resolve(ctx, address)
		if err != nil {
			return nil, &net.OpError{Op: "listen", Net: network, Err: err}
		}
		at = net.TCPAddrFromAddrPort(list[0])
	}
	l, err := p.bind(at)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: at, Err: err}
	}
	return l, nil
}

func (p *Process) bind(at net.Addr) (*listener, error) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if tcp, is := at.(*net.TCPAddr); is && tcp.Port == 0 {
		tcp.Port = int(p.machine.freePort())
	}
	m, key := p.find(at)
	switch {
	case p.ended:
		return nil, net.ErrClosed
	case m != p.machine:
		return nil, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case m.listeners[key] != nil:
		return nil, os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	l := &listener{process: p, address: at, key: key}
	l.changed.L = &n.mu
	m.listeners[key] = l
	return l, nil
}

type listener struct {
	process *Process
	address net.Addr
	key     string
	changed sync.Cond
	waiting []*conn // established, and not yet accepted
	closed  bool
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for len(l.waiting) == 0 && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: l.address.Network(), Addr: l.address, Err: net.ErrClosed}
	}
	c := l.waiting[0]
	l.waiting = l.waiting[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	l.shut()
	return nil
}

// shut is Close for a caller that holds the lock.
func (l *listener) shut() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.process.machine.listeners, l.key)
	for _, c := range l.waiting {
		c.shut()
	}
	l.changed.Broadcast()
}
