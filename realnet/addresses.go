package realnet

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
	"parley/realnet/serverdir"
)

// This file opens the server's port and warns when peers can't reach it. Each direction between two servers has its own
// link, so a server that can dial a peer but gets no link back probably has a wrong address or a firewall.

// MissingAddressError means that the listen address isn't assigned to this machine, or that its name doesn't resolve.
// Soon after a boot, this may be temporary.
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
		why = fmt.Sprintf("%s resolves to %s, which is not an address of this machine", host, ip)
	}
	return fmt.Sprintf("cannot listen at %s: %s", e.Address, why)
}

func (e *MissingAddressError) Unwrap() error { return e.Err }

func listenAt(ctx context.Context, address string) (net.Listener, error) {
	l, err := socket.Listen(ctx, address)
	if socket.IsAddressMissing(err) {
		err = &MissingAddressError{address, err}
	}
	return l, err
}

// TryListen opens a listener as a server would and closes it immediately. It reports whether the listener was bound to
// a loopback address. The error may be a *MissingAddressError.
func TryListen(ctx context.Context, address string) (loopback bool, err error) {
	l, err := listenAt(ctx, address)
	if err != nil {
		return false, err
	}
	return hostport.IsLoopback(l.Addr().String()), l.Close()
}

// IsLoopbackAddress reports whether an address is explicitly a loopback address, such as localhost:2056. It does no DNS
// lookup.
func IsLoopbackAddress(address string) bool { return hostport.IsLoopbackAddress(address) }

const (
	watchLinksEvery = 500 * time.Millisecond
	// reverseLinkTimeout is how long a peer may take to open its link to this server before a warning is raised.
	reverseLinkTimeout = 5 * time.Second
	// relinkTimeout replaces reverseLinkTimeout for a peer that has been heard from before. When its machine dies,
	// keepalives may close the links of the two directions 10 s apart.
	relinkTimeout = 12 * time.Second
)

// isOneWay reports whether this server has a link to the peer but the peer has none to this server. Responses travel on
// the peer's own link, so nothing is received from such a peer.
func (p *peer) isOneWay() bool { return p.main.linked.Load() != nil && p.linked.Load() == 0 }

// watchLinks keeps a warning raised while peers can't reach this server. It runs until ctx is done.
func (s *Server) watchLinks(ctx context.Context) {
	var since map[*peer]time.Duration
	for ok := true; ok; ok = rest(ctx, watchLinksEvery) {
		since = s.checkLinks(since, s.now())
	}
}

// checkLinks updates the reachability warnings. It returns the time at which each link became one-way. The before
// argument is the result of the previous call.
func (s *Server) checkLinks(before map[*peer]time.Duration, now time.Duration) map[*peer]time.Duration {
	since := map[*peer]time.Duration{}
	reached := false
	var cutOff []string
	for _, m := range s.roster.now().Servers {
		p := s.roster.peer(m.ID)
		if p == nil {
			continue
		}
		within := reverseLinkTimeout
		if p.heard.Load() != 0 {
			within = relinkTimeout
			reached = true
		}
		if !p.isOneWay() {
			continue
		}
		began, ok := before[p]
		if !ok {
			began = now
		}
		since[p] = began
		if now-began >= within {
			cutOff = append(cutOff, serverdir.NodeName(p.id))
		}
	}
	own := ownAddress{advertised: s.roster.address(s.home.ID), listen: s.cfg.Listen, bound: s.Addr()}
	s.warn("loopback", own.loopbackWarning(reached))
	s.warn("reach", own.reachWarning(cutOff))
	return since
}

// ownAddress holds this server's advertised address, its configured listen address, and the address that the listener
// is actually bound to.
type ownAddress struct{ advertised, listen, bound string }

// isAccidentalLoopback reports whether the server is bound to loopback only because its advertised name resolves to a
// loopback address on this machine. Debian and Ubuntu map a machine's own name to 127.0.1.1.
func (a ownAddress) isAccidentalLoopback() bool {
	return a.listen == a.advertised && hostport.IsLoopback(a.bound) && !hostport.IsLoopbackAddress(a.listen)
}

// loopbackWarning returns the warning about an accidental loopback address. There is none once a peer has reached the
// server, because the cluster then evidently runs on one machine.
func (a ownAddress) loopbackWarning(reached bool) string {
	if reached || !a.isAccidentalLoopback() {
		return ""
	}
	name, port, _ := net.SplitHostPort(a.advertised)
	return fmt.Sprintf("other machines cannot reach this server, because %s resolves to a loopback address here (see /etc/hosts) and the server listens only on %s. Start it once with  --advertise %s --listen :%s  or, if that is intended, with  --advertise %[3]s --listen %[2]s",
		name, a.bound, a.advertised, port)
}

func (a ownAddress) reachWarning(cutOff []string) string {
	if len(cutOff) == 0 {
		return ""
	}
	_, port, _ := net.SplitHostPort(a.advertised)
	remedy := fmt.Sprintf(
		"It listens on %s. Open or forward port %s (firewall, NAT), or start it once with the right --advertise HOST:PORT",
		a.bound, port,
	)
	switch {
	case hostport.IsLoopbackAddress(a.advertised):
		remedy += ". Other machines cannot reach a loopback address"
	case hostport.IsLoopback(a.bound):
		remedy = fmt.Sprintf("It listens only on the loopback address %s: start it once with  --advertise %s --listen :%s",
			a.bound, a.advertised, port)
	}
	return fmt.Sprintf("%s cannot reach this server at %s, although the opposite direction works. %s",
		strings.Join(cutOff, ", "), a.advertised, remedy)
}
