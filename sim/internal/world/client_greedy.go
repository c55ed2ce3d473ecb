package world

import (
	"time"

	"parley/core/replica"
	"parley/sim/internal/timing"
)

// greedy is a connection on which somebody asks for far more than he takes: nothing. It belongs to a device that also
// talks as it should, and what it asks is not in the history, since nobody waits for it. Others must be answered all
// the same.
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
	// answerMemory is little more than what a server keeps free for one page: whatever is not taken stands in the way.
	answerMemory = 900_000
	openCalls    = 64
)

// tempt has a few people be greedy at all servers for a while, or until their connections end.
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
