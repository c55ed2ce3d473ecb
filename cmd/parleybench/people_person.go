package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/core/chat"
)

// chatClient is the client that a user chats with: a browser tab or a terminal.
type chatClient interface {
	signUp(context.Context) error
	// open starts connecting to the user's home server. The client then maintains a feed until quit is called.
	open(context.Context) error
	quit()
	// write sends a message without waiting for the response.
	write(in *benchRoom, body string)
}

// person is one simulated user of a workday.
type person struct {
	day        *workday
	chatApp    chatClient
	number     int
	name       string
	uid        chat.UID
	homeServer int // index of the user's home server
	visible    bool
	rooms      [len(roomSizes)]*benchRoom
	feed       feedTracker
}

func newPerson(d *workday, i int, a chatClient) *person {
	return &person{
		day: d, chatApp: a, number: i, name: fmt.Sprint("p", i), homeServer: i % len(d.origins),
		visible: d.o.terminals || i%visibleEvery == 0, feed: feedTracker{server: noServer},
	}
}

func (p *person) isOnHomeServer() bool { return p.feed.currentServer() == p.homeServer }

// reopen restarts the user's client and waits until it has a feed.
func (p *person) reopen(ctx context.Context) error {
	p.chatApp.quit()
	p.feed.recordLost(clock())
	if err := p.chatApp.open(ctx); err != nil {
		return err
	}
	for p.feed.currentServer() == noServer && ctx.Err() == nil {
		wait(ctx, 5*time.Millisecond, nil)
	}
	return ctx.Err()
}

// noServer is the server index of a user who has no feed.
const noServer = -1

// feedTracker records which server a user's feed is on, and accumulates the time without a feed.
type feedTracker struct {
	mu       sync.Mutex
	server   int
	lostAt   time.Duration // when server became noServer
	downtime time.Duration // total of the outages that have ended
}

func (p *feedTracker) currentServer() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.server
}

func (p *feedTracker) recordAttached(server int, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server == noServer {
		p.downtime += now - p.lostAt
	}
	p.server = server
}

func (p *feedTracker) recordLost(now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server != noServer {
		p.server = noServer
		p.lostAt = now
	}
}

// takeDowntime returns the time without a feed since the previous call, and resets it.
func (p *feedTracker) takeDowntime(now time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	away := p.downtime
	if p.server == noServer {
		away += now - p.lostAt
	}
	p.downtime = 0
	p.lostAt = now
	return away
}
