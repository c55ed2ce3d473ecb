package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/internal/day"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	netclient "parley/realnet/client"
)

// conn is one connection: an account with a device.
type conn struct {
	load    *load
	client  *netclient.Client
	device  session.DeviceID
	name    string
	partner *conn
	uid     chat.UID
	again   func() // next, made once
	waiting atomic.Int32
}

func (l *load) newConn(name string) (*conn, error) {
	c := &conn{load: l, name: name, device: session.DeviceID(random(16))}
	c.again = c.next
	var err error
	c.client, err = l.client(c.device)
	return c, err
}

// contactTimeout is long: a cluster with passwords hashes one after the other.
const contactTimeout = 2 * time.Minute

func (c *conn) signup(ctx context.Context) (err error) {
	c.uid, err = c.load.contact(ctx, c.client, chat.Signup{Name: c.name, Label: "bench"})
	return err
}

// contact is a Signup or a Login.
func (l *load) contact(ctx context.Context, client *netclient.Client, cmd chat.Command) (chat.UID, error) {
	done := make(chan netclient.Outcome, 1)
	client.Start(netclient.Request{
		Command: cmd, Password: l.o.password, Timeout: contactTimeout, Done: func(o netclient.Outcome) { done <- o },
	})
	select {
	case out := <-done:
		if out.Err == nil && out.Reply.Code != "" {
			out.Err = errors.New(out.Reply.Code)
		}
		if out.Err != nil {
			return 0, fmt.Errorf("%T: %w", cmd, out.Err)
		}
		return out.Reply.Result.UID, nil
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
}

// do gives a command, and takes a refusal for an error.
func (c *conn) do(ctx context.Context, cmd chat.Command) (chat.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	r, err := c.client.Do(ctx, cmd)
	if err == nil && r.Code != "" {
		err = errors.New(r.Code)
	}
	if err != nil {
		return r.Result, fmt.Errorf("%T: %w", cmd, err)
	}
	return r.Result, nil
}

// next makes the next request of those that wait for each other, or ends their line.
func (c *conn) next() {
	l := c.load
	if enough := l.o.most > 0 && l.o.outages == 0 && l.started.Load() >= l.o.most; enough || l.stopping.Load() {
		l.over.Done()
		return
	}
	c.ask(clock(), c.again)
}

// ask makes a request that is due at a time; then follows its answer.
func (c *conn) ask(due time.Duration, then func()) {
	l := c.load
	if l.window.has(due) && l.started.Add(1) == l.o.most {
		close(l.ended)
	}
	k := l.o.mix.pick()
	c.waiting.Add(1)
	r := netclient.Request{Timeout: l.o.timeout, Done: func(out netclient.Outcome) {
		c.waiting.Add(-1)
		l.answered(k, due, &out)
		then()
	}}
	switch k {
	case list:
		r.Query = replica.List{Prefix: l.o.prefix, Limit: l.o.page}
	case history:
		members := [2]chat.UID{min(c.uid, c.partner.uid), max(c.uid, c.partner.uid)}
		r.Query = replica.History{Members: members, Latest: true, Limit: l.o.page}
	default:
		r.Command = chat.Send{To: c.partner.name, Body: c.text(due)}
	}
	c.client.Start(r)
}

// answered takes an outcome in. A second has the answers that came in it, latencies are of the
// requests that were due in it, however late they were answered.
func (l *load) answered(k kind, due time.Duration, out *netclient.Outcome) {
	now := clock()
	code, unknown := failure(out)
	if code != "" {
		l.tally.fail(l.window.has(due), code, unknown)
		return
	}
	l.pause.acked(now)
	if l.timeline != nil {
		l.timeline.add(span{due, now})
	}
	if l.window.has(now) {
		l.tally.answers.Add(1)
	}
	if l.window.has(due) {
		l.tally.latencies[k].Add(now - due)
	}
}

// Bodies begin with when they were due, so that a reader knows how long they took.
func stamp(due time.Duration) string                   { return day.Stamp(due) }
func stamped(body string) (due time.Duration, ok bool) { return day.Stamped(body) }

// text is the next body: always another one where a judge will look at it.
func (c *conn) text(due time.Duration) string {
	l := c.load
	if l.prose != nil {
		return l.prose.next()
	}
	if l.rec == nil && len(l.watchers) == 0 {
		return l.body
	}
	head := stamp(due)
	if l.rec != nil {
		head += fmt.Sprintf("%s.%d ", c.name, l.sent.Add(1))
	}
	return head + l.body[min(len(head), len(l.body)):]
}
