package realnet

import (
	"context"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc/metadata"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/socket"
	"parley/realnet/serverdir"
)

// A server that cannot connect to a peer takes a detour: its connections to that peer use tunnels through a third
// member (see peer_tunnel.go). The replica only sees a link with a longer round trip, so replication, reads, posts and
// files work as usual. Each direction of a link takes its own detour.

// detour is the route to a peer while direct connections fail.
type detour struct {
	relay       *peer
	directError string          // the error of the direct connection
	ctx         context.Context // cancelled when the detour ends, which closes its tunnels
	cancel      context.CancelFunc
}

const (
	routeCheckInterval = time.Second

	// The timeout of a route check doubles after each failed search for a relay.
	minRouteCheckTimeout = 3 * time.Second
	maxRouteCheckTimeout = 12 * time.Second

	detourHeader = "parley-detour" // marks a link that comes through a tunnel
)

// activeDetour returns nil while connections to the peer are direct.
func (p *peer) activeDetour() *detour {
	if d := p.detour.Load(); d != nil && d.ctx.Err() == nil {
		return d
	}
	return nil
}

func (d *detour) String() string {
	return fmt.Sprintf("%s (routed through %s instead)", d.directError, serverdir.NodeName(d.relay.id))
}

// dial connects to the peer by the current route. A bulk connection does not share a TCP connection with heartbeats.
func (p *peer) dial(ctx context.Context, address string, bulk bool) (net.Conn, error) {
	if d := p.activeDetour(); d != nil {
		conn, err := d.openTunnel(ctx, p.id, bulk)
		if err == nil || bulk || ctx.Err() != nil { // a failed bulk connection may only be busy, so keep the relayed route
			return conn, err
		}
		d.cancel()
	}
	return socket.Dial(p.server.onHost(ctx), address)
}

// connect is dial followed by a TLS handshake in which both servers present their keys.
func (p *peer) connect(ctx context.Context, to memberTarget, bulk bool) (net.Conn, error) {
	conn, err := p.dial(ctx, to.address, bulk)
	if err != nil {
		return nil, err
	}
	return to.handshakeTLS(ctx, conn, p.server.keys.Cert)
}

// watchRoute switches between the direct route and a relayed one until the peer is removed from the member list or the
// server stops.
func (p *peer) watchRoute() {
	timeout := minRouteCheckTimeout
	for rest(p.member, routeCheckInterval) {
		switch d := p.activeDetour(); {
		case d != nil:
			if p.checkRoute(nil, maxRouteCheckTimeout) == nil {
				p.server.log.Info("the direct link to a peer works again", "peer", serverdir.NodeName(p.id))
				d.cancel()
			}
		case p.main.linked.Load() != nil:
			timeout = minRouteCheckTimeout
		case fingerprint.IsSet(p.server.keys.Of(p.id)):
			p.findDetour(timeout)
			timeout = min(2*timeout, maxRouteCheckTimeout)
		}
	}
}

// findDetour starts relaying through another member if the peer responds that way but not directly. It checks the
// direct route last, so that a peer that has just started isn't relayed.
func (p *peer) findDetour(timeout time.Duration) {
	for _, m := range p.server.roster.now().Servers {
		d := &detour{relay: p.server.roster.peer(m.ID)}
		if d.relay == nil || d.relay == p {
			continue
		}
		d.ctx, d.cancel = context.WithCancel(p.member)
		if p.checkRoute(d, timeout) != nil {
			d.cancel()
			continue
		}
		err := p.checkRoute(nil, timeout)
		if err == nil || p.main.linked.Load() != nil || d.ctx.Err() != nil {
			d.cancel()
			return
		}
		d.directError = dialTrouble(err)
		p.detour.Store(d)
		p.server.log.Warn("routing around a broken link",
			"peer", serverdir.NodeName(p.id), "through", serverdir.NodeName(m.ID), "why", d.directError)
		p.redial()
		return
	}
}

// checkRoute completes a TLS handshake with the peer through d, or directly if d is nil.
func (p *peer) checkRoute(d *detour, timeout time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(p.server.onHost(p.member), timeout)
	defer cancel()
	to := memberTarget{p.address(), p.server.keys.Of(p.id)}
	var conn net.Conn
	if d == nil {
		conn, err = socket.Dial(ctx, to.address)
	} else {
		conn, err = d.openTunnel(ctx, p.id, false)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = to.handshakeTLS(ctx, conn, p.server.keys.Cert)
	return err
}

// A relayed route depends on a third server, so status and the checks before a restart count only direct links.

// directLink returns the sender's link, or nil if it has none or the link is relayed.
func (s *sender) directLink() *peerLink {
	if link := s.linked.Load(); link != nil && link.direct {
		return link
	}
	return nil
}

// hasDirectLinkToUs reports whether the peer has an incoming link to this server that isn't relayed through a third
// member.
func (p *peer) hasDirectLinkToUs() bool { return p.linked.Load() > p.detoured.Load() }

// isLocalLink reports whether an incoming link comes from this machine. A tunnel shows only the relay's address, so it
// counts as remote.
func isLocalLink(stream context.Context, local, remote net.Addr) bool {
	return !isDetour(stream) && pages.IsLocalConn(local, remote)
}

// isDetour reports whether an incoming link comes through a tunnel.
func isDetour(stream context.Context) bool {
	return len(metadata.ValueFromIncomingContext(stream, detourHeader)) > 0
}

// isDetoured reports whether there are links in both directions, at least one of which is relayed through a third
// member.
func (p *peer) isDetoured() bool {
	isLinked := p.main.linked.Load() != nil && p.linked.Load() > 0
	return isLinked && (p.main.directLink() == nil || !p.hasDirectLinkToUs())
}

// countDetour counts an incoming link as relayed through a third member if it has detourHeader. The count drops when
// the stream ends.
func (s *Server) countDetour(stream context.Context, header metadata.MD) {
	key := connOf(stream).shown()
	if len(header[detourHeader]) == 0 || !fingerprint.IsSet(key) {
		return
	}
	for id, p := range *s.roster.peers.Load() {
		if s.keys.Of(id) == key {
			p.detoured.Add(1)
			context.AfterFunc(stream, func() { p.detoured.Add(-1) })
		}
	}
}
