package realnet

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/certs"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Gateway lets package web bring clients to a server that speak no gRPC and cannot follow a redirect. Their connections and
// sessions count against the same limits as all others.
type Gateway struct {
	server  *Server
	ending  context.Context // ends when the server begins to hang up
	running sync.WaitGroup  // the writers, and the goroutines of streams to the leader
	writers *frameWriters

	mu     sync.Mutex
	leader *grpc.ClientConn // to whom the last command was forwarded; nil: none was
	dialed forwardTarget
	shared *leaderStream // nil: there has been none
}

// forwardTarget is a member as it is known at one moment.
type forwardTarget struct {
	address string
	key     trust.Key
}

// runGateway runs ServerConfig.Web until ctx ends.
func (s *Server) runGateway(ctx context.Context) {
	if s.cfg.Web == nil {
		return
	}
	ending, end := context.WithCancel(ctx)
	g := &Gateway{server: s, ending: ending, writers: &frameWriters{}}
	g.running.Go(func() {
		defer end()
		select {
		case <-s.ending:
		case <-ctx.Done():
		}
	})
	g.writers.more.L = &g.writers.mu
	for range max(1, runtime.GOMAXPROCS(0)/2) { // the others are for the loop, the store and all readers
		g.running.Go(g.writers.run)
	}
	s.cfg.Web(ctx, g)
	g.writers.close()
	if g.leader != nil {
		_ = g.leader.Close()
	}
	g.running.Wait()
}

// Hello describes the server and its cluster as they are now.
func (g *Gateway) Hello() *wire.ServerHello { return g.server.hello() }

// Keys are the addresses and keys of the members as they are now. With them a status has all details.
func (g *Gateway) Keys() trust.ClusterKeys {
	keys := trust.ClusterKeys{Servers: map[string]trust.Key{}, StatusKey: wire.StatusKey(g.server.home.Secret)}
	for _, m := range g.Hello().GetMembers() {
		keys.Servers[m.GetAddress()] = fingerprint.From(m.GetKey())
	}
	return keys
}

// Addr is where the server listens for gRPC.
func (g *Gateway) Addr() string { return g.server.Addr() }

// Logger is the server's.
func (g *Gateway) Logger() *slog.Logger { return g.server.log }

// Announce puts the page's URL into the server's status.
func (g *Gateway) Announce(url string) { g.server.page.Store(url) }

// PortTaken puts into the server's status that the page's usual address was in use.
func (g *Gateway) PortTaken(address string) { g.server.pageTaken.Store(address) }

// Pages is what the members have told each other about their pages.
func (g *Gateway) Pages() *pages.Directory { return g.server.pages }

// Certificates is the cluster's domain, with the means to get its certificates.
func (g *Gateway) Certificates() *certs.Cluster { return g.server.certs }

// Secret derives a key that only this server has, and that outlasts restarts.
func (g *Gateway) Secret(purpose string) []byte {
	mac := hmac.New(sha256.New, g.server.keys.cert.PrivateKey.(ed25519.PrivateKey).Seed())
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

// Ready says whether this server has applied all that was acknowledged before the call. That needs a majority.
func (g *Gateway) Ready(ctx context.Context) bool {
	answer := make(chan bool, 1)
	g.server.probe(func(current bool) { answer <- current })
	select {
	case current := <-answer:
		return current
	case <-ctx.Done():
		return false
	}
}

// Warn puts a warning about the page into the server's status and log. It lasts until its topic gets an empty text.
func (g *Gateway) Warn(topic, text string) { g.server.warn("page: "+topic, text) }

// Limit makes the connections of l count as clients of the server. They are of type *GatewayConn. Those of a proxy do not count
// for its address; their sessions count for the address given to Open.
func (g *Gateway) Limit(l net.Listener, isProxy func(netip.Addr) bool) net.Listener {
	return gatewayListener{guestListener{proxyListener{l, isProxy}, g.server.guests}, g}
}

type gatewayListener struct {
	guestListener
	gateway *Gateway
}

func (l gatewayListener) Accept() (net.Conn, error) {
	conn, err := l.guestListener.Accept()
	if err != nil {
		return nil, err
	}
	c := conn.(*guestConn)
	c.encrypted = true // package web refuses clear text from other machines
	bare := c.Conn
	if p, ok := bare.(proxyConn); ok {
		bare = p.Conn // a proxy has done the handshake, and its health checks must not wait
	} else {
		l.gateway.giveWay()
	}
	spiller := socket.NewSpiller(bare, c.hold)
	return &GatewayConn{spiller, c, spiller}, nil
}

// GatewayConn is a connection that counts against the limits of a server. The server may close it at any time.
type GatewayConn struct {
	net.Conn
	guest   *guestConn
	spiller *socket.Spiller // the same as Conn
}

// Close also gives the connection's place back.
func (c *GatewayConn) Close() error { return c.guest.Close() }

// Flush waits until the socket has taken what was written without waiting: see GatewaySession.Serve.
func (c *GatewayConn) Flush() error { return c.spiller.Flush() }

// Hold counts so many bytes more, or fewer, against Limits.Buffers.
func (c *GatewayConn) Hold(bytes int) { c.guest.hold(bytes) }

// proxyListener gives each connection of a proxy an address that it shares with no other.
type proxyListener struct {
	net.Listener
	isProxy func(netip.Addr) bool
}

func (l proxyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if from, _ := netip.ParseAddrPort(conn.RemoteAddr().String()); l.isProxy(from.Addr()) {
		return proxyConn{socket.Raw(conn)}, nil
	}
	return conn, nil
}

type proxyConn struct{ net.Conn }

func (c proxyConn) RemoteAddr() net.Addr {
	return &net.UnixAddr{Name: "proxy " + c.Conn.RemoteAddr().String()}
}

func gatewayHello(cluster []byte) *wire.ClientHello {
	return &wire.ClientHello{Protocol: wire.Protocol, Agent: "page/" + BuildVersion(), Cluster: cluster}
}

// connTo keeps one connection for all pages, and replaces it when the leader, its address or its key changes.
func (g *Gateway) connTo(to forwardTarget) (*grpc.ClientConn, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader != nil && g.dialed == to {
		return g.leader, nil
	}
	cc, err := transport.DialPeer(to.address, func(ctx context.Context, _ string) (net.Conn, error) { return g.dial(ctx, to) })
	if err != nil {
		return nil, err
	}
	if g.leader != nil {
		_ = g.leader.Close()
	}
	g.leader, g.dialed = cc, to
	return cc, nil
}

// dial shows this server's key, so that the leader believes originHeader.
func (g *Gateway) dial(ctx context.Context, to forwardTarget) (net.Conn, error) {
	if !fingerprint.Known(to.key) && !hostport.IsLoopback(to.address) && !g.server.cfg.Insecure {
		return nil, &trust.TLSError{Server: to.address, Problem: trust.NoTLS}
	}
	conn, err := socket.Dial(ctx, to.address)
	if err != nil {
		return nil, err
	}
	if !fingerprint.Known(to.key) {
		return &transport.Conn{Conn: conn}, nil
	}
	return startTLS(ctx, conn, to.address, to.key, func(certs []*x509.Certificate) error {
		if fingerprint.Of(certs[0]) != to.key {
			return wrongKey(to.address, certs[0], to.key, "")
		}
		return nil
	}, g.server.keys.cert)
}

// openPages reads what the server knew of the pages when it stopped.
func openPages(s *Server) *pages.Directory {
	d, err := pages.Open(s.cfg.Dir, uint64(s.home.ID))
	if err != nil {
		s.log.Warn("the addresses of the other servers' pages are learnt again", "err", err)
	}
	if s.cfg.Web == nil && d.View().Own() != nil {
		d.Hear(uint64(s.home.ID), &wire.PageNote{})
	}
	return d
}

// forgetPages drops the pages of servers that were removed.
func (s *Server) forgetPages(c *raft.Members) {
	for id, note := range s.pages.Forget(func(id uint64) bool { return c.Removed(raft.ID(id)) }) {
		if advice := pages.DNSAdvice(NodeName(raft.ID(id)), note); advice != "" {
			s.log.Warn(advice)
		}
	}
}

// savePages writes down what changes, until ctx ends.
func (s *Server) savePages(ctx context.Context) {
	for view := range s.pages.Watch(ctx) {
		if err := s.pages.Save(view); err != nil && s.refusals.IsNews(pages.Name, s.now()) {
			s.log.Warn("cannot save the addresses of the servers' pages", "err", err)
		}
	}
}

// tellPage keeps a peer told of this server's page, until ctx ends. Older versions skip such frames. The note has a key, so it
// needs TLS.
func (s *Server) tellPage(ctx context.Context, link *peerLink) {
	if acceptor, _ := grpcpeer.FromContext(link.stream.Context()); !fingerprint.Known(transport.ShownKey(acceptor)) {
		return
	}
	var told *wire.PageNote
	for view := range s.pages.Watch(ctx) {
		if view.Own() != told {
			told = view.Own()
			_ = link.send(&wire.PeerFrame{Page: view.Tell()}) // the link's reader has the error
		}
	}
}

// forwardedOrigin is for whom a session counts that comes from origin. Only a member can name somebody else.
func (s *Server) forwardedOrigin(ctx context.Context, origin string) string {
	c, named := connOf(ctx), metadata.ValueFromIncomingContext(ctx, originHeader)
	if c == nil || len(named) != 1 {
		return origin
	}
	for _, m := range s.hello().GetMembers() {
		if fingerprint.Known(c.key) && c.key == fingerprint.From(m.GetKey()) {
			return named[0]
		}
	}
	return origin
}

// newCerts connects package certs to a server.
func newCerts(s *Server) *certs.Cluster {
	c := &certs.Cluster{Self: uint64(s.home.ID), Fork: s.home.fork(), Dir: s.cfg.Dir, Log: s.log, Warn: s.warn, Look: s.situation}
	c.CatchUp = func(ctx context.Context) { _, _ = s.barrier(ctx) }
	c.Decide = func(ctx context.Context, cmd chat.Command) (chat.Code, error) {
		r, err := s.askUntilDecided(ctx, replica.Operate{Command: cmd})
		return chat.Code(r.Code), err
	}
	c.Publish(nil)
	return c
}

// noteDomain lets the page see the domain in force, and watchBucket the bucket. While the rows are fetched again, the last
// known certificates stay.
func (s *Server) noteDomain() {
	if s.machine.Settings() != (chat.Settings{}) {
		s.certs.Publish(s.machine.Chat().Domain())
		s.bucket.note(s.machine.Chat().Bucket())
	}
}

func (s *Server) situation(ctx context.Context) (now certs.Situation, ok bool) {
	clusterTime := make(chan int64, 1)
	s.post(happening{reached: func() { clusterTime <- s.machine.ClusterTime(s.now()) }})
	select {
	case now.Time = <-clusterTime:
	case <-s.over:
		return now, false
	case <-ctx.Done():
		return now, false
	}
	now.Level = uint8(s.level.Load())
	for _, m := range s.roster.now().Servers {
		p, note := s.roster.peer(m.ID), s.pages.View().Notes[uint64(m.ID)]
		up := m.ID == s.home.ID || p != nil && p.linked.Load() > 0
		now.Members = append(now.Members, certs.Member{ID: uint64(m.ID), Address: m.Address, Up: up, Shared: note.GetShared()})
	}
	return now, true
}
