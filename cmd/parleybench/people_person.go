package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/core/chat"
)

// app is what a person chats with: a page or a terminal.
type app interface {
	signUp(context.Context) error
	// open begins to connect to the person's own server. The app then keeps a feed by itself, until quit.
	open(context.Context) error
	quit()
	// write sends a message, and does not wait for the answer.
	write(in *team, body string)
}

// person is one of a working day's people.
type person struct {
	day     *workday
	app     app
	number  int
	name    string
	uid     chat.UID
	home    int // the place of their own server
	visible bool
	teams   [len(roomSizes)]*team
	feed    presence
}

func newPerson(d *workday, i int, a app) *person {
	return &person{
		day: d, app: a, number: i, name: fmt.Sprint("p", i), home: i % len(d.origins),
		visible: d.o.terminals || i%visibleEvery == 0, feed: presence{server: nowhere},
	}
}

func (p *person) isHome() bool { return p.feed.at() == p.home }

// reopen returns when the person is online.
func (p *person) reopen(ctx context.Context) error {
	p.app.quit()
	p.feed.lost(clock())
	if err := p.app.open(ctx); err != nil {
		return err
	}
	for p.feed.at() == nowhere && ctx.Err() == nil {
		wait(ctx, 5*time.Millisecond, nil)
	}
	return ctx.Err()
}

// nowhere is the place of no server.
const nowhere = -1

// presence says where somebody has a feed, and adds up the time without one.
type presence struct {
	mu     sync.Mutex
	server int
	since  time.Duration // when server became nowhere
	away   time.Duration // before that
}

func (p *presence) at() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.server
}

func (p *presence) granted(server int, now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server == nowhere {
		p.away += now - p.since
	}
	p.server = server
}

func (p *presence) lost(now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server != nowhere {
		p.server = nowhere
		p.since = now
	}
}

// resetAbsence returns the time without a feed since the last reset.
func (p *presence) resetAbsence(now time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	away := p.away
	if p.server == nowhere {
		away += now - p.since
	}
	p.away = 0
	p.since = now
	return away
}
