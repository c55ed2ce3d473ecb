package virtual

import (
	"cmp"
	"net"
	"slices"
)

// Connection is one TCP connection. Its faults leave other connections between the same machines intact, as when a
// firewall or a proxy loses the state of one flow.
type Connection struct{ dialer *conn }

// Established lists the TCP connections that both ends can still use, the oldest first.
func (n *Network) Established() (list []Connection) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.number != 0 && c.isUsable() && c.peer.isUsable() {
			list = append(list, Connection{c})
		}
	}
	slices.SortFunc(list, func(a, b Connection) int { return cmp.Compare(a.dialer.number, b.dialer.number) })
	return list
}

func (c *conn) isUsable() bool { return !c.closed && c.failure == 0 && c.silenceMode == Open }

// Dialer returns the process that opened the connection.
func (c Connection) Dialer() *Process { return c.dialer.process }

// Listener returns the process that accepted the connection.
func (c Connection) Listener() *Process { return c.dialer.peer.process }

// Port returns the port that was dialled.
func (c Connection) Port() int { return c.dialer.peer.local.(*net.TCPAddr).Port }

// Ends selects one or both ends of a Connection.
type Ends uint8

// The ends of a Connection.
const (
	DialerEnd Ends = 1 << iota
	ListenerEnd
	BothEnds = DialerEnd | ListenerEnd
)

// each calls do for the selected ends, with the network's lock held.
func (c Connection) each(ends Ends, do func(*conn)) {
	n := c.dialer.process.machine.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if ends&DialerEnd != 0 {
		do(c.dialer)
	}
	if ends&ListenerEnd != 0 {
		do(c.dialer.peer)
	}
}

// Reset delivers a TCP reset to the selected ends, whose bytes in flight are lost. The other end only finds out when
// it sends bytes or a keepalive probe.
func (c Connection) Reset(ends Ends) { c.each(ends, func(end *conn) { end.abort(errReset) }) }

// Silence permanently stops the connection in both directions. If state is Dropping, TCP eventually gives up. If it is
// Holding, only the applications' own timeouts can end the connection.
func (c Connection) Silence(state LinkState) {
	c.each(BothEnds, func(end *conn) { end.silenceMode = state })
	c.each(BothEnds, (*conn).advance)
}

// IsOpen reports whether a process has yet to close one of the selected ends.
func (c Connection) IsOpen(ends Ends) (open bool) {
	c.each(ends, func(end *conn) { open = open || !end.closed })
	return open
}

// Machine returns the machine on which the process runs.
func (p *Process) Machine() *Machine { return p.machine }
