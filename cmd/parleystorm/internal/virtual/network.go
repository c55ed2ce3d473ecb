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

// Network simulates named machines and the TCP connections between their processes. It is safe for concurrent use.
type Network struct {
	// Inspect, if set, is called with the first bytes that a dialer writes to each TCP connection. It must not call
	// into the network.
	Inspect func(to *Machine, first []byte)

	delay time.Duration // one-way latency of a healthy link

	mu             sync.Mutex // also guards all machines, processes and connections
	machinesByName map[string][]*Machine
	machines       map[netip.Addr]*Machine
	addressCount   int // number of IP addresses allocated
	dialCount      int // number of TCP connections so far
	conns          map[*conn]struct{}
	busyUntil      map[route]time.Time          // when the queue of each Path.Bottleneck will be empty
	shape          func(from, to *Machine) Link // nil if all links are healthy
	shapeHadEffect bool                         // the current shape has affected some traffic
}

// Link describes one direction between two machines. The zero value is a healthy link.
type Link struct {
	State          LinkState
	Delay          time.Duration // added to the network's base delay
	BytesPerSecond int           // per connection; 0 means no limit
	Path
}

// LinkState determines what happens to packets on a link.
type LinkState uint8

// These are the link states.
const (
	Open LinkState = iota
	// Holding models a hung proxy. It accepts connections and acknowledges data, but forwards the data only after it
	// recovers.
	Holding
	// Dropping models a broken cable. Acknowledgements are lost too, so it stops both directions, and TCP eventually
	// times out. After the link heals, lost data waits for its next retransmission, which takes about as long as it has
	// already waited, up to 2 minutes.
	Dropping
)

// NewNetwork returns a network with the given one-way delay, which must be positive.
func NewNetwork(delay time.Duration) *Network {
	if delay <= 0 {
		panic(fmt.Sprintf("virtual: the network's delay is %v, and must be above 0", delay))
	}
	return &Network{delay: delay, machinesByName: map[string][]*Machine{}, machines: map[netip.Addr]*Machine{},
		conns:     map[*conn]struct{}{},
		busyUntil: map[route]time.Time{}}
}

// Shape sets the function that determines the state of each link, including for data already in flight. nil makes all
// links healthy. It reports whether the previous shape delayed, held or dropped anything, or broke a connection. shape
// must not call into the network.
func (n *Network) Shape(shape func(from, to *Machine) Link) (hindered bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	hindered = n.shapeHadEffect
	n.shape = shape
	n.shapeHadEffect = false
	n.advanceAll()
	return hindered
}

// BreakHindered resets the connections that the current shape holds or drops in either direction. Their data in flight
// is lost.
func (n *Network) BreakHindered() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if n.shapedLink(c.process.machine, c.peer.process.machine).State != Open {
			n.shapeHadEffect = true
			c.abort(errReset)
			c.peer.abort(errReset)
		}
	}
}

// shapedLink returns the link between two machines according to the current shape. The caller holds the lock.
func (n *Network) shapedLink(from, to *Machine) Link {
	if n.shape == nil || from == to {
		return Link{}
	}
	link := n.shape(from, to)
	if n.shape(to, from).State == Dropping {
		link.State = Dropping
	}
	return link
}

// effectiveLink is like shapedLink, but adds the base delay and accounts for machines that are off. The caller holds
// the lock.
func (n *Network) effectiveLink(from, to *Machine) Link {
	link := n.shapedLink(from, to)
	if from != to && (from.isDisconnected || to.isDisconnected) {
		link.State = Dropping
	}
	link.Delay += n.delay
	return link
}

// markLinkUsed records that a link is carrying traffic, for the result of Shape. The caller holds the lock.
func (n *Network) markLinkUsed(from, to *Machine) {
	n.shapeHadEffect = n.shapeHadEffect || n.shapedLink(from, to) != Link{}
}

// advanceAll makes every connection re-evaluate its link. The caller holds the lock.
func (n *Network) advanceAll() {
	for c := range n.conns {
		c.advance()
	}
}

// Alias adds a machine to the DNS records for a name.
func (n *Network) Alias(name string, m *Machine) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.machinesByName[name] = append(n.machinesByName[name], m)
}

// Unalias undoes Alias.
func (n *Network) Unalias(name string, m *Machine) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.machinesByName[name] = slices.DeleteFunc(n.machinesByName[name], func(other *Machine) bool { return other == m })
}

// Machine is a virtual host with a name and one IP address.
type Machine struct {
	Name string

	network        *Network
	ip             netip.Addr
	isDisconnected bool
	dnsDown        bool
	bytesReceived  int
	lastPort       uint16
	listeners      []*listener               // open listeners
	staleAddresses map[*Machine]staleAddress // its old address, as cached by each other machine
}

type staleAddress struct {
	ip    netip.Addr
	until time.Time
}

// Add creates a machine that is switched on.
func (n *Network) Add(name string) *Machine {
	m := &Machine{Name: name, network: n, staleAddresses: map[*Machine]staleAddress{}}
	n.mu.Lock()
	defer n.mu.Unlock()
	m.allocateAddress()
	n.machinesByName[name] = append(n.machinesByName[name], m)
	return m
}

func (m *Machine) allocateAddress() {
	n := m.network
	delete(n.machines, m.ip)
	n.addressCount++
	m.ip = netip.AddrFrom4([4]byte{198, 18, byte(n.addressCount >> 8), byte(n.addressCount)}) // reserved for tests (RFC 2544)
	n.machines[m.ip] = m
}

// Renumber gives the machine a new address, as happens to a restarted pod. The old address stops responding. Each other
// machine keeps resolving the name to the old address for the duration that cachedFor returns. cachedFor must not call
// into the network.
func (m *Machine) Renumber(cachedFor func(asker *Machine) time.Duration) {
	n := m.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, asker := range n.sortedMachines() {
		if asker != m {
			m.staleAddresses[asker] = staleAddress{m.addressFor(asker), time.Now().Add(cachedFor(asker))}
		}
	}
	m.allocateAddress()
	n.advanceAll()
}

// sortedMachines returns the machines sorted by name, so that random draws for them are reproducible. The caller holds
// the lock.
func (n *Network) sortedMachines() []*Machine {
	return slices.SortedFunc(maps.Values(n.machines), func(a, b *Machine) int {
		return strings.Compare(a.Name, b.Name)
	})
}

func (m *Machine) addressFor(asker *Machine) netip.Addr {
	if old := m.staleAddresses[asker]; time.Now().Before(old.until) {
		return old.ip
	}
	return m.ip
}

// SetDisconnected disconnects or reconnects the machine. Its processes keep running: see Process.Vanish.
func (m *Machine) SetDisconnected(off bool) {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	m.isDisconnected = off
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
	return m.bytesReceived
}

// Connections counts the machine's open TCP sockets, by the name of the machine at their other end.
func (m *Machine) Connections() map[string]int {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	count := map[string]int{}
	for c := range m.network.conns {
		if c.process.machine == m && !c.closed && c.local.Network() == "tcp" {
			count[c.peer.process.machine.Name]++
		}
	}
	return count
}
