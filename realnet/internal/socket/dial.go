package socket

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"parley/internal/host"
	"parley/realnet/internal/hostport"
)

const (
	// ackWithin is how long the other machine may take to acknowledge anything, the first packet included. For that
	// packet it does not grow: the system retransmits ever more rarely, so a new attempt reaches a restarted machine
	// sooner. For established connections between servers, see Timeout.
	ackWithin = 3 * time.Second
	// nextAddressAfter is the head start of each address of a name over the next (RFC 8305, section 5).
	nextAddressAfter = 250 * time.Millisecond
)

// lookup gives the addresses of a name.
type lookup func(ctx context.Context, name string) ([]netip.Addr, error)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

func systemLookup(ctx context.Context, name string) (list []netip.Addr, err error) {
	found, err := net.DefaultResolver.LookupIPAddr(ctx, name) // LookupNetIP drops zones
	for _, a := range found {
		ip, _ := netip.AddrFromSlice(a.IP)
		list = append(list, ip.Unmap().WithZone(a.Zone))
	}
	return list, err
}

// Dial connects to whichever address of a host answers first, through the network of ctx. A name is looked up each
// time, for as long as the system's resolver and ctx allow: it asks its second name server only after some seconds. If
// that resolver fails or is slow, Dial tries the addresses that it returned last.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	began := time.Now()
	conn, err := dialHost(ctx, address)
	if report, ok := ctx.Value(dialTimeKey{}).(func(time.Duration)); ok &&
		(err == nil || errors.Is(err, syscall.ECONNREFUSED)) {
		report(time.Since(began))
	}
	if t, ok := ctx.Value(timeoutKey{}).(*Timeout); ok && err == nil {
		return watch(conn, t), nil
	}
	return conn, err
}

type dialTimeKey struct{}

// WithDialTime makes Dial report its duration, including the lookup, if the other machine accepts or
// refuses the connection.
func WithDialTime(ctx context.Context, report func(time.Duration)) context.Context {
	return context.WithValue(ctx, dialTimeKey{}, report)
}

func dialHost(ctx context.Context, address string) (net.Conn, error) {
	if n := host.From(ctx).Network; n != nil {
		return namesOf(n).dial(ctx, address, n.Lookup, func(
			ctx context.Context, network, address string,
		) (net.Conn, error) {
			return n.Dial(ctx, network, address, ackWithin)
		})
	}
	conn, err := systemNames.dial(ctx, address, systemLookup,
		(&net.Dialer{Timeout: ackWithin, Control: endWithoutAcks}).DialContext)
	return Raw(conn), err
}

// endWithoutAcks closes a connection when the other machine acknowledges nothing for ackWithin. gRPC does that only for
// unwrapped connections.
func endWithoutAcks(_, _ string, c syscall.RawConn) error {
	systemTCP{c}.SetAckTimeout(ackWithin)
	return nil
}

// dialAny differs from net.Dialer, which tries the addresses of one family one after the other, and gives
// each at least 2 s.
func dialAny(ctx context.Context, address string, find lookup, dial dialFunc) (net.Conn, error) {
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
			next = time.After(nextAddressAfter)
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
