package main

import (
	"context"
	"slices"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// terminal is the Go client as the terminal program and package bot use it. It has its own connections and feed, and
// acknowledges every event. It stores nothing on disk, because a real client wouldn't share the servers' disk.
type terminal struct {
	*person
	cfg    client.Config
	client *client.Client // nil if closed; changes only while no one is posting
	last   atomic.Uint64  // number of the last event received
}

func newTerminal(d *workday, i int) *terminal {
	t := &terminal{}
	t.person = newPerson(d, i, t)
	t.cfg = client.Config{
		Servers: d.load.servers, Device: session.DeviceID(random(16)), Secret: [32]byte(random(32)),
		Agent: "parleybench", TLS: anyKey, Store: &counterOnlyStore{}, Record: t.observe,
	}
	t.cfg.Device[0] = byte(t.homeServer) // determines which server the feed tries first
	return t
}

// signUp uses the shared connection pool, because signing up isn't measured.
func (t *terminal) signUp(ctx context.Context) error {
	cfg := t.cfg
	cfg.Pool = t.day.load.pool
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	t.uid, err = t.day.load.contact(ctx, c, chat.Signup{Name: t.name, Label: "bench"})
	return err
}

func (t *terminal) open(ctx context.Context) (err error) {
	if t.client, err = client.New(t.cfg); err != nil {
		return err
	}
	if _, err := t.client.Ask(ctx, replica.Whoami{}, false); err != nil {
		return err
	}
	last := t.last.Load()
	feed, err := t.client.Watch(ctx,
		client.WatchFrom{Cursor: last == 0, After: last, Level: chat.NewestLevel, Live: true})
	if err == nil {
		t.day.clientGoroutines.Go(func() { t.read(feed) })
	}
	return err
}

// read consumes the feed until it ends. If that happens before quit, deliveries are reported as missing.
func (t *terminal) read(feed *client.Feed) {
	for {
		p, err := feed.Next(context.Background())
		if err != nil {
			return
		}
		if p.Message != nil {
			t.day.delivered(t.person, p.Message.Body)
		}
		if p.IsEvent() {
			t.last.Store(p.Event.N)
			feed.Ack(p.Event.N)
		}
	}
}

func (t *terminal) observe(o client.Observation) {
	switch o.Kind {
	case client.FeedOpened:
		t.feed.recordAttached(slices.Index(t.cfg.Servers, o.Server), clock())
	case client.FeedClosed:
		t.feed.recordLost(clock())
	}
}

func (t *terminal) quit() {
	if t.client != nil {
		_ = t.client.Close() // never fails
		t.client = nil
	}
}

func (t *terminal) write(in *benchRoom, body string) {
	t.client.Start(client.Request{Command: chat.Send{To: in.name, Body: body}})
}

// counterOnlyStore is a client.Store that keeps only the next command's sequence number. That is sufficient for a
// client that is closed only after all its commands are applied.
type counterOnlyStore struct{ next uint64 }

func (n *counterOnlyStore) Load() (session.ClientRecovered, error) {
	return session.ClientRecovered{NextDSeq: n.next, Through: max(n.next, 1) - 1}, nil
}

func (n *counterOnlyStore) Save(s *session.Save, _ map[uint64][]byte) error {
	n.next = s.Next
	return nil
}

func (*counterOnlyStore) Answer(uint64) ([]byte, bool, error) { return nil, false, nil }
