// Package host abstracts the machine that a server, client or command runs on: its network, disk and wall clock. The
// zero value is the real machine. The chaos test gives each server its own virtual host, which lets it run a whole
// cluster in one process.
//
// Servers and clients receive these dependencies in their configuration. Calls that have no configuration, such as
// operator commands, take them from their context.
package host

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"parley/internal/sys/disk"
)

// Host is one machine. A nil field selects the operating system's implementation.
type Host struct {
	Network Network
	Disk    disk.Disk    // holds a server's store, attachments and small files
	Date    func() int64 // the wall clock, in Unix milliseconds

	// RunSelf runs this program as a child process, and returns its combined output and its exit code. Cancelling ctx
	// interrupts the child.
	RunSelf func(ctx context.Context, args []string) (output []byte, code int)

	// SharesProcess is true if other hosts run in this process. A server then doesn't start a trace or tune the garbage
	// collector, because either would affect them all.
	SharesProcess bool
}

// Network creates connections and listeners. Implementations must be comparable and must return errors like those of
// package net.
type Network interface {
	// Lookup returns the addresses of a name.
	Lookup(ctx context.Context, name string) ([]netip.Addr, error)

	// Dial connects to HOST:PORT on the network "tcp", or to a path on the network "unix". Unless ackWithin is 0, the
	// attempt or the connection fails when the remote machine has acknowledged nothing for that long.
	Dial(ctx context.Context, network, address string, ackWithin time.Duration) (net.Conn, error)

	// RouteTo returns the local IP address that this machine uses to reach HOST:PORT. It sends no packets there.
	RouteTo(ctx context.Context, address string) (string, error)

	// Listen takes the same network and address as net.Listen.
	Listen(ctx context.Context, network, address string) (net.Listener, error)
}

type contextKey struct{}

// With returns a context whose calls run on h.
func With(ctx context.Context, h Host) context.Context {
	return context.WithValue(ctx, contextKey{}, h)
}

// From returns the host of a context.
func From(ctx context.Context) Host {
	h, _ := ctx.Value(contextKey{}).(Host)
	return h
}

// Listen listens on a TCP address of the context's host.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	if n := From(ctx).Network; n != nil {
		return n.Listen(ctx, "tcp", address)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

// RouteToFirst returns the local IP address that the context's host uses to reach the first routable address in the
// list.
func RouteToFirst(ctx context.Context, addresses []string) (local string, err error) {
	for _, address := range addresses {
		local, err = routeTo(ctx, address)
		if err == nil {
			break
		}
	}
	return local, err
}

func routeTo(ctx context.Context, address string) (string, error) {
	if n := From(ctx).Network; n != nil {
		return n.RouteTo(ctx, address)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "udp", address)
	if err != nil {
		return "", err
	}
	local, _, err := net.SplitHostPort(conn.LocalAddr().String())
	return local, errors.Join(err, conn.Close())
}

// Store returns the disk of a server's store.
func (h Host) Store() disk.Disk {
	if h.Disk == nil {
		return disk.System{}
	}
	return h.Disk
}

// TCP is an optional interface for the connections of a Network. Servers use it to adapt to slow links.
type TCP interface {
	// TCPState returns the recent round-trip time including queueing and jitter, the lowest round-trip time, and the
	// number of bytes that were written but not acknowledged yet. Unknown values are 0.
	TCPState() (rtt, minRTT time.Duration, unacked int)

	// SetAckTimeout replaces the ackWithin that was passed to Dial.
	SetAckTimeout(time.Duration)
}
