// Package virtual provides what the chaos test needs to run servers inside a testing/synctest bubble: a virtual network
// of machines, the restart policy of a systemd unit, and a watchdog for the bubble's clock. Nothing in it is specific
// to Parley.
//
// Time in a bubble advances only while every goroutine is durably blocked. For that reason, this package never blocks
// while holding a mutex, and every link has a delay. Without the delay, a loop that retries immediately would stop the
// clock.
package virtual

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// Network is machines with names, and the TCP connections between their processes. It is safe for concurrent use.
type Network struct {
	// Inspect, if set, sees the first bytes that a dialer writes to each TCP connection. It must not call the network.
	Inspect func(to *Machine, first []byte)

	delay time.Duration // of a link that is well

	mu        sync.Mutex // of the network, and of all its machines, processes and connections
	names     map[string][]*Machine
	machines  map[netip.Addr]*Machine
	addresses int // that were handed out
	dialed    int // TCP connections so far
	ends      map[*conn]struct{}
	busyUntil map[route]time.Time          // when the queue of each Path.Bottleneck is empty
	shape     func(from, to *Machine) Link // nil: all links are well
	hindered  bool                         // the present shape has held something back
}

// Link is the way from one machine to another. The zero value is a link that is well.
type Link struct {
	State          LinkState
	Delay          time.Duration // beyond the usual
	BytesPerSecond int           // of each connection; 0: no limit
	Path
}

// LinkState says what becomes of packets.
type LinkState uint8

// The states of a link.
const (
	Open LinkState = iota
	// Holding is a proxy that hangs. It accepts connections and acknowledges bytes, and passes them on
	// only when it is well again.
	Holding
	// Dropping is a broken cable. Acknowledgements are lost too, so it stops both directions, and TCP gives up after a
	// while. After a heal, lost bytes wait for their next retransmission: about as long as they have waited already,
	// and at most 2 minutes.
	Dropping
)

// NewNetwork returns a network whose packets take the given time, which must be above 0.
func NewNetwork(delay time.Duration) *Network {
	if delay <= 0 {
		panic(fmt.Sprintf("virtual: the network's delay is %v, and must be above 0", delay))
	}
	return &Network{delay: delay, names: map[string][]*Machine{}, machines: map[netip.Addr]*Machine{},
		ends:      map[*conn]struct{}{},
		busyUntil: map[route]time.Time{}}
}

// Shape decides from now on how each link is; nil makes all of them well. That includes bytes that are on their way.
// It reports whether the shape before has delayed, held or dropped anything, or ended a connection. shape
// must not call the network.
func (n *Network) Shape(shape func(from, to *Machine) Link) (hindered bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	hindered = n.hindered
	n.shape = shape
	n.hindered = false
	n.advanceAll()
	return hindered
}

// BreakHindered resets the connections that the shape holds or drops in some direction. What they have on
// its way is lost.
func (n *Network) BreakHindered() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.ends {
		if n.shaped(c.process.machine, c.peer.process.machine).State != Open {
			n.hindered = true
			c.abort(errReset)
			c.peer.abort(errReset)
		}
	}
}

// shaped returns the link that the shape gives two machines. The caller holds the lock.
func (n *Network) shaped(from, to *Machine) Link {
	if n.shape == nil || from == to {
		return Link{}
	}
	link := n.shape(from, to)
	if n.shape(to, from).State == Dropping {
		link.State = Dropping
	}
	return link
}

// between is shaped, with the usual delay and with the machines that are off. The caller holds the lock.
func (n *Network) between(from, to *Machine) Link {
	link := n.shaped(from, to)
	if from != to && (from.off || to.off) {
		link.State = Dropping
	}
	link.Delay += n.delay
	return link
}

// noteUse records, for the result of Shape, that something needs the link now. The caller holds the lock.
func (n *Network) noteUse(from, to *Machine) {
	n.hindered = n.hindered || n.shaped(from, to) != Link{}
}

// advanceAll has each connection look at its link again. The caller holds the lock.
func (n *Network) advanceAll() {
	for c := range n.ends {
		c.advance()
	}
}

// Alias adds a machine to those that a name stands for.
func (n *Network) Alias(name string, m *Machine) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = append(n.names[name], m)
}

// Unalias undoes Alias.
func (n *Network) Unalias(name string, m *Machine) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = slices.DeleteFunc(n.names[name], func(other *Machine) bool { return other == m })
}

// Machine has a name and one IP address.
type Machine struct {
	Name string

	network   *Network
	ip        netip.Addr
	off       bool
	dnsDown   bool
	received  int
	lastPort  uint16
	listeners []*listener               // that are open
	stale     map[*Machine]staleAddress // what others still take for its address
}

type staleAddress struct {
	ip    netip.Addr
	until time.Time
}

// Add makes a machine that is on.
func (n *Network) Add(name string) *Machine {
	m := &Machine{Name: name, network: n, stale: map[*Machine]staleAddress{}}
	n.mu.Lock()
	defer n.mu.Unlock()
	m.takeAddress()
	n.names[name] = append(n.names[name], m)
	return m
}

func (m *Machine) takeAddress() {
	n := m.network
	delete(n.machines, m.ip)
	n.addresses++
	m.ip = netip.AddrFrom4([4]byte{198, 18, byte(n.addresses >> 8), byte(n.addresses)}) // reserved for tests (RFC 2544)
	n.machines[m.ip] = m
}

// Renumber gives the machine a new address, as a new pod gets. Nothing answers at the old one. Each other machine goes
// on finding the old one under the name, for as long as cachedFor says. cachedFor must not call the network.
func (m *Machine) Renumber(cachedFor func(asker *Machine) time.Duration) {
	n := m.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, asker := range n.inOrder() {
		if asker != m {
			m.stale[asker] = staleAddress{m.addressFor(asker), time.Now().Add(cachedFor(asker))}
		}
	}
	m.takeAddress()
	n.advanceAll()
}

// inOrder lists the machines by name, so that random draws for them repeat. The caller holds the lock.
func (n *Network) inOrder() []*Machine {
	return slices.SortedFunc(maps.Values(n.machines), func(a, b *Machine) int {
		return strings.Compare(a.Name, b.Name)
	})
}

func (m *Machine) addressFor(asker *Machine) netip.Addr {
	if old := m.stale[asker]; time.Now().Before(old.until) {
		return old.ip
	}
	return m.ip
}

// SetOff takes the machine off the network, or puts it back. Its processes live on: see Process.Vanish.
func (m *Machine) SetOff(off bool) {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	m.off = off
	m.network.advanceAll()
}

// SetDNSDown makes the machine's lookups fail or work again. Its own name always resolves, as if from /etc/hosts.
func (m *Machine) SetDNSDown(down bool) {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	m.dnsDown = down
}

// Received returns how many bytes have arrived at the machine's sockets.
func (m *Machine) Received() int {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	return m.received
}

// Connections counts the machine's open TCP sockets, by the name of the machine at their other end.
func (m *Machine) Connections() map[string]int {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	count := map[string]int{}
	for c := range m.network.ends {
		if c.process.machine == m && !c.closed && c.local.Network() == "tcp" {
			count[c.peer.process.machine.Name]++
		}
	}
	return count
}
