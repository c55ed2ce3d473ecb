package world

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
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
	w       *World
	id      replica.Conn
	server  *Server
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

	// See client_forwarding.go.
	forwarded  []forwardedCall
	upstream   *stream // the server's connection to the leader for this client; may be nil
	downstream *stream // the client's own connection, if this is an upstream connection
}

func (w *World) dial(c *Client, place int) *stream {
	w.streams.last++
	ends := [2]int{c.Number, place}
	w.streams.count[ends]++
	s := w.Servers[place]
	return &stream{w: w, id: w.streams.last, server: s, life: s.Life, client: c, age: c.life, place: place,
		roll: w.dice.Roll(streamPurpose, uint64(c.Number)<<8|uint64(place)|w.streams.count[ends]<<16)}
}

// toServer delivers something to the server, or breaks the stream.
func (t *stream) toServer(make func() replica.Input) {
	w := t.w
	if t.lost() {
		w.Mark(coverage.ClientStranded, t.client.Name)
		return
	}
	t.up = max(t.up+1, w.now+t.delay())
	w.After(t.up-w.now, "request", uint64(t.server.ID), func() {
		s := t.server
		switch {
		case t.broken:
		case !s.Up || s.Life != t.life:
			t.breakOff()
		default:
			t.join()
			s.take(make())
		}
	})
}

// sendCall sends a call. The server may forward a command to the leader forwardTo, unless that is 0.
func (t *stream) sendCall(in replica.Call, typed passwords, forwardTo raft.ID) {
	in.Conn = t.id
	t.toServer(func() replica.Input {
		if forwardTo != 0 && in.DSeq != 0 {
			t.forwarded = append(t.forwarded, forwardedCall{call: in, typed: typed, leader: forwardTo})
		}
		if in.Secret {
			t.server.passwords[call{in.Conn, in.ID}] = typed
		}
		in.Date = t.server.date()
		return replica.Calls{List: []replica.Call{in}}
	})
}

// lost says that what is sent now goes nowhere, and nobody is told.
func (t *stream) lost() bool {
	if t.downstream != nil {
		t.gap = t.gap || t.isUpstreamDown()
		return t.gap
	}
	if t.w.cutsClients() && t.client.refused[t.place] > 0 {
		t.breakOff()
	}
	t.gap = t.gap || t.w.cutsClients() && t.client.cut[t.place] > 0
	return t.gap
}

// stalled says that something on the stream will take longer than the limit for answers allows. A slow packet may hold it up for
// minutes, and a feed has no timeout of its own. So it is given up when all heals, as keepalives would do.
func (t *stream) stalled() bool {
	return max(t.up, t.down)-t.w.now > timing.HoldCalls+timing.ClientSilence
}

func (t *stream) delay() time.Duration {
	n := &t.w.Plan.Network
	delays := n.PeerDelays()
	if n.Clients != nil {
		delays = *n.Clients
	}
	d := delays.Draw(t.roll)
	switch {
	case t.w.healed:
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
	for _, c := range t.server.conns {
		if c == t {
			return
		}
	}
	t.server.conns = append(t.server.conns, t)
}

// toClient delivers something to the client.
func (t *stream) toClient(do func(c *Client)) {
	w := t.w
	if t.lost() {
		return
	}
	t.down = max(t.down+1, w.now+t.delay())
	w.After(t.down-w.now, "reply", uint64(t.client.Number), func() {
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
	w := t.w
	if t.upstream != nil {
		t.upstream.breakOff()
	}
	w.After(t.roll.Between(0, 3*time.Millisecond), "reset", uint64(t.client.Number), func() {
		if t.downstream != nil {
			t.failForwarded()
		} else if !t.greedy && t.client.up && t.client.life == t.age {
			t.client.lost(t)
		}
	})
	w.After(t.roll.Between(0, 30*time.Millisecond), "hangup", uint64(t.server.ID), func() {
		if s := t.server; s.Up && s.Life == t.life {
			s.leave(t)
			s.take(replica.Hangup{Conn: t.id})
		}
	})
}

func (s *Server) leave(t *stream) {
	for i, c := range s.conns {
		if c == t {
			s.conns = append(s.conns[:i:i], s.conns[i+1:]...)
			return
		}
	}
}

func (s *Server) conn(id replica.Conn) *stream {
	for _, c := range s.conns {
		if c.id == id {
			return c
		}
	}
	return nil
}

// toClients sends what an Output holds for clients, in the order that core/replica/input.go demands.
func (s *Server) toClients(out *replica.Output) {
	for _, a := range out.Attached {
		if t := s.conn(a.Conn); t != nil {
			t.toClient(func(c *Client) { c.attached(t, a) })
		}
	}
	for _, p := range out.Pushes {
		if t := s.conn(p.Conn); t != nil {
			t.toClient(func(c *Client) { c.pushed(t, p) })
		}
	}
	for _, r := range out.Replies {
		t := s.conn(r.Conn)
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
						t.untaken, s.untaken = t.untaken-1, s.w.now
						return replica.Taken{Conn: t.id, ID: r.ID}
					})
				}
				c.answered(t, r, false)
			})
		}
	}
	for _, id := range out.Cuts {
		if t := s.conn(id); t != nil {
			s.w.Mark(coverage.ConnectionCut, s.Name)
			t.breakOff()
		}
	}
	for _, e := range out.Closings {
		if t := s.conn(e.Conn); t != nil {
			t.toClient(func(c *Client) { c.closed(t, e) })
		}
	}
}
