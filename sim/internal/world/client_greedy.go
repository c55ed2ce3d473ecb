package world

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/timing"
)

// greedy is a connection that sends many queries and never reads the responses. Its device also has well-behaved
// connections. The queries are not recorded in the history, because nothing waits for them. Servers must keep
// responding to other connections.
type greedy struct {
	w     *World
	who   *Client
	t     *stream
	asked uint64
	until time.Duration
}

const (
	greedyAtOnce = 8
	greedyEvery  = 50 * time.Millisecond
	// answerMemory is the servers' memory budget for responses. It is only slightly more than a server reserves for one
	// history page, so any unread response competes with new ones.
	answerMemory = 900_000
	openCalls    = 64
)

// startGreedyClients makes up to two clients open greedy connections to every server. They send queries until the given
// time, or until the connection breaks.
func (w *World) tempt(until time.Duration) {
	w.greedyUntil = until + 2*openCalls*4*timing.LongestRead
	for _, c := range w.Clients[:min(2, len(w.Clients))] {
		for place := range w.Servers {
			if c.up {
				g := &greedy{w: w, who: c, t: w.dial(c, place), until: until}
				g.t.greedy = true
				g.ask()
			}
		}
	}
}

func (g *greedy) ask() {
	if g.t.broken || g.w.now >= g.until {
		return
	}
	for range greedyAtOnce {
		g.asked++
		in := replica.Call{Conn: g.t.id, ID: g.asked, Device: g.who.dev.id, Token: g.who.dev.token, Origin: "greedy",
			Query: replica.List{Limit: 1000}}
		if n := uint64(len(g.who.Conversations)); n > 0 && g.asked%2 == 0 {
			in.Query = replica.History{Members: g.who.Conversations[g.asked/2%n], Latest: true, Limit: 50}
		}
		list := []replica.Call{in}
		g.t.toServer(func() replica.Input { return replica.Calls{List: list} })
	}
	g.w.After(greedyEvery, "greedy", uint64(g.who.Number), g.ask)
}
