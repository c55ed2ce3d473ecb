package client

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/timing"
)

// greedyConnection is a connection that sends many queries and never reads the responses. Its device also has well-behaved
// connections. The queries are not recorded in the history, because nothing waits for them. Servers must keep
// responding to other connections.
type greedyConnection struct {
	pool       *Pool
	client     *Client
	conn       *stream
	lastCallID uint64
	until      time.Duration
}

const (
	greedyBatchSize = 8
	greedyEvery     = 50 * time.Millisecond
)

// Tempt makes up to two clients open a connection to every server that sends queries and never reads
// the responses. They continue until the given time, or until the connection breaks.
func (pool *Pool) Tempt(until time.Duration) {
	pool.greedyUntil = until + 2*cluster.MaxOpenCalls*4*timing.LongestRead
	for _, c := range pool.Clients[:min(2, len(pool.Clients))] {
		for place := range pool.Servers {
			if c.up {
				g := &greedyConnection{pool: pool, client: c, conn: pool.dial(c, place), until: until}
				g.conn.greedy = true
				g.ask()
			}
		}
	}
}

func (g *greedyConnection) ask() {
	if g.conn.broken || g.pool.Now() >= g.until {
		return
	}
	for range greedyBatchSize {
		g.lastCallID++
		in := replica.Call{Conn: g.conn.id, ID: g.lastCallID, Device: g.client.dev.id, Token: g.client.dev.token, Origin: "greedy",
			Query: replica.List{Limit: 1000}}
		if n := uint64(len(g.client.Conversations)); n > 0 && g.lastCallID%2 == 0 {
			in.Query = replica.History{Members: g.client.Conversations[g.lastCallID/2%n], Latest: true, Limit: 50}
		}
		list := []replica.Call{in}
		g.conn.toServer(func() replica.Input { return replica.Calls{List: list} })
	}
	g.pool.After(greedyEvery, "greedy", uint64(g.client.Number), g.ask)
}
