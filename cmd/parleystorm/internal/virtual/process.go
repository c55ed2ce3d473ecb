package virtual

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
)

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Process owns the sockets of one virtual process. It implements host.Network.
type Process struct {
	machine *Machine
	frozen  bool
	ended   bool
	globals sync.Map
}

// Globals stores what a real process would keep in package variables.
func (p *Process) Globals() *sync.Map { return &p.globals }

// NewProcess returns a process that has no sockets yet.
func (m *Machine) NewProcess() *Process { return &Process{machine: m} }

// Exit closes the process's sockets, as the kernel does when a process exits. The process can no longer dial or listen.
func (p *Process) Exit() { p.end((*conn).closeLocked) }

// Vanish is like Exit, but models a power cut: peers notice nothing until they send data or a keepalive probe.
func (p *Process) Vanish() {
	p.end(func(c *conn) {
		c.abort(errReset)
		c.closeLocked()
	})
}

func (p *Process) end(endConn func(*conn)) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	p.ended = true
	p.frozen = false
	for c := range n.conns {
		if c.process == p {
			endConn(c)
		}
	}
	for _, l := range slices.Clone(p.machine.listeners) {
		if l.process == p {
			l.closeLocked()
		}
	}
	n.advanceAll()
}

// SetFrozen holds or releases all data to and from the process. Its machine still accepts connections while it is
// frozen. A process that has exited cannot be frozen.
func (p *Process) SetFrozen(frozen bool) {
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	p.frozen = frozen && !p.ended
	n.advanceAll()
}

// Lookup implements host.Network.
func (p *Process) Lookup(_ context.Context, name string) (list []netip.Addr, err error) {
	if ip, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{ip}, nil
	}
	if name == "localhost" {
		return []netip.Addr{loopback}, nil
	}
	n := p.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.machine.dnsDown && name != p.machine.Name {
		return nil, &net.DNSError{Err: "server misbehaving", Name: name, IsTemporary: true}
	}
	for _, m := range n.machinesByName[name] {
		list = append(list, m.addressFor(p.machine))
	}
	if len(list) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return list, nil
}

// RouteTo implements host.Network.
func (p *Process) RouteTo(ctx context.Context, address string) (string, error) {
	list, err := p.resolve(ctx, address)
	if err != nil {
		return "", err
	}
	p.machine.network.mu.Lock()
	defer p.machine.network.mu.Unlock()
	return p.machine.sourceFor(list[0].Addr()).String(), nil
}

// isLocal reports whether ip is a loopback or unspecified address, which always refers to the local machine.
func isLocal(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsUnspecified() }

// sourceFor returns the source address that the machine uses for a destination. The caller holds the lock.
func (m *Machine) sourceFor(to netip.Addr) netip.Addr {
	if isLocal(to) {
		return loopback
	}
	return m.ip
}

// resolve returns the addresses of HOST:PORT. An empty host is 0.0.0.0.
func (p *Process) resolve(ctx context.Context, address string) (list []netip.AddrPort, err error) {
	name, digits, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, &net.AddrError{Err: "invalid port", Addr: address}
	}
	ips, err := p.Lookup(ctx, cmp.Or(name, "0.0.0.0"))
	for _, ip := range ips {
		list = append(list, netip.AddrPortFrom(ip, uint16(port)))
	}
	return list, err
}

// socketAddresses resolves the arguments of net.Dial or net.Listen. It returns at least one address or an error.
func (p *Process) socketAddresses(ctx context.Context, network, address string) (list []net.Addr, err error) {
	if network == "unix" {
		return []net.Addr{&net.UnixAddr{Net: network, Name: address}}, nil
	}
	if network != "tcp" && network != "tcp4" {
		return nil, net.UnknownNetworkError(network)
	}
	found, err := p.resolve(ctx, address)
	for _, a := range found {
		list = append(list, net.TCPAddrFromAddrPort(a))
	}
	return list, err
}

func ipOf(address *net.TCPAddr) netip.Addr { return address.AddrPort().Addr().Unmap() }

// machineAt returns the machine that has an address, or nil. The caller holds the lock.
func (p *Process) machineAt(address net.Addr) *Machine {
	if tcp, is := address.(*net.TCPAddr); is && !isLocal(ipOf(tcp)) {
		return p.machine.network.machines[ipOf(tcp)]
	}
	return p.machine
}
