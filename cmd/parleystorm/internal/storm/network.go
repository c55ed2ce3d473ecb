//go:build linux

package storm

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"parley/internal/sys/bounded"
)

// endpointID identifies one end of a connection: a server by its number, or clients.
type endpointID uint64

// clients stands for everything that is not a server: the simulated users and parleyd's operator commands.
const clients endpointID = 0

// network runs a TCP proxy at each server's advertised address. A partition ("cut") silently holds back data, like a
// broken cable. The proxies do not decrypt.
type network struct {
	fail          func(error)
	acceptedCount atomic.Int64
	done          sync.WaitGroup

	mu          sync.Mutex
	changed     *sync.Cond // signalled when blocks changes or a connection closes
	listeners   map[endpointID]net.Listener
	pids        map[endpointID]int
	conns       map[*connection]bool           // open connections
	isBlocked   func(from, to endpointID) bool // nil if there is no partition
	hasHeldData bool                           // the current partition has held back data
}

// connection is a proxied connection.
type connection struct {
	from, to endpointID
	in, out  net.Conn
}

func newNetwork(fail func(error)) *network {
	n := &network{fail: fail, listeners: map[endpointID]net.Listener{}, pids: map[endpointID]int{}, conns: map[*connection]bool{}}
	n.changed = sync.NewCond(&n.mu)
	return n
}

// startProxy starts the proxy for a server. pid is the server's process ID.
func (n *network) startProxy(server endpointID, pid int, address, target string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return notRunError{fmt.Errorf("start a proxy: %w", err)}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[server] = l
	n.pids[server] = pid
	n.done.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				if !errors.Is(err, net.ErrClosed) {
					n.fail(notRunError{fmt.Errorf("run a proxy: %w", err)})
				}
				return
			}
			n.done.Go(func() { n.proxyConnection(in, server, target) })
		}
	})
	return nil
}

// stopProxy stops the proxy of a server that has exited, so that connections to it are refused.
func (n *network) stopProxy(server endpointID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.listeners[server]; l != nil {
		_ = l.Close()
	}
	delete(n.listeners, server)
	delete(n.pids, server)
}

// close closes the remaining connections and waits for their goroutines. All proxies must be stopped.
func (n *network) close() {
	n.cut(func(_, _ endpointID) bool { return true })
	n.heal(true)
	n.done.Wait()
}

func (n *network) cut(blocks func(from, to endpointID) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isBlocked = blocks
	n.hasHeldData = false
}

// heal ends the partition and reports whether it held back any data. With reset, the affected connections are closed
// and the held data is lost.
func (n *network) heal(reset bool) (held bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if reset && (n.isBlocked(c.from, c.to) || n.isBlocked(c.to, c.from)) {
			n.drop(c)
		}
	}
	n.isBlocked = nil
	n.changed.Broadcast()
	return n.hasHeldData
}

// drop closes a connection. The caller holds the lock.
func (n *network) drop(c *connection) {
	_ = c.in.Close()
	_ = c.out.Close()
	delete(n.conns, c)
	n.changed.Broadcast()
}

func (n *network) proxyConnection(in net.Conn, to endpointID, target string) {
	out, err := net.Dial("tcp", target)
	if err != nil { // the server is not listening yet
		_ = in.Close()
		return
	}
	c := &connection{from: n.identifyDialer(in), to: to, in: in, out: out}
	n.mu.Lock()
	n.conns[c] = true
	n.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { n.copy(c, c.to, c.from, out, in) })
	n.copy(c, c.from, c.to, in, out)
	both.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drop(c)
}

const tlsHandshake = 0x16 // the first byte of a TLS connection

// copy forwards one direction of a connection. A partition holds back EOF as well as data.
func (n *network) copy(c *connection, from, to endpointID, source, sink net.Conn) {
	defer sink.(*net.TCPConn).CloseWrite()
	buffer := make([]byte, 32<<10)
	for first := source == c.in; ; first = false {
		size, err := source.Read(buffer)
		if first && size > 0 {
			n.acceptedCount.Add(1)
			if buffer[0] != tlsHandshake {
				n.fail(fmt.Errorf("a connection to n%d is in clear text: %.30q", to, buffer[:size]))
			}
		}
		if !n.waitUntilUnblocked(c, from, to) || err != nil {
			return
		}
		if _, err := sink.Write(buffer[:size]); err != nil {
			return
		}
	}
}

// waitUntilUnblocked blocks while a direction is partitioned, and reports whether the connection is still open.
func (n *network) waitUntilUnblocked(c *connection, from, to endpointID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.conns[c] && n.isBlocked != nil && n.isBlocked(from, to) {
		n.hasHeldData = true
		n.changed.Wait()
	}
	return n.conns[c]
}

// identifyDialer returns the endpoint that opened a connection. All connections come from 127.0.0.1 and are encrypted,
// so it looks in /proc for the process that owns the socket.
func (n *network) identifyDialer(in net.Conn) endpointID {
	n.mu.Lock()
	pids := maps.Clone(n.pids)
	n.mu.Unlock()
	socket := socketName(in.RemoteAddr().(*net.TCPAddr).Port, in.LocalAddr().(*net.TCPAddr).Port)
	for server, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd/", pid)
		files, _ := os.ReadDir(dir) // the server may have exited
		for _, f := range files {
			if link, _ := os.Readlink(dir + f.Name()); link == socket {
				return server
			}
		}
	}
	return clients
}

// socketName returns the name in /proc/PID/fd of the socket that connects port local to port remote.
func socketName(local, remote int) string {
	from, to := fmt.Sprintf(":%04X", local), fmt.Sprintf(":%04X", remote)
	for range 3 { // the kernel may skip a line while the table changes
		table, _ := bounded.ReadFile("/proc/net/tcp", bounded.Journal)
		for line := range strings.Lines(string(table)) {
			if !strings.Contains(line, from) {
				continue
			}
			if f := strings.Fields(line); len(f) > 9 && strings.HasSuffix(f[1], from) && strings.HasSuffix(f[2], to) {
				return "socket:[" + f[9] + "]"
			}
		}
	}
	return "closed"
}
