package socket

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"parley/internal/sys/host"
	"parley/realnet/internal/hostport"
)

const (
	// ackTimeout is how long the remote machine may take to acknowledge any packet, including the SYN. It never grows
	// for the SYN, because the kernel retransmits with exponential backoff and a fresh attempt reaches a restarted
	// machine sooner. For established connections between servers, see Timeout.
	ackTimeout = 3 * time.Second
	// attemptDelay is the delay between connection attempts to successive addresses of a name (Happy Eyeballs, RFC
	// 8305, section 5).
	attemptDelay = 250 * time.Millisecond
)

// lookupFunc resolves a host name to its IP addresses.
type lookupFunc func(ctx context.Context, name string) ([]netip.Addr, error)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

func systemLookup(ctx context.Context, name string) (list []netip.Addr, err error) {
	found, err := net.DefaultResolver.LookupIPAddr(ctx, name) // LookupNetIP would drop IPv6 zones
	for _, a := range found {
		ip, _ := netip.AddrFromSlice(a.IP)
		list = append(list, ip.Unmap().WithZone(a.Zone))
	}
	return list, err
}

// Dial connects to whichever of the host's addresses responds first, using the network in ctx. It resolves the name on
// every call and waits as long as the system resolver and ctx allow, because the resolver tries its second name server
// only after several seconds. If the lookup fails or is slow, Dial tries the name's last known addresses.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	began := time.Now()
	conn, err := dialHost(ctx, address, ackTimeout)
	if report, ok := ctx.Value(dialTimeKey{}).(func(time.Duration)); ok &&
		(err == nil || errors.Is(err, syscall.ECONNREFUSED)) {
		report(time.Since(began))
	}
	if t, ok := ctx.Value(timeoutKey{}).(*Timeout); ok && err == nil {
		return withWatchdog(conn, t), nil
	}
	return conn, err
}

// serviceAckTimeout replaces ackTimeout for DialService.
const serviceAckTimeout = 10 * time.Minute

// DialService is Dial for a third party's server, where a broken connection costs more than a slow one. Only ctx limits
// the time to connect, and the connection survives minutes of packet loss, so the caller must set deadlines.
func DialService(ctx context.Context, address string) (net.Conn, error) {
	return dialHost(ctx, address, serviceAckTimeout)
}

type dialTimeKey struct{}

// WithDialTime makes Dial report its duration, including the lookup, if the other machine accepts or
// refuses the connection.
func WithDialTime(ctx context.Context, report func(time.Duration)) context.Context {
	return context.WithValue(ctx, dialTimeKey{}, report)
}

func dialHost(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	if n := host.From(ctx).Network; n != nil {
		return addressCacheFor(n).dial(ctx, address, n.Lookup, func(
			ctx context.Context, network, address string,
		) (net.Conn, error) {
			return n.Dial(ctx, network, address, timeout)
		})
	}
	conn, err := systemAddressCache.dial(ctx, address, systemLookup,
		(&net.Dialer{Timeout: timeout, Control: setAckTimeout(timeout)}).DialContext)
	return Raw(conn), err
}

// setAckTimeout returns a dialer control function that makes the kernel close the connection when sent data stays
// unacknowledged for timeout. gRPC sets that option only on unwrapped connections.
func setAckTimeout(timeout time.Duration) func(_, _ string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		systemTCP{c}.SetAckTimeout(timeout)
		return nil
	}
}

// dialAny races connection attempts to all addresses of a host, starting one every attemptDelay, and returns the first
// that succeeds. In contrast, net.Dialer tries the addresses of one family sequentially and gives each at least 2 s.
func dialAny(ctx context.Context, address string, find lookupFunc, dial dialFunc) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !hostport.IsName(host) {
		return dial(ctx, "tcp", address)
	}
	ips, err := find(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	type attempt struct {
		conn net.Conn
		err  error
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan attempt)
	var first attempt
	for running := 0; running > 0 || len(ips) > 0; {
		var next <-chan time.Time
		if len(ips) > 0 {
			go func(ip netip.Addr) {
				conn, err := dial(ctx, "tcp", net.JoinHostPort(ip.String(), port))
				ended <- attempt{conn, err}
			}(ips[0])
			ips = ips[1:]
			running++
			next = time.After(attemptDelay)
		}
		select {
		case <-next:
		case a := <-ended:
			running--
			switch {
			case a.err != nil:
				first.err = cmp.Or(first.err, a.err)
			case first.conn != nil:
				_ = a.conn.Close()
			default:
				first.conn = a.conn
				ips = nil
				stop()
			}
		}
	}
	if first.conn != nil {
		return first.conn, nil
	}
	return nil, first.err
}
