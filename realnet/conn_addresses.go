package realnet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/internal/sys/host"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file opens the server's port, remembers its peers' IP addresses, and warns when peers can't reach it. Each
// direction between two servers has its own link, so a server that can dial a peer but gets no link back probably has a
// wrong address or a firewall.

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
	linkCheckInterval = 500 * time.Millisecond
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
	for ok := true; ok; ok = rest(ctx, linkCheckInterval) {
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
	s.warn("reach", own.unreachableWarning(cutOff))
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

func (a ownAddress) unreachableWarning(cutOff []string) string {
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

// Servers may reach each other at addresses that clients can't use, as in Kubernetes. ServerConfig.PublicAddresses then
// supplies the addresses that clients see in hellos, redirects, the public status and invitations.

func (s *Server) publicAddress(advertised string) string {
	return cmp.Or(s.cfg.PublicAddresses[advertised], advertised)
}

func (s *Server) publicHello() *wire.ServerHello {
	h := s.hello()
	for _, m := range h.Members {
		m.Address = s.publicAddress(m.Address)
	}
	return h
}

func (s *Server) withPublicAddresses(status *wire.StatusReply) *wire.StatusReply {
	status = transport.Copy(status) // the original is shared between callers
	for _, m := range status.Members {
		m.Address = s.publicAddress(m.Address)
	}
	return status
}

// Invitation returns the members' keys and public addresses, without an invite code.
func (g *Gateway) Invitation() trust.Invitation {
	in := g.Keys().Invitation(nil)
	for i, address := range in.Servers {
		in.Servers[i] = g.server.publicAddress(address)
	}
	return in
}

// The DNS cache is a file with the last known IP addresses of the members' host names. It lets a server listen and reach
// its peers after a restart during a DNS outage. The server also runs if the file is missing, corrupt or unwritable.

func (s *Server) loadDNSCache() {
	if err := LoadDNSCache(s.onHost(context.Background()), s.cfg.Dir); err != nil {
		s.log.Warn("ignoring "+datadir.DNSCacheName, "err", err)
	}
}

// LoadDNSCache loads the DNS cache of the server in dir, so that this process can also reach the members during a DNS
// outage.
func LoadDNSCache(ctx context.Context, dir string) error {
	var byName map[string][]netip.Addr
	text, err := disk.ReadFile(host.From(ctx).Store(), filepath.Join(dir, datadir.DNSCacheName), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, &byName)
	}
	if err == nil {
		socket.RestoreLastKnown(host.From(ctx).Network, byName)
	}
	return err
}

// IsDNSFailing reports whether this process's last lookup of the name in a HOST:PORT address failed or is overdue.
func IsDNSFailing(ctx context.Context, address string) bool {
	return socket.IsDNSFailing(host.From(ctx).Network, address)
}

// saveDNSCache rewrites the file whenever an address changes, until ctx ends.
func (s *Server) saveDNSCache(ctx context.Context) {
	path := filepath.Join(s.cfg.Dir, datadir.DNSCacheName)
	saved, _ := disk.ReadFile(s.cfg.disk(), path, bounded.Record) // loadDNSCache has reported the error
	for rest(ctx, lookEvery) {
		addresses := []string{s.cfg.Listen}
		for _, m := range s.roster.now().Servers {
			addresses = append(addresses, s.roster.address(m.ID))
		}
		byName := socket.LastKnown(s.cfg.Network, addresses)
		text, _ := json.Marshal(byName) // cannot fail for this type
		if len(byName) == 0 || bytes.Equal(text, saved) {
			continue
		}
		if err := datadir.ReplaceFileOn(s.cfg.disk(), path, text); err != nil {
			s.log.Warn("cannot save "+datadir.DNSCacheName+", which is needed to restart during a DNS outage", "err", err)
			rest(ctx, time.Minute)
			continue
		}
		saved = text
	}
}
