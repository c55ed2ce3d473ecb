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

// Gateway is the API through which package web serves HTTP clients, which don't speak gRPC and can't follow a redirect
// to the leader. Their connections and sessions count against the same limits as all others. Other programs don't use
// it directly: they set ServerConfig.Web to web.Site.Serve.
type Gateway struct {
	server     *Server
	stopping   context.Context // cancelled when the server starts closing its connections
	goroutines sync.WaitGroup  // all of the gateway's own goroutines
	writers    *frameWriters

	sharedMu sync.Mutex
	// sharedStream is the stream to the leader that signed-in sessions share, or nil before its first use. sharedMu
	// guards it.
	sharedStream *leaderStream

	botErrors  *botErrorQueue
	linkChecks linkCheckLimiter
}

// runGateway runs ServerConfig.Web until ctx is done.
func (s *Server) runGateway(ctx context.Context) {
	if s.cfg.Web == nil {
		return
	}
	ending, end := context.WithCancel(ctx)
	g := &Gateway{server: s, stopping: ending, writers: &frameWriters{}}
	g.goroutines.Go(func() {
		defer end()
		select {
		case <-s.ending:
		case <-ctx.Done():
		}
	})
	g.writers.hasWork.L = &g.writers.mu
	// Leave half of the processors to the event loop, the store and the readers.
	for range max(1, runtime.GOMAXPROCS(0)/2) {
		g.goroutines.Go(g.writers.run)
	}
	g.botErrors = &botErrorQueue{wake: make(chan struct{}, 1)}
	g.goroutines.Go(func() { g.replicateBotErrors(ending) })
	s.cfg.Web(ctx, g)
	g.writers.close()
	g.goroutines.Wait()
}

// Hello returns the current description of the server and its cluster.
func (g *Gateway) Hello() *wire.ServerHello { return g.server.hello() }

// Keys returns the current addresses and keys of the members. It includes the status key, which authorises detailed
// status requests.
func (g *Gateway) Keys() trust.ClusterKeys {
	keys := trust.ClusterKeys{Servers: map[string]trust.Key{}, StatusKey: wire.StatusKey(g.server.home.Secret)}
	for _, m := range g.Hello().GetMembers() {
		keys.Servers[m.GetAddress()] = fingerprint.From(m.GetKey())
	}
	return keys
}

// Addr returns the server's gRPC listen address.
func (g *Gateway) Addr() string { return g.server.Addr() }

// Logger returns the server's logger.
func (g *Gateway) Logger() *slog.Logger { return g.server.log }

// Announce publishes the web app's URL in the server's status.
func (g *Gateway) Announce(url string) { g.server.web.setURL(url) }

// SetWebOpen records in the server's status whether the web app's port accepts connections.
func (g *Gateway) SetWebOpen(open bool) { g.server.web.setOpen(open) }

// ReportPortInUse records in the server's status that the web app's default address was already in use.
func (g *Gateway) ReportPortInUse(address string) { g.server.web.setPortInUse(address) }

// WebAddresses returns the directory of web app addresses that the members have exchanged.
func (g *Gateway) WebAddresses() *pages.Directory { return g.server.pages }

// Certificates returns the component that holds the cluster's domain and obtains its TLS certificates.
func (g *Gateway) Certificates() *certs.Cluster { return g.server.certs }

// DeriveServerKey derives a key for the given purpose. The key is unique to this server and stable across restarts.
func (g *Gateway) DeriveServerKey(purpose string) []byte {
	mac := hmac.New(sha256.New, g.server.keys.Cert.PrivateKey.(ed25519.PrivateKey).Seed())
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

// Ready reports whether this server has applied every write that was acknowledged before the call, which requires a
// majority. A server that is draining its clients before a shutdown is not ready.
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

// ReadState performs a linearizable read by calling look on the event loop's goroutine. look must be fast, must not
// modify the state, and must not retain any part of it.
func (g *Gateway) ReadState(ctx context.Context, look func(*chat.State)) error {
	_, err := readLinearizable(ctx, g.server, func(s *chat.State) bool {
		look(s)
		return true
	})
	return err
}

// IsVoter reports whether this server is a voter.
func (g *Gateway) IsVoter() bool { return g.server.roster.now().Votes(g.server.home.ID) }

// Warn adds a warning about the web app to the server's status and log. An empty text clears the topic's warning.
func (g *Gateway) Warn(topic, text string) { g.server.warn("page: "+topic, text) }

// LimitListener wraps l so that its connections, of type *GatewayConn, count against the server's limits. Connections
// from a proxy aren't charged to the proxy's address. Their sessions are charged to the address passed to Open.
func (g *Gateway) LimitListener(l net.Listener, isProxy func(netip.Addr) bool) net.Listener {
	return gatewayListener{guestListener{proxyListener{skipAbandonedListener{l}, isProxy}, g.server.guests}, g}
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
	c.encrypted = true // package web rejects plaintext from other machines
	c.watchdog.Stop()  // it relies on gRPC pings, and package web has its own timeouts
	bare := c.Conn
	if p, ok := bare.(proxyConn); ok {
		// Don't throttle a proxy. It has already done the TLS handshake, and its health checks must not be delayed.
		bare = p.Conn
	} else {
		l.gateway.throttleAccept()
	}
	spiller := socket.NewBufferedConn(bare, c.hold)
	return &GatewayConn{spiller, c, spiller}, nil
}

// throttleAccept delays a new connection while the server is overloaded, to give priority to existing clients. Further
// connections wait in the kernel's accept queue.
func (g *Gateway) throttleAccept() {
	for begin := time.Now(); ; {
		pause := replica.AcceptDelay(g.server.sampleLoad(), time.Since(begin))
		if pause == 0 {
			return
		}
		time.Sleep(pause)
	}
}

func (s *Server) sampleLoad() replica.LoadSample {
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	return replica.LoadSample{
		Sessions: int(s.sessions.Load()), Queued: len(s.clients),
		Runnable: int(runnable[0].Value.Uint64()), Processors: runtime.GOMAXPROCS(0),
	}
}

// GatewayConn is a connection that counts against a server's limits. The server may close it at any time.
type GatewayConn struct {
	net.Conn
	limited  *guestConn
	buffered *socket.BufferedConn // same value as Conn
}

// Close closes the connection and releases its slot.
func (c *GatewayConn) Close() error { return c.limited.Close() }

// Flush waits until the socket has accepted all data that was buffered while writes were non-blocking, as they are
// during GatewaySession.Serve.
func (c *GatewayConn) Flush() error { return c.buffered.Flush() }

// ChargeMemory charges bytes against Limits.Buffers. A negative value releases them.
func (c *GatewayConn) ChargeMemory(bytes int) { c.limited.hold(bytes) }

// skipAbandonedListener drops connections whose clients gave up while waiting in the kernel's accept queue. Otherwise
// each would cost a throttling delay and a handshake, and a long queue would never drain.
type skipAbandonedListener struct{ net.Listener }

func (l skipAbandonedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil || !socket.IsAbandoned(conn) {
			return conn, err
		}
		_ = conn.Close()
	}
}

// proxyListener gives each connection from a proxy a unique remote address, so that the per-address limit doesn't apply
// to the proxy.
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
