package realnet

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/certs"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/socket"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Gateway lets package web bring clients to a server that speak no gRPC and cannot follow a redirect. Their connections
// and sessions count against the same limits as all others. Other programs only pass it on: they set ServerConfig.Web
// to web.Site.Serve.
type Gateway struct {
	server  *Server
	ending  context.Context // ends when the server begins to hang up
	running sync.WaitGroup  // the writers, and the goroutines of streams to the leader
	writers *frameWriters

	sharing sync.Mutex
	shared  *leaderStream // under sharing; nil: there has been none

	refusals *refusalQueue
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
	g.refusals = &refusalQueue{more: make(chan struct{}, 1)}
	g.running.Go(func() { g.writeRefusals(ending) })
	s.cfg.Web(ctx, g)
	g.writers.close()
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

// SetWebOpen puts into the server's status whether the web app's port accepts connections.
func (g *Gateway) SetWebOpen(open bool) { g.server.webIsOpen.Store(open) }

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
// A server that moves its clients away before a stop is not ready.
func (g *Gateway) Ready(ctx context.Context) bool {
	return !g.server.draining.Load() && g.server.reachesMajority(ctx)
}

func (s *Server) reachesMajority(ctx context.Context) bool {
	answer := make(chan bool, 1)
	s.probe(func(current bool) { answer <- current })
	select {
	case current := <-answer:
		return current
	case <-ctx.Done():
		return false
	}
}

// Look has the server's loop call look, with all that was acknowledged before the call. look must be quick, change
// nothing, and keep no part of the state.
func (g *Gateway) Look(ctx context.Context, look func(*chat.State)) error {
	_, err := readChat(ctx, g.server, func(s *chat.State) bool {
		look(s)
		return true
	})
	return err
}

// Votes says whether this server counts towards the majority.
func (g *Gateway) Votes() bool { return g.server.roster.now().Votes(g.server.home.ID) }

// Warn puts a warning about the page into the server's status and log. It lasts until its topic gets an empty text.
func (g *Gateway) Warn(topic, text string) { g.server.warn("page: "+topic, text) }

// Limit makes the connections of l count as clients of the server. They are of type *GatewayConn. Those of a proxy do
// not count for its address; their sessions count for the address given to Open.
func (g *Gateway) Limit(l net.Listener, isProxy func(netip.Addr) bool) net.Listener {
	return gatewayListener{guestListener{proxyListener{awaitedListener{l}, isProxy}, g.server.guests}, g}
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
	c.watchdog.Stop()  // it relies on gRPC pings, and package web has its own timeouts
	bare := c.Conn
	if p, ok := bare.(proxyConn); ok {
		bare = p.Conn // a proxy has done the handshake, and its health checks must not wait
	} else {
		l.gateway.giveWay()
	}
	spiller := socket.NewSpiller(bare, c.hold)
	return &GatewayConn{spiller, c, spiller}, nil
}

// giveWay lets those who are connected go before a new connection. Further ones wait in the kernel meanwhile.
func (g *Gateway) giveWay() {
	for begin := time.Now(); ; {
		pause := replica.AcceptPause(g.server.pressure(), time.Since(begin))
		if pause == 0 {
			return
		}
		time.Sleep(pause)
	}
}

func (s *Server) pressure() replica.Pressure {
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	return replica.Pressure{
		Sessions: int(s.sessions.Load()), Queued: len(s.clients),
		Runnable: int(runnable[0].Value.Uint64()), Processors: runtime.GOMAXPROCS(0),
	}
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

// awaitedListener drops connections whose clients gave up while they stood in the kernel's queue. Otherwise each would
// take a turn and a handshake, and a long queue would never get shorter.
type awaitedListener struct{ net.Listener }

func (l awaitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil || !socket.Abandoned(conn) {
			return conn, err
		}
		_ = conn.Close()
	}
}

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
