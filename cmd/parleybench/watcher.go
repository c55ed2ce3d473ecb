package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// watcher reads a feed and acknowledges it.
type watcher struct {
	load    *load
	client  *client.Client
	owned   *client.Client // the same, if nobody else closes it
	uid     chat.UID
	self    bool // it also writes to itself
	feed    atomic.Pointer[client.Feed]
	unacked int
}

// watch attaches whoever is to watch: each connection, or the readers of the busy account.
func (l *load) watch(ctx context.Context) error {
	if l.o.watch {
		for _, c := range l.conns {
			l.watchers = append(l.watchers, &watcher{load: l, client: c.client, uid: c.uid, self: c.partner == c})
		}
	}
	if l.busy != nil {
		if err := l.watchBusy(ctx); err != nil {
			return err
		}
	}
	return each(ctx, l.watchers, (*watcher).attach)
}

// mostDevices is how many devices an account may have; further watchers share theirs.
const mostDevices = 64

func (l *load) watchBusy(ctx context.Context) error {
	clients := []*client.Client{l.busy.client}
	for len(clients) < min(l.o.busy, mostDevices) {
		client, err := l.client(session.DeviceID(random(16)))
		if err != nil {
			return err
		}
		clients = append(clients, client)
		l.watchers = append(l.watchers, &watcher{load: l, client: client, owned: client, uid: l.busy.uid})
		if _, err := l.contact(ctx, client, chat.Login{Name: l.busy.name, Label: "bench"}); err != nil {
			return err
		}
	}
	for len(l.watchers) < l.o.busy {
		l.watchers = append(l.watchers, &watcher{load: l, client: clients[len(l.watchers)%len(clients)], uid: l.busy.uid})
	}
	return nil
}

func (w *watcher) attach(ctx context.Context) error {
	f, err := w.client.WatchFunc(ctx, client.WatchFrom{Cursor: true}, w.event)
	if err != nil {
		return fmt.Errorf("watch: %w", err)
	}
	w.feed.Store(f)
	return nil
}

// ackEvery is how many events are acknowledged together, well below where a server waits for it.
const ackEvery = 64

// event is one event of the feed: of messages to this account, and of those that it sent.
func (w *watcher) event(p replica.Push) {
	if w.unacked++; w.unacked >= ackEvery {
		if f := w.feed.Load(); f != nil {
			f.Ack(p.Event.N)
			w.unacked = 0
		}
	}
	if p.Message == nil || p.Message.Author == w.uid && !w.self {
		return
	}
	now := clock()
	if w.load.window.has(now) {
		w.load.tally.pushed.Add(1)
	}
	if due, ok := stamped(p.Message.Body); ok && w.load.window.has(due) {
		w.load.tally.deliveries.Add(now - due)
	}
}
