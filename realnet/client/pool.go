package client

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/grpc"

	"parley/internal/sys/onpanic"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
)

// Pool holds the resources that the clients of one process share: streams, each of which has its own TCP connection and
// serves a limited number of clients, and a few goroutines that own the clients. A single client needs no pool. Without
// one, a thousand clients would need three thousand connections and a thousand extra goroutines.
type Pool struct {
	perConn int
	owners  []*owner
	running sync.WaitGroup // tracks the goroutines of the shared streams

	// mu guards the fields below. Contention is low, because connections are rarely opened or closed.
	mu        sync.Mutex
	conns     map[transport.Target][]*sharedConn
	nextOwner int
	keyrings  map[string]*trust.Keyring // default keyrings for clients configured without one
}

// target returns the connection settings for the server at address.
func (c *Client) target(address string) transport.Target {
	if c.cfg.TLS != nil {
		return transport.Target{Address: address, TLS: c.cfg.TLS, Network: c.cfg.Network}
	}
	return transport.Target{Address: address, Keys: transport.KeysOf(c.cfg.Keys), Insecure: c.cfg.Insecure,
		Network: c.cfg.Network}
}

// keyring returns the default keyring for a client that has none. Clients with the same servers get the same keyring,
// so that they can share connections.
func (p *Pool) keyring(servers []string, insecure bool) *trust.Keyring {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := fmt.Sprint(slices.Sorted(slices.Values(servers)), insecure)
	if p.keyrings[name] == nil {
		p.keyrings[name] = trust.NewKeyring(trust.ClusterKeys{}, nil)
		transport.KeysOf(p.keyrings[name]).UsePlaintextOnLoopback()
	}
	return p.keyrings[name]
}

// askForKeys asks the other servers about a server key that this client rejected, because they may have learned the key
// since they sent their hello.
func (p *Pool) askForKeys(refused transport.Target) {
	for _, address := range refused.Keys.RefreshCandidates() {
		key := refused
		key.Address = address
		p.running.Go(func() {
			defer onpanic.CleanUp()
			ctx, cancel := context.WithTimeout(context.Background(), transport.ConnectTimeout)
			defer cancel()
			if cc, err := p.conn(key); err == nil {
				// Errors are ignored, because the next rejected key triggers another request.
				_, _ = key.AskStatus(ctx, cc)
			}
		})
	}
}

type sharedConn struct {
	cc       *grpc.ClientConn
	reserved bool // in use by a session stream or a file transfer
}

// maxPerConn limits the clients per stream, so that the stream stays within the server's feed limit even if each client
// has several feeds.
const maxPerConn = transport.MaxFeeds / 4

// NewPool creates a pool with the given number of owner goroutines and at most perConn clients per stream and TCP
// connection. perConn defaults to 64 if it is 0, and is capped at 1,024. Close the pool after its clients.
func NewPool(owners, perConn int) *Pool {
	if perConn <= 0 {
		perConn = 64
	}
	p := &Pool{perConn: min(perConn, maxPerConn), conns: map[transport.Target][]*sharedConn{},
		keyrings: map[string]*trust.Keyring{}}
	for range max(owners, 1) {
		p.owners = append(p.owners, newOwner())
	}
	return p
}

// Connections returns the number of TCP connections that are open or being established.
func (p *Pool) Connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, list := range p.conns {
		n += len(list)
	}
	return n
}

// Close stops the owner goroutines and closes the connections.
func (p *Pool) Close() {
	for _, o := range p.owners {
		o.stop()
	}
	p.mu.Lock()
	conns := p.conns
	p.conns = nil // prevents further dialling
	p.mu.Unlock()
	for _, list := range conns {
		for _, c := range list {
			_ = c.cc.Close() // can take seconds on a stalled connection
		}
	}
	p.running.Wait()
}

// owner assigns an owner goroutine to a new client, round-robin.
func (p *Pool) owner() *owner {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.nextOwner++
	return p.owners[p.nextOwner%len(p.owners)]
}

// trunkConn reserves a connection that no session stream or file transfer is using, and dials a new one without
// blocking if there is none. free releases the connection but leaves it open, because a caller that has lost a stream
// is about to open another.
func (p *Pool) trunkConn(key transport.Target) (cc *grpc.ClientConn, free func(), err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.findOrDial(key, func(c *sharedConn) bool { return !c.reserved })
	if err != nil {
		return nil, nil, err
	}
	c.reserved = true
	return c.cc, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		c.reserved = false
	}, nil
}

// conn returns any connection to the target for a unary call, dialling one if necessary.
func (p *Pool) conn(key transport.Target) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.findOrDial(key, func(*sharedConn) bool { return true })
	if err != nil {
		return nil, err
	}
	return c.cc, nil
}

func (p *Pool) findOrDial(key transport.Target, usable func(*sharedConn) bool) (*sharedConn, error) {
	if i := slices.IndexFunc(p.conns[key], usable); i >= 0 {
		return p.conns[key][i], nil
	}
	if p.conns == nil {
		return nil, ErrClosed
	}
	var buffers []grpc.DialOption
	// Small buffers suit only a single client, because clients that share a stream produce large frames.
	if p.perConn == 1 {
		buffers = transport.SmallBuffers()
	}
	cc, err := key.DialPersistent(buffers...)
	if err != nil {
		return nil, err
	}
	c := &sharedConn{cc: cc}
	p.conns[key] = append(p.conns[key], c)
	return c, nil
}
