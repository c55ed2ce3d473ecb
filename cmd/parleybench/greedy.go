package main

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// greedy is an account that tries to monopolise a server. On each of its streams it requests large pages of long
// messages and lists, and on the first it also sends messages. Its own latency isn't measured, only its effect on other
// users.
type greedy struct {
	load    *load
	pool    *client.Pool
	clients []*client.Client
	name    string
	answers atomic.Int64
	bytes   atomic.Int64
}

// The greedy account's requests in flight per stream, and their sizes.
const (
	greedyHistoryReads  = 16
	greedyOtherRequests = 4        // list requests, plus as many sends on the first stream
	greedyPageSize      = 500      // messages per history page
	greedyBodyBytes     = 16 << 10 // per message
)

// indulge creates the greedy account, if one was requested, and sends it a full page of messages.
func (l *load) indulge(ctx context.Context) error {
	if l.o.greedy == 0 {
		return nil
	}
	g := &greedy{load: l, pool: client.NewPool(1, 1), name: l.o.prefix + "-greedy"}
	l.greedy = g
	cfg := client.Config{Servers: l.servers, Device: session.DeviceID(random(16)), Secret: [32]byte(random(32)),
		Agent: "parleybench", Pool: g.pool, Insecure: l.o.insecure, TLS: l.o.tlsConfig()}
	for range l.o.greedy {
		c, err := client.New(cfg)
		if err != nil {
			return err
		}
		g.clients = append(g.clients, c)
	}
	if _, err := l.contact(ctx, g.clients[0], chat.Signup{Name: g.name, Label: "bench"}); err != nil {
		return err
	}
	for range greedyPageSize {
		if _, err := g.clients[0].Do(ctx, g.send()); err != nil {
			return err
		}
	}
	return nil
}

func (g *greedy) send() chat.Send {
	return chat.Send{To: g.name, Body: strings.Repeat("g", greedyBodyBytes)}
}

// begin starts the requests. Each is repeated as soon as it completes.
func (g *greedy) begin() {
	for i, c := range g.clients {
		for range greedyHistoryReads {
			g.ask(c, client.Request{Query: replica.History{With: g.name, Latest: true, Limit: greedyPageSize}})
		}
		for range greedyOtherRequests {
			g.ask(c, client.Request{Query: replica.List{Limit: 1000}})
			if i == 0 {
				g.ask(c, client.Request{Command: g.send()})
			}
		}
	}
}

func (g *greedy) ask(c *client.Client, r client.Request) {
	r.Timeout = time.Minute
	r.Done = func(out client.Outcome) {
		if g.load.stopping.Load() {
			return
		}
		if out.Err == nil && g.load.window.has(clock()) {
			g.answers.Add(1)
			if t := out.Reply.Thread; t != nil {
				g.bytes.Add(int64(len(t.Messages) * greedyBodyBytes))
			}
		}
		g.ask(c, r)
	}
	c.Start(r)
}

func (g *greedy) close() {
	for _, c := range g.clients {
		_ = c.Close()
	}
	g.pool.Close()
}
