package realnet

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
)

// Where a server listens, and whether the others reach it there.

// MissingAddressError says that this machine does not have the address at which a server is to listen, or that its name
// does not resolve. Soon after a boot, that may change.
type MissingAddressError struct {
	Address string // host:port
	Err     error
}

func (e *MissingAddressError) Error() string {
	host, _, _ := net.SplitHostPort(e.Address)
	why := "this machine does not have the address " + host
	if op, ok := e.Err.(*net.OpError); ok && op.Addr == nil {
		why = dialTrouble(e.Err)
	} else if ok && hostport.IsName(host) {
		ip, _, _ := net.SplitHostPort(op.Addr.String())
		why = fmt.Sprintf("%s is %s, and this machine does not have that address", host, ip)
	}
	return fmt.Sprintf("cannot listen at %s: %s", e.Address, why)
}

func (e *MissingAddressError) Unwrap() error { return e.Err }

func listenAt(ctx context.Context, address string) (net.Listener, error) {
	l, err := socket.Listen(ctx, address)
	if socket.Missing(err) {
		err = &MissingAddressError{address, err}
	}
	return l, err
}

// TryListen listens as a server would, and stops at once. It reports whether only this machine could have connected.
// One of its errors is *MissingAddressError.
func TryListen(ctx context.Context, address string) (loopback bool, err error) {
	l, err := listenAt(ctx, address)
	if err != nil {
		return false, err
	}
	return hostport.IsLoopback(l.Addr().String()), l.Close()
}

// MeansLoopback says that an address is written as one that never leaves the machine, such as localhost:2056. No name
// is looked up.
func MeansLoopback(address string) bool { return hostport.MeansLoopback(address) }

const (
	watchLinksEvery = 500 * time.Millisecond
	// A peer has so long to answer a link with one of its own …
	linkBackWithin = 5 * time.Second
	// … and so long if it had one. When its machine dies, keepalive may end the two links 10 s apart.
	linkAgainWithin = 12 * time.Second
)

// oneWay says that this server reaches the peer, and the peer does not reach this server. Answers travel on links of
// their own, so nothing is heard of it.
func (p *peer) oneWay() bool { return p.main.linked.Load() != nil && p.linked.Load() == 0 }

// watchLinks warns while the others cannot reach this server, until ctx ends.
func (s *Server) watchLinks(ctx context.Context) {
	var since map[*peer]time.Duration
	for ok := true; ok; ok = rest(ctx, watchLinksEvery) {
		since = s.noteLinks(since, s.now())
	}
}

// noteLinks takes and gives the times since which links have been one-way.
func (s *Server) noteLinks(before map[*peer]time.Duration, now time.Duration) map[*peer]time.Duration {
	since := map[*peer]time.Duration{}
	reached := false
	var cutOff []string
	for _, m := range s.roster.now().Servers {
		p := s.roster.peer(m.ID)
		if p == nil {
			continue
		}
		within := linkBackWithin
		if p.heard.Load() != 0 {
			within = linkAgainWithin
			reached = true
		}
		if !p.oneWay() {
			continue
		}
		began, ok := before[p]
		if !ok {
			began = now
		}
		since[p] = began
		if now-began >= within {
			cutOff = append(cutOff, NodeName(p.id))
		}
	}
	own := ownAddress{advertised: s.roster.address(s.home.ID), listen: s.cfg.Listen, bound: s.Addr()}
	s.warn("loopback", own.loopbackWarning(reached))
	s.warn("reach", own.reachWarning(cutOff))
	return since
}

// ownAddress is what the others are told, where the server was told to listen, and what that came to.
type ownAddress struct{ advertised, listen, bound string }

// hiddenLoopback says that the server listens on loopback only because its name means that here. Debian and Ubuntu give
// a machine's own name the address 127.0.1.1.
func (a ownAddress) hiddenLoopback() bool {
	return a.listen == a.advertised && hostport.IsLoopback(a.bound) && !hostport.MeansLoopback(a.listen)
}

// loopbackWarning is empty once a peer has reached the server: then the cluster is on one machine.
func (a ownAddress) loopbackWarning(reached bool) string {
	if reached || !a.hiddenLoopback() {
		return ""
	}
	name, port, _ := net.SplitHostPort(a.advertised)
	return fmt.Sprintf("other machines cannot reach this server: %s is a loopback address here (see /etc/hosts), so it listens at %s only. "+
		"Start it once with  --advertise %s --listen :%s  or, if that is meant, with  --advertise %[3]s --listen %[2]s",
		name, a.bound, a.advertised, port)
}

func (a ownAddress) reachWarning(cutOff []string) string {
	if len(cutOff) == 0 {
		return ""
	}
	_, port, _ := net.SplitHostPort(a.advertised)
	remedy := fmt.Sprintf(
		"It listens at %s. Open or forward port %s (firewall, NAT), or start it once with the right --advertise HOST:PORT",
		a.bound, port,
	)
	switch {
	case hostport.MeansLoopback(a.advertised):
		remedy += ". Other machines cannot reach a loopback address"
	case hostport.IsLoopback(a.bound):
		remedy = fmt.Sprintf("It listens on loopback only, at %s: start it once with  --advertise %s --listen :%s",
			a.bound, a.advertised, port)
	}
	return fmt.Sprintf("%s cannot reach me at %s, though this server has a link there. %s",
		strings.Join(cutOff, ", "), a.advertised, remedy)
}
