package client

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/grpc"

	"parley/internal/onpanic"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
)

// Pool is what clients of one process share: streams, each on a TCP connection of its own and for so
// many clients, and a few goroutines that own the clients. One client alone needs none; a thousand
// would otherwise be three thousand connections and a thousand goroutines more.
type Pool struct {
	perConn int
	owners  []*owner
	running sync.WaitGroup // the trunks' goroutines

	mu       sync.Mutex // of what follows: connections are made and dropped rarely
	conns    map[transport.Target][]*sharedConn
	next     int
	keyrings map[string]*trust.Keyring // of clients that bring none
}

// target says how to speak to a server.
func (c *Client) target(address string) transport.Target {
	if c.cfg.TLS != nil {
		return transport.Target{Address: address, TLS: c.cfg.TLS, Network: c.cfg.Network}
	}
	return transport.Target{Address: address, Keys: transport.KeysOf(c.cfg.Keys), Insecure: c.cfg.Insecure,
		Network: c.cfg.Network}
}

// keyring is for clients that bring none. Those of the same servers have the same, so that they share connections.
func (p *Pool) keyring(servers []string, insecure bool) *trust.Keyring {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := fmt.Sprint(slices.Sorted(slices.Values(servers)), insecure)
	if p.keyrings[name] == nil {
		p.keyrings[name] = trust.NewKeyring(trust.ClusterKeys{}, nil)
		transport.KeysOf(p.keyrings[name]).SpeakClearOnLoopback()
	}
	return p.keyrings[name]
}

// askForKeys asks the other servers about a key that was refused: they may have learned it since their hello.
func (p *Pool) askForKeys(refused transport.Target) {
	for _, address := range refused.Keys.WhomToAsk() {
		key := refused
		key.Address = address
		p.running.Go(func() {
			defer onpanic.CleanUp()
			ctx, cancel := context.WithTimeout(context.Background(), transport.ConnectWithin)
			defer cancel()
			if cc, err := p.conn(key); err == nil {
				_, _ = key.AskStatus(ctx, cc) // the next refusal asks again
			}
		})
	}
}

type sharedConn struct {
	cc    *grpc.ClientConn
	trunk bool // one uses it, or a transfer
}

// mostPerConn keeps the feeds of a stream within what a server grants, though each client has a few.
const mostPerConn = transport.MaxFeeds / 4

// NewPool makes a pool with so many owner goroutines, and at most perConn clients on one stream
// and its TCP connection (0: 64, and never more than 1,024). Close it after its clients.
func NewPool(owners, perConn int) *Pool {
	if perConn <= 0 {
		perConn = 64
	}
	p := &Pool{perConn: min(perConn, mostPerConn), conns: map[transport.Target][]*sharedConn{},
		keyrings: map[string]*trust.Keyring{}}
	for range max(owners, 1) {
		p.owners = append(p.owners, newOwner())
	}
	return p
}

// Connections counts the TCP connections in use, or waiting to be made.
func (p *Pool) Connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, list := range p.conns {
		n += len(list)
	}
	return n
}

// Close ends the owners and the connections.
func (p *Pool) Close() {
	for _, o := range p.owners {
		o.stop()
	}
	p.mu.Lock()
	conns := p.conns
	p.conns = nil // whoever comes late dials no more
	p.mu.Unlock()
	for _, list := range conns {
		for _, c := range list {
			_ = c.cc.Close() // takes seconds on a stalled connection
		}
	}
	p.running.Wait()
}

// owner gives the next client its goroutine, in turn.
func (p *Pool) owner() *owner {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next++
	return p.owners[p.next%len(p.owners)]
}

// trunkConn finds a connection that no trunk or transfer uses, or dials one, which does not wait. free gives it back:
// it is kept, as whoever lost a stream on it is about to open another.
func (p *Pool) trunkConn(key transport.Target) (cc *grpc.ClientConn, free func(), err error) {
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
func (p *Pool) conn(key transport.Target) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.find(key, func(*sharedConn) bool { return true })
	if err != nil {
		return nil, err
	}
	return c.cc, nil
}

func (p *Pool) find(key transport.Target, fits func(*sharedConn) bool) (*sharedConn, error) {
	if i := slices.IndexFunc(p.conns[key], fits); i >= 0 {
		return p.conns[key][i], nil
	}
	if p.conns == nil {
		return nil, ErrClosed
	}
	var buffers []grpc.DialOption
	if p.perConn == 1 { // clients that share a stream make long frames
		buffers = transport.SmallBuffers()
	}
	cc, err := key.DialLasting(buffers...)
	if err != nil {
		return nil, err
	}
	c := &sharedConn{cc: cc}
	p.conns[key] = append(p.conns[key], c)
	return c, nil
}
