package realnet

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"parley/realnet/wire"
)

// ClientPool is what clients of one process share: streams, each on a TCP connection of its own and for so
// many clients, and a few goroutines that own the clients. One client alone needs none; a thousand
// would otherwise be three thousand connections and a thousand goroutines more.
type ClientPool struct {
	perConn int
	owners  []*owner
	running sync.WaitGroup // the trunks' goroutines

	mu       sync.Mutex // of what follows: connections are made and dropped rarely
	conns    map[connKey][]*sharedConn
	next     int
	keyrings map[string]*Keyring // of clients that bring none
}

// connKey tells connections apart that must not be shared.
type connKey struct {
	address  string
	tls      *tls.Config // nil: keys decide
	keys     *Keyring
	insecure bool
}

// connKey says how to speak to a server.
func (c *Client) connKey(address string) connKey {
	if c.cfg.TLS != nil {
		return connKey{address: address, tls: c.cfg.TLS}
	}
	return connKey{address: address, keys: c.cfg.Keys, insecure: c.cfg.Insecure}
}

// keyring is for clients that bring none. Those of the same servers have the same, so that they share connections.
func (p *ClientPool) keyring(servers []string, insecure bool) *Keyring {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := fmt.Sprint(slices.Sorted(slices.Values(servers)), insecure)
	if p.keyrings[name] == nil {
		p.keyrings[name] = NewKeyring(ClusterKeys{}, nil)
		p.keyrings[name].clearHere = true
	}
	return p.keyrings[name]
}

// askForKeys asks the other servers about a key that was refused: they may have learned it since their hello.
func (p *ClientPool) askForKeys(refused connKey) {
	for _, address := range refused.keys.whomToAsk() {
		key := refused
		key.address = address
		p.running.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 2*connectWithin)
			defer cancel()
			if cc, err := p.conn(key); err == nil {
				_, _ = key.askStatus(ctx, cc) // the next refusal asks again
			}
		})
	}
}

type sharedConn struct {
	cc    *grpc.ClientConn
	trunk bool // one uses it
}

// mostPerConn keeps the feeds of a stream within what a server grants, though each client has a few.
const mostPerConn = maxSubs / 4

// NewClientPool makes a pool with so many owner goroutines, and at most perConn clients on one stream
// and its TCP connection (0: 64, and never more than 1,024). Close it after its clients.
func NewClientPool(owners, perConn int) *ClientPool {
	if perConn <= 0 {
		perConn = 64
	}
	p := &ClientPool{perConn: min(perConn, mostPerConn), conns: map[connKey][]*sharedConn{}, keyrings: map[string]*Keyring{}}
	for range max(owners, 1) {
		p.owners = append(p.owners, newOwner())
	}
	return p
}

// Connections counts the TCP connections in use, or waiting to be made.
func (p *ClientPool) Connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, list := range p.conns {
		n += len(list)
	}
	return n
}

// Close ends the owners and the connections.
func (p *ClientPool) Close() {
	for _, o := range p.owners {
		o.stop()
	}
	p.mu.Lock()
	for _, list := range p.conns {
		for _, c := range list {
			_ = c.cc.Close()
		}
	}
	p.conns = nil // whoever comes late dials no more
	p.mu.Unlock()
	p.running.Wait()
}

// owner gives the next client its goroutine, in turn.
func (p *ClientPool) owner() *owner {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next++
	return p.owners[p.next%len(p.owners)]
}

// trunkConn finds a connection that no trunk uses, or dials one, which does not wait. free gives it back: it is
// kept, as whoever lost a stream on it is about to open another.
func (p *ClientPool) trunkConn(key connKey) (cc *grpc.ClientConn, free func(), err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.find(key, func(c *sharedConn) bool { return !c.trunk })
	if err != nil {
		return nil, nil, err
	}
	c.trunk = true
	return c.cc, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		c.trunk = false
	}, nil
}

// conn finds a connection for a single call, or dials one.
func (p *ClientPool) conn(key connKey) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.find(key, func(*sharedConn) bool { return true })
	if err != nil {
		return nil, err
	}
	return c.cc, nil
}

func (p *ClientPool) find(key connKey, fits func(*sharedConn) bool) (*sharedConn, error) {
	if i := slices.IndexFunc(p.conns[key], fits); i >= 0 {
		return p.conns[key][i], nil
	}
	if p.conns == nil {
		return nil, ErrClosed
	}
	var buffers []grpc.DialOption
	if p.perConn == 1 { // clients that share a stream make long frames
		buffers = append(buffers, grpc.WithReadBufferSize(readBuffer), grpc.WithWriteBufferSize(writeBuffer))
	}
	cc, err := dialServer(key, buffers...)
	if err != nil {
		return nil, err
	}
	c := &sharedConn{cc: cc}
	p.conns[key] = append(p.conns[key], c)
	return c, nil
}

// dialServer makes a connection by the rules of docs: quick to notice, quick to try again, and no
// retries behind the session's back.
func dialServer(key connKey, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if key.tls != nil || !key.insecure && !isLoopback(key.address) { // a proxy may want to see the scheme https
		creds = rawCredentials{credentials.NewTLS(key.tls)}
	}
	dialer := grpc.DialOption(grpc.EmptyDialOption{})
	if key.tls == nil {
		creds = dialerCredentials{creds}
		dialer = grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return key.keys.dial(ctx, address, key.insecure)
		})
	}
	return grpc.NewClient("passthrough:///"+key.address, append(more,
		grpc.WithTransportCredentials(creds), dialer,
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second,
			},
			MinConnectTimeout: connectWithin,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(wire.MaxServerFrame), grpc.MaxCallSendMsgSize(wire.MaxFrame)),
		// Static windows: gRPC would otherwise ping to estimate them.
		grpc.WithInitialWindowSize(1<<20), grpc.WithInitialConnWindowSize(4<<20),
		grpc.WithIdleTimeout(0), grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(),
		grpc.WithNoProxy())...)
}

// isLoopback says whether an address stays on this machine, by its form: names are not resolved,
// but localhost is what it says.
func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
