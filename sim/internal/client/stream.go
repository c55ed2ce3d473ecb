package client

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// The fault model of a client's connection: a stream. What is sent arrives in order, or the stream
// breaks: then what was in flight is lost, and the two ends learn of it at different times. A client
// may reach a server that its peers cannot.

// streams numbers the connections of a world, and those between each two.
type streams struct {
	last  replica.Conn
	count map[[2]int]uint64
}

type stream struct {
	pool    *Pool
	id      replica.Conn
	server  *cluster.Server
	life    int // of the server
	client  *Client
	age     int // life of the client
	place   int // of the server, as the client counts
	roll    *plan.Roll
	broken  bool
	greedy  bool          // what comes down is not taken
	gap     bool          // something was sent that will never arrive, so nothing after it may
	up      time.Duration // nothing sent to the server arrives before
	down    time.Duration
	untaken int // long answers

	isConnected bool // something has reached the server

	// See forwarding.go.
	forwarded  []forwardedCall
	upstream   *stream // the server's connection to the leader for this client; may be nil
	downstream *stream // the client's own connection, if this is an upstream connection
}

func (pool *Pool) dial(c *Client, place int) *stream {
	pool.streams.last++
	ends := [2]int{c.Number, place}
	pool.streams.count[ends]++
	s := pool.Servers[place]
	return &stream{pool: pool, id: pool.streams.last, server: s, life: s.Life, client: c, age: c.life, place: place,
		roll: pool.Dice.Roll(cluster.StreamPurpose, uint64(c.Number)<<8|uint64(place)|pool.streams.count[ends]<<16)}
}

// toServer delivers something to the server, or breaks the stream.
func (t *stream) toServer(make func() replica.Input) {
	pool := t.pool
	if t.lost() {
		pool.Mark(coverage.ClientStranded, t.client.Name)
		return
	}
	t.up = max(t.up+1, pool.Now()+t.delay())
	pool.After(t.up-pool.Now(), "request", uint64(t.server.ID), func() {
		s := t.server
		switch {
		case t.broken:
		case !s.Up || s.Life != t.life:
			t.breakOff()
		default:
			t.join()
			s.Take(make())
		}
	})
}

// sendCall sends a call. The server may forward a command to the leader forwardTo, unless that is 0.
func (t *stream) sendCall(in replica.Call, typed cluster.Passwords, forwardTo raft.ID) {
	in.Conn = t.id
	t.toServer(func() replica.Input {
		if forwardTo != 0 && in.DSeq != 0 {
			t.forwarded = append(t.forwarded, forwardedCall{call: in, typed: typed, leader: forwardTo})
		}
		if in.Secret {
			t.server.SetPasswords(in.Conn, in.ID, typed)
		}
		in.Date = t.server.Date()
		return replica.Calls{List: []replica.Call{in}}
	})
}

// lost says that what is sent now goes nowhere, and nobody is told.
func (t *stream) lost() bool {
	if t.downstream != nil {
		t.gap = t.gap || t.isUpstreamDown()
		return t.gap
	}
	if t.pool.cutsClients() && t.client.refused[t.place] > 0 {
		t.breakOff()
	}
	t.gap = t.gap || t.pool.cutsClients() && t.client.cut[t.place] > 0
	return t.gap
}

// stalled says that something on the stream will take longer than the limit for answers allows. A slow packet may hold it up for
// minutes, and a feed has no timeout of its own. So it is given up when all heals, as keepalives would do.
func (t *stream) stalled() bool {
	return max(t.up, t.down)-t.pool.Now() > timing.HoldCalls+timing.ClientSilence
}

func (t *stream) delay() time.Duration {
	n := &t.pool.Plan.Network
	delays := n.PeerDelays()
	if n.Clients != nil {
		delays = *n.Clients
	}
	d := delays.Draw(t.roll)
	switch {
	case t.pool.Healed():
	case t.client.slow > 0:
		d += t.roll.Between(0, time.Second)
	case t.roll.Ppm(n.SlowPpm):
		d *= time.Duration(1 + t.roll.UpTo(100))
	}
	return d
}

// join makes the server aware of the connection.
func (t *stream) join() {
	t.isConnected = true
	for _, c := range t.pool.endAt(t.server).conns {
		if c == t {
			return
		}
	}
	t.pool.endAt(t.server).conns = append(t.pool.endAt(t.server).conns, t)
}

// toClient delivers something to the client.
func (t *stream) toClient(do func(c *Client)) {
	pool := t.pool
	if t.lost() {
		return
	}
	t.down = max(t.down+1, pool.Now()+t.delay())
	pool.After(t.down-pool.Now(), "reply", uint64(t.client.Number), func() {
		if !t.broken && t.client.up && t.client.life == t.age {
			do(t.client)
		}
	})
}

// breakOff resets the stream.
func (t *stream) breakOff() {
	if t.broken {
		return
	}
	t.broken = true
	pool := t.pool
	if t.upstream != nil {
		t.upstream.breakOff()
	}
	pool.After(t.roll.Between(0, 3*time.Millisecond), "reset", uint64(t.client.Number), func() {
		if t.downstream != nil {
			t.failForwarded()
		} else if !t.greedy && t.client.up && t.client.life == t.age {
			t.client.lost(t)
		}
	})
	pool.After(t.roll.Between(0, 30*time.Millisecond), "hangup", uint64(t.server.ID), func() {
		if s := t.server; s.Up && s.Life == t.life {
			pool.leave(s, t)
			s.Take(replica.Hangup{Conn: t.id})
		}
	})
}

func (pool *Pool) leave(s *cluster.Server, t *stream) {
	for i, c := range pool.endAt(s).conns {
		if c == t {
			pool.endAt(s).conns = append(pool.endAt(s).conns[:i:i], pool.endAt(s).conns[i+1:]...)
			return
		}
	}
}

func (pool *Pool) conn(s *cluster.Server, id replica.Conn) *stream {
	for _, c := range pool.endAt(s).conns {
		if c.id == id {
			return c
		}
	}
	return nil
}

// toClients sends what an Output holds for clients, in the order that core/replica/input.go demands.
func (pool *Pool) toClients(s *cluster.Server, out *replica.Output) {
	for _, a := range out.Attached {
		if t := pool.conn(s, a.Conn); t != nil {
			t.toClient(func(c *Client) { c.attached(t, a) })
		}
	}
	for _, p := range out.Pushes {
		if t := pool.conn(s, p.Conn); t != nil {
			t.toClient(func(c *Client) { c.pushed(t, p) })
		}
	}
	for _, r := range out.Replies {
		t := pool.conn(s, r.Conn)
		if t == nil || t.forward(&r) {
			continue
		}
		if r.Long {
			t.untaken++
		}
		if t.downstream != nil {
			t.relay(r)
		} else if !t.greedy {
			t.toClient(func(c *Client) {
				if r.Long {
					t.toServer(func() replica.Input {
						t.untaken, pool.endAt(s).untaken = t.untaken-1, pool.Now()
						return replica.Taken{Conn: t.id, ID: r.ID}
					})
				}
				c.answered(t, r, false)
			})
		}
	}
	for _, id := range out.Cuts {
		if t := pool.conn(s, id); t != nil {
			pool.Mark(coverage.ConnectionCut, s.Name)
			t.breakOff()
		}
	}
	for _, e := range out.Closings {
		if t := pool.conn(s, e.Conn); t != nil {
			t.toClient(func(c *Client) { c.closed(t, e) })
		}
	}
}
