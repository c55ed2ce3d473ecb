package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"parley/core/chat"
	"parley/realnet/client"
)

// fill has the cluster hold what a run wants to find there.
func (l *load) fill(ctx context.Context) error {
	more := make([]string, l.o.accounts)
	for i := range more {
		more[i] = fmt.Sprintf("%s.%d", l.o.prefix, i)
	}
	if err := each(ctx, more, l.passerby); err != nil {
		return err
	}
	messages := l.o.messages
	if l.o.mix[history] > 0 { // there must be something to read
		messages = max(messages, l.o.page*len(l.conns))
	}
	return l.write(ctx, messages)
}

// passerby signs up an account that does nothing more.
func (l *load) passerby(name string, ctx context.Context) error {
	c, err := l.newConn(name)
	if err != nil {
		return err
	}
	defer c.client.Close()
	return c.signup(ctx)
}

// fillInflight is how many messages each connection has on their way while filling.
const fillInflight = 32

// write stores so many messages, about as many from each connection.
func (l *load) write(ctx context.Context, n int) error {
	return writeFrom(ctx, l.conns, n, func(c *conn) chat.Send { return chat.Send{To: c.partner.name, Body: l.body} })
}

func writeFrom[C chat.Command](ctx context.Context, conns []*conn, n int, message func(*conn) C) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var left atomic.Int64
	var over sync.WaitGroup
	left.Store(int64(n))
	var next func(c *conn)
	next = func(c *conn) {
		if left.Add(-1) < 0 || ctx.Err() != nil {
			over.Done()
			return
		}
		c.client.Start(client.Request{
			Command: message(c), Timeout: contactTimeout,
			Done: func(out client.Outcome) {
				if code, _ := failure(&out); code != "" {
					fail(fmt.Errorf("store messages: %s", code))
				}
				next(c)
			},
		})
	}
	over.Add(fillInflight * len(conns))
	for range fillInflight {
		for _, c := range conns {
			next(c)
		}
	}
	over.Wait()
	return context.Cause(ctx)
}
