package socket

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/internal/sys/host"
	"parley/realnet/internal/hostport"
)

// resolveInterval is how often a listener resolves its host name again.
const resolveInterval = 5 * time.Second

// Listen listens on address. If the host is a name, it listens on all of the name's IP addresses that belong to this
// machine, including any that the name or the machine acquires later. ctx applies only to the first lookup. If that
// lookup fails or is slow, Listen tries the name's last known addresses.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	find := systemLookup
	n := host.From(ctx).Network
	if n != nil {
		find = n.Lookup
	}
	return addressCacheFor(n).listen(ctx, address, find, time.Tick(resolveInterval))
}

// IsAddressMissing reports whether Listen failed because an IP address, DNS name or network interface doesn't exist.
// Any of these may appear later, so the caller can retry.
func IsAddressMissing(err error) bool {
	var op *net.OpError
	// The IPv6 zone may name an interface that doesn't exist.
	if errors.As(err, &op) && op.Addr != nil && strings.Contains(op.Addr.String(), "%") {
		if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENODEV) {
			return true
		}
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) ||
		errors.As(err, new(*net.DNSError))
}

// nameListener is a net.Listener that accepts connections on all local addresses of a host name.
type nameListener struct {
	addr     net.Addr // the first address that was bound
	accepted chan acceptResult
	ctx      context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup

	// These fields are used by listen, and afterwards only by the goroutine that resolves the name periodically.
	name, port string
	lookup     lookupFunc
	boundIPs   []netip.Addr
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func listen(ctx context.Context, address string, find lookupFunc, again <-chan time.Time) (net.Listener, error) {
	name, port, err := net.SplitHostPort(address)
	if _, bad := net.LookupPort("tcp", port); bad != nil { // IsAddressMissing would treat LookupPort's DNSError as temporary
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: &net.AddrError{Err: "invalid port", Addr: address}}
	}
	if err != nil || !hostport.IsName(name) {
		return host.Listen(context.WithoutCancel(ctx), address)
	}
	l := &nameListener{accepted: make(chan acceptResult), name: name, port: port, lookup: find}
	l.ctx, l.stop = context.WithCancel(context.WithoutCancel(ctx))
	if err := l.bind(ctx); l.addr == nil {
		l.stop()
		return nil, err
	}
	l.running.Go(func() {
		for {
			select {
			case <-again:
				_ = l.bind(l.ctx) // existing listeners are kept after an error
			case <-l.ctx.Done():
				return
			}
		}
	})
	return l, nil
}

// bind resolves the name and listens on the addresses that aren't bound yet, IPv4 first. If the port is in use on the
// first local address, it doesn't try the others, because the same server may already be running there.
func (l *nameListener) bind(ctx context.Context) error {
	ips, err := l.lookup(ctx, l.name)
	if err != nil {
		return &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	slices.SortStableFunc(ips, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
	for _, ip := range ips {
		if slices.Contains(l.boundIPs, ip) {
			continue
		}
		one, failed := host.Listen(l.ctx, net.JoinHostPort(ip.String(), l.port))
		switch {
		case failed == nil:
			l.add(ip, one)
		case l.addr == nil && !IsAddressMissing(failed):
			return failed
		}
		err = cmp.Or(err, failed)
	}
	return err
}

func (l *nameListener) add(ip netip.Addr, one net.Listener) {
	l.boundIPs = append(l.boundIPs, ip)
	if l.addr == nil {
		l.addr = one.Addr()
		l.port = strconv.Itoa(one.Addr().(*net.TCPAddr).Port)
	}
	l.running.Go(func() {
		<-l.ctx.Done()
		_ = one.Close()
	})
	l.running.Go(func() {
		for l.ctx.Err() == nil {
			conn, err := one.Accept()
			select {
			case l.accepted <- acceptResult{conn, err}:
			case <-l.ctx.Done():
				if err == nil {
					_ = conn.Close()
				}
			}
		}
	})
}

func (l *nameListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *nameListener) Addr() net.Addr { return l.addr }

func (l *nameListener) Close() error {
	l.stop()
	l.running.Wait()
	return nil
}
