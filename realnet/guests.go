package realnet

import (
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
	"parley/realnet/trust"
)

// guests are all who are connected to a server, until they show that they are another server. core/replica/crowd.go
// decides who of them may stay.
type guests struct {
	server   *Server
	limits   Limits
	buffered atomic.Int64 // bytes that all connections hold: see buffers.go

	freshness transport.Freshness // for their probes

	mu       sync.Mutex
	open     map[*guestConn]struct{} // those of conns
	exposed  map[string]int          // sessions in clear text from other machines, by origin
	conns    replica.Crowd[*guestConn]
	sessions replica.Crowd[*chatSession]
	links    replica.Crowd[chan error] // that have not shown whose they are
	leaving  int                       // connections that end in a moment
}

type (
	connGuest    = replica.Guest[*guestConn]
	sessionGuest = replica.Guest[*chatSession]
	linkGuest    = replica.Guest[chan error]
)

func newGuests(s *Server) *guests {
	limits, knocks := s.cfg.Limits.within(fdlimit.Current(), len(s.roster.now().Servers)-1)
	g := &guests{server: s, limits: limits, open: map[*guestConn]struct{}{}, exposed: map[string]int{}}
	g.sessions.Most = limits.Connections
	g.sessions.MostOfOne = limits.OfOne
	g.conns.Most = limits.Connections + knocks
	g.conns.MostOfOne = limits.OfOne + knocks
	g.links.Most = mostKnocks
	g.links.MostOfOne = mostKnocks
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

// guestConn is a connection to this server. It is also what gRPC tells a stream of its connection.
type guestConn struct {
	net.Conn
	guests *guests
	guest  connGuest
	origin string // see networkOf

	// Set by the handshake:
	data      net.Conn // what is read and written: Conn, or TLS on it
	encrypted bool
	key       trust.Key // that the other end has shown, if any

	watchdog *socket.Watchdog
	pacer    atomic.Pointer[socket.Pacer] // set if another server fetches files on it

	frames    frameScanner // the reader's
	buffered  buffered
	dismissed atomic.Bool // it ends in a moment
	closing   sync.Once
	closed    chan struct{}

	free chan struct{} // closed when somebody on it has logged in

	// ---- under the guests' lock
	known   bool         // the same
	pace    replica.Pace // until then
	session *chatSession // the latest
}

// guestListener takes connections for gRPC.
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
			free: make(chan struct{}), closed: make(chan struct{}),
			pace: replica.Pace{Burst: callsAtOnce, Every: time.Second / time.Duration(l.guests.limits.Calls)}}
		c.guest.Of = c
		c.watchdog = socket.NewWatchdog(conn, func() { _ = conn.Close() })
		if l.guests.connected(c) {
			return c, nil
		}
	}
}

// farewell is how long a connection stays whose session was told why it ends; not more than mostKnocks do at once.
const farewell = 200 * time.Millisecond

// connected counts a connection in; false: there is no room for it.
func (g *guests) connected(c *guestConn) bool {
	g.mu.Lock()
	g.open[c] = struct{}{}
	goes, why := g.conns.Arrive(&c.guest, c.origin)
	g.mu.Unlock()
	if goes == nil {
		return true
	}
	g.dismiss(goes.Of, g.excess(why, c.origin))
	return goes.Of != c
}

// dismiss closes a connection. If it can, it first tells the client why.
func (g *guests) dismiss(c *guestConn, why error) {
	g.mu.Lock()
	last := c.session // it may end by itself meanwhile
	told := last != nil && g.leaving < mostKnocks
	if told {
		g.leaving++
	}
	g.mu.Unlock()
	if !told {
		c.dismissed.Store(true)
		_ = c.Close()
		return
	}
	last.finish(why)
	c.dismissed.Store(true)
	time.AfterFunc(farewell, func() {
		_ = c.Close()
		g.mu.Lock()
		g.leaving--
		g.mu.Unlock()
	})
}

// forget counts a connection out. The caller holds the lock.
func (g *guests) forget(c *guestConn) {
	g.conns.Leave(&c.guest)
	delete(g.open, c)
	c.account(func(b *buffered) { b.over = true })
}

func (c *guestConn) Close() error {
	c.guests.mu.Lock()
	c.guests.forget(c)
	c.guests.mu.Unlock()
	c.watchdog.Stop()
	c.closing.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// excess is what those are told for whom there is no room, and now and then the log.
func (g *guests) excess(why replica.Excess, origin string) error {
	text := fmt.Sprintf("%s takes no more than %d connections (--max-connections)",
		NodeName(g.server.home.ID), g.limits.Connections)
	if why == replica.TooManyOfOne {
		text = fmt.Sprintf("%s takes no more than %d connections from one address (--max-per-address)",
			NodeName(g.server.home.ID), g.limits.OfOne)
	}
	if g.server.refusals.IsNews(origin+" "+text, g.server.now()) {
		g.server.log.Warn("closed a connection without a login to make room", "from", origin, "why", text)
	}
	return status.Error(codes.ResourceExhausted, text)
}

// begin counts a session in, or says why there is no room for it.
func (g *guests) begin(c *chatSession) error {
	g.mu.Lock()
	goes, why := g.sessions.Arrive(&c.guest, c.origin)
	if c.socket != nil {
		c.socket.session = c
	}
	if c.socket.exposed() && goes != &c.guest {
		g.exposed[c.origin]++
	}
	g.mu.Unlock()
	if goes == nil {
		return nil
	}
	err := g.excess(why, c.origin)
	if goes.Of == c {
		return err
	}
	goes.Of.finish(err)
	return nil
}

// showOut ends a session on which nobody logs in, unless it is stopped before.
func (g *guests) showOut(c *chatSession) *time.Timer {
	return time.AfterFunc(g.limits.Login, func() {
		g.mu.Lock()
		known := c.guest.IsKnown()
		g.mu.Unlock()
		if !known {
			c.finish(status.Errorf(codes.DeadlineExceeded,
				"nobody has logged in on this connection to %s for %v (--login-within)",
				NodeName(g.server.home.ID), g.limits.Login))
		}
	})
}

func (g *guests) end(c *chatSession) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions.Leave(&c.guest)
	if c.socket.exposed() {
		if g.exposed[c.origin]--; g.exposed[c.origin] == 0 {
			delete(g.exposed, c.origin)
		}
	}
	if c.socket != nil && c.socket.session == c {
		c.socket.session = nil
	}
}

// loggedIn is told of the first thing that somebody on a session could only do with a login.
func (g *guests) loggedIn(c *chatSession) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sessions.Known(&c.guest)
	g.know(c.socket)
}

// connLoggedIn is loggedIn for a connection that has no session.
func (g *guests) connLoggedIn(conn *guestConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.know(conn)
}

func (g *guests) know(conn *guestConn) {
	if conn != nil && !conn.known {
		conn.known = true
		g.conns.Known(&conn.guest)
		close(conn.free)
	}
}

// knock counts a link in that has not shown whose it is. Whoever has to go for it is told so.
func (g *guests) knock(l *linkGuest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if goes, _ := g.links.Arrive(l, ""); goes != nil {
		goes.Of <- status.Error(codes.ResourceExhausted, "too many links of servers begin at once") // has room for it
	}
}

// admit takes a link for that of another server on conn, or for ended if conn is nil. No limit is for the
// connections of servers.
func (g *guests) admit(l *linkGuest, conn *guestConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.links.Leave(l)
	if conn != nil {
		g.forget(conn)
	}
}

// exempt takes a connection for that of another server.
func (g *guests) exempt(conn *guestConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(conn)
}

// keepPace waits if more is asked on a connection than may be without a login. It ends with ctx, or when
// somebody logs in.
func (c *guestConn) keepPace(ctx context.Context, calls int) {
	if c == nil {
		return
	}
	select {
	case <-c.free:
		return
	default:
	}
	c.guests.mu.Lock()
	wait := c.pace.Take(c.guests.server.now(), calls)
	c.guests.mu.Unlock()
	if wait == 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.free:
	case <-ctx.Done():
	}
}

// connOf finds the connection of a stream; nil: it has none of ours.
func connOf(ctx context.Context) *guestConn {
	p, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return nil
	}
	c, _ := p.AuthInfo.(*guestConn)
	return c
}

// AuthType makes a connection something that gRPC tells its streams.
func (c *guestConn) AuthType() string { return "parley" }

func (c *guestConn) Write(b []byte) (int, error) {
	if pacer := c.pacer.Load(); pacer != nil {
		pacer.Wait(len(b), c.closed)
	}
	return c.data.Write(b)
}

// networkOf is what counts as one address: of IPv6 a whole /64, as anybody has that many.
func networkOf(a net.Addr) string {
	at, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return a.String()
	}
	ip := at.Addr().Unmap().WithZone("")
	if ip.Is4() {
		return ip.String()
	}
	network, _ := ip.Prefix(64) // fits every IPv6 address
	return network.String()
}
