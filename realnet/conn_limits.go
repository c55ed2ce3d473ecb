package realnet

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"parley/core/replica"
	"parley/realnet/internal/fdlimit"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// Limits restricts the resources that clients can use, whether or not they are signed in. A zero field selects the
// default. docs/reference/limits.md lists all limits.
type Limits struct {
	// Connections limits the connections, each with one session. It is capped by the process's file descriptor limit.
	Connections int
	// OfOne limits the connections from a single address.
	OfOne int
	// Login is how long a connection may stay open without signing in.
	Login time.Duration
	// Calls limits the calls per second on a connection that hasn't signed in, after an initial burst.
	Calls int
	// Buffers limits the bytes that gRPC buffers for all clients (see conn_buffers.go). The same limit applies
	// separately to their outboxes.
	Buffers int

	// Uploads limits concurrent uploads. One user may have a quarter of them. It is capped by the file descriptor
	// limit.
	Uploads int
	// Downloads is like Uploads, but one user may have an eighth of them.
	Downloads int
	// Stall is how long a client may pause an upload or download before it is aborted.
	Stall time.Duration
}

const (
	defaultMaxConnections = 16384
	loginWithin           = 2 * time.Minute
	defaultBufferBytes    = 64 << 20
	defaultCallRate       = 100
	callBurst             = 4096 // large, because a client that serves many users may sign them all in with one frame
	defaultMaxUploads     = 32
	defaultMaxDownloads   = 256
	defaultStallTimeout   = 30 * time.Second

	// reservedFDs is the number of file descriptors set aside for the store, backups and tools. fdsPerPeer covers the
	// links with one peer, including while they reconnect.
	reservedFDs = 64
	fdsPerPeer  = 8
	// fileJobFDs is the number of file descriptors for fetching, verifying and removing attachments in the background.
	fileJobFDs = 64
	// maxUnidentifiedConns is the number of connections allowed beyond the limit. It leaves room for other servers and
	// for `parleyd status`, which identify themselves right after they connect.
	maxUnidentifiedConns = 32
)

// withDefaults fills in the defaults and caps the limits to fit the file descriptor limit, files (0 if unknown), in a
// cluster with the given number of peers. spareConns is the number of extra connections allowed: see
// maxUnidentifiedConns.
func (l Limits) withDefaults(files, peers int) (_ Limits, spareConns int) {
	maxConns := cmp.Or(l.Connections, defaultMaxConnections)
	spareConns = maxUnidentifiedConns
	l.Uploads = cmp.Or(l.Uploads, defaultMaxUploads)
	l.Downloads = cmp.Or(l.Downloads, defaultMaxDownloads)
	if files > 0 {
		wanted := l.Uploads + l.Downloads + fileJobFDs
		transfers := min(wanted, files/8)
		l.Uploads = max(1, l.Uploads*transfers/wanted)
		l.Downloads = max(1, l.Downloads*transfers/wanted)
		spareConns = min(spareConns, files/16)
		maxConns = min(maxConns, max(files-reservedFDs-fdsPerPeer*peers-spareConns-transfers, files/8))
	}
	l.Connections = maxConns
	l.OfOne = min(cmp.Or(l.OfOne, max(1, maxConns*3/4)), maxConns)
	l.Login = cmp.Or(l.Login, loginWithin)
	l.Calls = cmp.Or(l.Calls, defaultCallRate)
	l.Buffers = cmp.Or(l.Buffers, defaultBufferBytes)
	l.Stall = cmp.Or(l.Stall, defaultStallTimeout)
	return l, spareConns
}

// The rest of this file enforces the limits on connections and sessions. A "guest" here is any connection that hasn't
// proved that it belongs to another server. It has nothing to do with guest accounts.
//
// When a limit is exceeded, replica.ConnLimiter evicts the oldest connection or session that hasn't signed in, so idle
// unauthenticated clients can't lock others out. Signed-in clients are never evicted to make room for a new one.
// Unauthenticated connections are also rate-limited, and their sessions expire after Limits.Login.

// guests tracks a server's client connections and sessions, and the peer links that haven't authenticated yet.
type guests struct {
	server   *Server
	limits   Limits
	buffered atomic.Int64 // bytes held by all connections; see conn_buffers.go

	freshness transport.ProbeCoalescer // coalesces the clients' read probes

	mu                 sync.Mutex
	open               map[*guestConn]struct{} // the connections counted in conns
	plaintextSessions  map[string]int          // number of plaintext sessions from other machines, by origin
	conns              replica.ConnLimiter[*guestConn]
	sessions           replica.ConnLimiter[*chatSession]
	links              replica.ConnLimiter[chan error] // peer links that haven't authenticated yet
	connsInGracePeriod int                             // number of evicted connections not yet closed
}

type (
	connLimitEntry = replica.LimitedConn[*guestConn]
	sessionGuest   = replica.LimitedConn[*chatSession]
	linkGuest      = replica.LimitedConn[chan error]
)

func newGuests(s *Server) *guests {
	limits, spareConns := s.cfg.Limits.withDefaults(fdlimit.Current(), len(s.roster.now().Servers)-1)
	g := &guests{server: s, limits: limits, open: map[*guestConn]struct{}{}, plaintextSessions: map[string]int{}}
	g.sessions.MaxTotal = limits.Connections
	g.sessions.MaxPerSource = limits.OfOne
	g.conns.MaxTotal = limits.Connections + spareConns
	g.conns.MaxPerSource = limits.OfOne + spareConns
	g.links.MaxTotal = maxUnidentifiedConns
	g.links.MaxPerSource = maxUnidentifiedConns
	if want := s.cfg.Limits.Connections; want > limits.Connections {
		s.log.Warn("too few file descriptors for --max-connections. Raise the limit: ulimit -n, or LimitNOFILE= in its systemd unit",
			"connections", limits.Connections, "descriptors", fdlimit.Current())
	}
	return g
}

// count returns the number of connections.
func (g *guests) count() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return uint64(len(g.open))
}

// guestConn is an incoming connection to this server. It implements credentials.AuthInfo so that a gRPC handler can
// find its connection: see connOf.
type guestConn struct {
	net.Conn
	guests       *guests
	limiterEntry connLimitEntry
	// origin is the client's IPv4 address or IPv6 /64 network, to which per-address limits are charged.
	origin string

	// The handshake sets the next three fields.
	appConn   net.Conn // carries the application data: Conn itself, or TLS on top of it
	encrypted bool
	key       trust.Key // the key that the other end presented in TLS, if any

	watchdog *socket.Watchdog
	pacer    atomic.Pointer[socket.Pacer] // set if another server fetches attachments on this connection

	frameScanner frameScanner // used only by the goroutine that calls Read
	buffered     buffered
	dismissed    atomic.Bool // set when the connection is about to be closed
	closeOnce    sync.Once
	closed       chan struct{}

	signedIn chan struct{} // closed once a client on the connection has signed in

	// guests.mu guards the remaining fields.
	isSignedIn bool                // whether signedIn is closed
	rateLimit  replica.TokenBucket // rate limit that applies until a client signs in
	session    *chatSession        // the most recent session
}

// guestListener wraps accepted connections in guestConn and applies the connection limits.
type guestListener struct {
	net.Listener
	guests *guests
}

func (l guestListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := &guestConn{Conn: socket.Raw(conn), guests: l.guests, origin: networkOf(conn.RemoteAddr()),
			signedIn: make(chan struct{}), closed: make(chan struct{}),
			rateLimit: replica.TokenBucket{Burst: callBurst, Every: time.Second / time.Duration(l.guests.limits.Calls)}}
		c.limiterEntry.Of = c
		c.watchdog = socket.NewWatchdog(conn, func() { _ = conn.Close() })
		if l.guests.addConn(c) {
			return c, nil
		}
	}
}

// evictionGrace is how long an evicted connection stays open so that its client can receive the reason. At most
// maxUnidentifiedConns connections get this grace period at a time.
const evictionGrace = 200 * time.Millisecond

// addConn registers a new connection, evicting one if a limit is exceeded. It returns false if c itself was evicted.
func (g *guests) addConn(c *guestConn) bool {
	g.mu.Lock()
	g.open[c] = struct{}{}
	evicted, why := g.conns.Add(&c.limiterEntry, c.origin)
	g.mu.Unlock()
	if evicted == nil {
		return true
	}
	g.evict(evicted.Of, g.limitError(why, c.origin))
	return evicted.Of != c
}

// evict closes a connection. If possible, it first sends the reason to the connection's most recent session.
func (g *guests) evict(c *guestConn, why error) {
	g.mu.Lock()
	last := c.session // copied because the session may end concurrently
	told := last != nil && g.connsInGracePeriod < maxUnidentifiedConns
	if told {
		g.connsInGracePeriod++
	}
	g.mu.Unlock()
	if !told {
		c.dismissed.Store(true)
		_ = c.Close()
		return
	}
	last.finish(why)
	c.dismissed.Store(true)
	time.AfterFunc(evictionGrace, func() {
		_ = c.Close()
		g.mu.Lock()
		g.connsInGracePeriod--
		g.mu.Unlock()
	})
}

// untrackLocked stops counting a connection and its memory against the limits. The caller holds g.mu.
func (g *guests) untrackLocked(c *guestConn) {
	g.conns.Remove(&c.limiterEntry)
	delete(g.open, c)
	c.account(func(b *buffered) { b.isExempt = true })
}

func (c *guestConn) Close() error {
	c.guests.mu.Lock()
	c.guests.untrackLocked(c)
	c.guests.mu.Unlock()
	c.watchdog.Stop()
	c.closeOnce.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// limitError returns the error for a client that exceeds a connection limit. It also logs the event, at a limited rate.
func (g *guests) limitError(why replica.ExceededLimit, origin string) error {
	text := fmt.Sprintf("%s has reached its limit of %d connections (--max-connections)",
		serverdir.NodeName(g.server.home.ID), g.limits.Connections)
	if why == replica.SourceLimitExceeded {
		text = fmt.Sprintf("%s has reached its limit of %d connections from one address (--max-per-address)",
			serverdir.NodeName(g.server.home.ID), g.limits.OfOne)
	}
	if g.server.refusals.IsNews(origin+" "+text, g.server.now()) {
		g.server.log.Warn("closed an unauthenticated connection, because the connection limit was reached",
			"from", origin, "why", text)
	}
	return status.Error(codes.ResourceExhausted, text)
}

// begin registers a new session, evicting one if a limit is exceeded. It returns an error if c itself is rejected.
func (g *guests) begin(c *chatSession) error {
	g.mu.Lock()
	evicted, why := g.sessions.Add(&c.guest, c.origin)
	if c.socket != nil {
		c.socket.session = c
	}
	if c.socket.isRemotePlaintext() && evicted != &c.guest {
		g.plaintextSessions[c.origin]++
	}
	g.mu.Unlock()
	if evicted == nil {
		return nil
	}
	err := g.limitError(why, c.origin)
	if evicted.Of == c {
		return err
	}
	evicted.Of.finish(err)
	return nil
}

// showOut starts a timer that ends the session if no client has signed in on it within Limits.Login.
func (g *guests) showOut(c *chatSession) *time.Timer {
	return time.AfterFunc(g.limits.Login, func() {
		g.mu.Lock()
		known := c.guest.IsAuthenticated()
		g.mu.Unlock()
		if !known {
			c.finish(status.Errorf(codes.DeadlineExceeded,
				"this connection to %s did not sign in within %v (--login-within)",
				serverdir.NodeName(g.server.home.ID), g.limits.Login))
		}
	})
}

func (g *guests) end(c *chatSession) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions.Remove(&c.guest)
	if c.socket.isRemotePlaintext() {
		if g.plaintextSessions[c.origin]--; g.plaintextSessions[c.origin] == 0 {
			delete(g.plaintextSessions, c.origin)
		}
	}
	if c.socket != nil && c.socket.session == c {
		c.socket.session = nil
	}
}

// loggedIn marks a session and its connection as signed in. It is called on the session's first authenticated
// operation.
func (g *guests) loggedIn(c *chatSession) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions.MarkAuthenticated(&c.guest)
	g.markSignedInLocked(c.socket)
}

// markConnSignedIn is loggedIn for a connection that has no session.
func (g *guests) markConnSignedIn(conn *guestConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.markSignedInLocked(conn)
}

func (g *guests) markSignedInLocked(conn *guestConn) {
	if conn != nil && !conn.isSignedIn {
		conn.isSignedIn = true
		g.conns.MarkAuthenticated(&conn.limiterEntry)
		close(conn.signedIn)
	}
}

// knock registers a peer link that hasn't authenticated yet. If there are too many, the oldest receives an error on its
// channel.
func (g *guests) knock(l *linkGuest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if evicted, _ := g.links.Add(l, ""); evicted != nil {
		// The channel is buffered.
		evicted.Of <- status.Error(codes.ResourceExhausted, "too many servers are connecting at the same time")
	}
}

// admit unregisters a link that was passed to knock. If the link has authenticated, conn is its connection, which
// becomes exempt from the limits. If the link has ended, conn is nil.
func (g *guests) admit(l *linkGuest, conn *guestConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.links.Remove(l)
	if conn != nil {
		g.untrackLocked(conn)
	}
}

// exemptFromLimits removes a connection from all limits, because it belongs to another server.
func (g *guests) exemptFromLimits(conn *guestConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.untrackLocked(conn)
}

// keepPace charges calls to the rate limit of an unauthenticated connection, and waits if the limit is exceeded. It
// returns early if ctx is done or a client signs in. c may be nil.
func (c *guestConn) keepPace(ctx context.Context, calls int) {
	if c == nil {
		return
	}
	select {
	case <-c.signedIn:
		return
	default:
	}
	c.guests.mu.Lock()
	wait := c.rateLimit.Take(c.guests.server.now(), calls)
	c.guests.mu.Unlock()
	if wait == 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.signedIn:
	case <-ctx.Done():
	}
}

// connOf returns the connection of a gRPC stream, or nil if the stream didn't arrive on the server's port.
func connOf(ctx context.Context) *guestConn {
	p, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return nil
	}
	c, _ := p.AuthInfo.(*guestConn)
	return c
}

// AuthType implements credentials.AuthInfo.
func (c *guestConn) AuthType() string { return "parley" }

func (c *guestConn) Write(b []byte) (int, error) {
	if pacer := c.pacer.Load(); pacer != nil {
		pacer.Wait(len(b), c.closed)
	}
	return c.appConn.Write(b)
}

// networkOf returns the origin to which per-address limits are charged: an IPv4 address, or the /64 of an IPv6 address,
// because a single client typically controls a whole /64.
func networkOf(a net.Addr) string {
	at, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return a.String()
	}
	ip := at.Addr().Unmap().WithZone("")
	if ip.Is4() {
		return ip.String()
	}
	network, _ := ip.Prefix(64) // can't fail for an IPv6 address
	return network.String()
}
