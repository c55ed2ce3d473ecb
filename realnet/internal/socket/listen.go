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

	"parley/internal/host"
	"parley/realnet/internal/hostport"
)

// lookAgainAfter is how often the name that a server listens at is looked up.
const lookAgainAfter = 5 * time.Second

// Listen listens at an address. For a name that means all of its addresses that this machine has, also those that
// either gets later. ctx bounds the first lookup only. If that lookup fails or is slow, Listen tries the name's last
// known addresses.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	find := systemLookup
	n := host.From(ctx).Network
	if n != nil {
		find = n.Lookup
	}
	return namesOf(n).listen(ctx, address, find, time.Tick(lookAgainAfter))
}

// Missing says that Listen has failed for want of an address, a name or a network interface. Any of these
// may come later.
func Missing(err error) bool {
	var op *net.OpError
	if errors.As(err, &op) && op.Addr != nil && strings.Contains(op.Addr.String(), "%") { // the zone names no interface
		if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENODEV) {
			return true
		}
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) ||
		errors.As(err, new(*net.DNSError))
}

// nameListener takes the connections of all addresses of a name.
type nameListener struct {
	addr     net.Addr // the first that it got
	accepted chan accepted
	open     context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup

	// listen uses these, and after it only the goroutine that follows the name.
	name, port string
	find       lookup
	bound      []netip.Addr
}

type accepted struct {
	conn net.Conn
	err  error
}

func listen(ctx context.Context, address string, find lookup, again <-chan time.Time) (net.Listener, error) {
	name, port, err := net.SplitHostPort(address)
	if _, bad := net.LookupPort("tcp", port); bad != nil { // as a DNSError it would count as Missing
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: &net.AddrError{Err: "invalid port", Addr: address}}
	}
	if err != nil || !hostport.IsName(name) {
		return host.Listen(context.WithoutCancel(ctx), address)
	}
	l := &nameListener{accepted: make(chan accepted), name: name, port: port, find: find}
	l.open, l.stop = context.WithCancel(context.WithoutCancel(ctx))
	if err := l.bind(ctx); l.addr == nil {
		l.stop()
		return nil, err
	}
	l.running.Go(func() {
		for {
			select {
			case <-again:
				_ = l.bind(l.open) // it keeps what it has
			case <-l.open.Done():
				return
			}
		}
	})
	return l, nil
}

// bind listens at the addresses that are new, IPv4 first. If the port is taken at the first that this machine has, it
// tries no other: the same server may run there already.
func (l *nameListener) bind(ctx context.Context) error {
	ips, err := l.find(ctx, l.name)
	if err != nil {
		return &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	slices.SortStableFunc(ips, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
	for _, ip := range ips {
		if slices.Contains(l.bound, ip) {
			continue
		}
		one, failed := host.Listen(l.open, net.JoinHostPort(ip.String(), l.port))
		switch {
		case failed == nil:
			l.add(ip, one)
		case l.addr == nil && !Missing(failed):
			return failed
		}
		err = cmp.Or(err, failed)
	}
	return err
}

func (l *nameListener) add(ip netip.Addr, one net.Listener) {
	l.bound = append(l.bound, ip)
	if l.addr == nil {
		l.addr = one.Addr()
		l.port = strconv.Itoa(one.Addr().(*net.TCPAddr).Port)
	}
	l.running.Go(func() {
		<-l.open.Done()
		_ = one.Close()
	})
	l.running.Go(func() {
		for l.open.Err() == nil {
			conn, err := one.Accept()
			select {
			case l.accepted <- accepted{conn, err}:
			case <-l.open.Done():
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
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *nameListener) Addr() net.Addr { return l.addr }

func (l *nameListener) Close() error {
	l.stop()
	l.running.Wait()
	return nil
}
