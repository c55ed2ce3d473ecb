package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/internal/day"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/recording"
)

// load is all connections of a run.
type load struct {
	o        *options
	pool     *client.Pool
	servers  []string
	conns    []*conn
	watchers []*watcher
	greedy   *greedy
	busy     *conn // whom all send to, if there is one
	body     string
	prose    *prose // not nil: bodies come from here
	rec      *recording.Recorder

	window   window
	tally    *tally
	timeline *timeline // nil: only the tally is kept
	pause    pauses
	stopping atomic.Bool
	started  atomic.Int64 // requests, while measuring
	ended    chan struct{}
	sent     atomic.Int64
	over     sync.WaitGroup // all that is asked, and whoever goes on asking
}

func newLoad(o *options, servers []string) *load {
	return &load{
		o: o, pool: client.NewPool(o.owners, o.share), servers: servers,
		body: strings.Repeat("m", o.size), tally: newTally(), ended: make(chan struct{}),
	}
}

func clock() time.Duration { return day.Clock() }

// window is the part of a run that counts.
type window struct{ from, to atomic.Int64 } // on the clock; 0: not yet

func (w *window) open()  { w.from.Store(int64(clock())) }
func (w *window) close() { w.to.Store(int64(clock())) }

func (w *window) has(t time.Duration) bool {
	from, to := w.from.Load(), w.to.Load()
	return from != 0 && int64(t) >= from && (to == 0 || int64(t) < to)
}

// client makes a device of its own.
func (l *load) client(device session.DeviceID) (*client.Client, error) {
	cfg := client.Config{
		Servers: l.servers, Device: device, Secret: [32]byte(random(32)),
		Agent: "parleybench", Pool: l.pool, Insecure: l.o.insecure, TLS: l.o.tlsConfig(),
	}
	if l.rec != nil {
		cfg.Record = l.rec.Observe
	}
	return client.New(cfg)
}

// connect makes the clients and signs up their accounts, all at once.
func (l *load) connect(ctx context.Context) error {
	if l.o.prefix == "" {
		l.o.prefix = "b" + hex.EncodeToString(random(4))
	}
	for i := range l.o.connections {
		c, err := l.newConn(fmt.Sprintf("%s-%d", l.o.prefix, i))
		if err != nil {
			return err
		}
		l.conns = append(l.conns, c)
	}
	if err := l.password(ctx); err != nil {
		return err
	}
	if l.o.busy > 0 {
		var err error
		if l.busy, err = l.newConn(l.o.prefix + "-busy"); err == nil {
			err = l.busy.signup(ctx)
		}
		if err != nil {
			return err
		}
	}
	for i, c := range l.conns {
		if c.partner = l.busy; l.busy == nil {
			c.partner = l.conns[(i^1)%len(l.conns)]
		}
	}
	return each(ctx, l.conns, (*conn).signup)
}

// password is asked of the cluster: one without passwords gets none.
func (l *load) password(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		s, err := l.conns[0].client.AnyStatus(ctx)
		switch {
		case err == nil && s.Policy.OpenAuth:
			l.o.password = ""
			return nil
		case err == nil && l.o.password == "":
			l.o.password = hex.EncodeToString(random(16))
			return nil
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("no server answers: %w", err)
		}
		wait(ctx, 50*time.Millisecond, nil)
	}
}

// each does something with all of them, a few hundred at a time, until one fails.
func each[T any](ctx context.Context, all []T, do func(T, context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	gate := make(chan struct{}, 256)
	var wait sync.WaitGroup
	for _, one := range all {
		gate <- struct{}{}
		wait.Go(func() {
			if err := do(one, ctx); err != nil {
				cancel(err)
			}
			<-gate
		})
	}
	wait.Wait()
	return context.Cause(ctx)
}

// begin starts what is asked: requests that wait for each other, or for nobody.
func (l *load) begin() {
	if l.greedy != nil {
		l.greedy.begin()
	}
	if l.o.rate > 0 {
		l.over.Go(l.pace)
		return
	}
	for _, c := range l.conns {
		l.over.Add(l.o.inflight)
		for range l.o.inflight {
			c.next()
		}
	}
}

// pace makes requests when they are due, in turn on all connections, whoever has been answered. All that
// were due while measuring are made, however late this goroutine is.
func (l *load) pace() {
	begin := clock()
	for i := 0; ; i++ {
		due := begin + time.Duration(i)*time.Second/time.Duration(l.o.rate)
		if l.stopping.Load() && !l.window.has(due) {
			return
		}
		if early := due - clock(); early > 0 {
			time.Sleep(early)
		}
		c := l.conns[i%len(l.conns)]
		if c.waiting.Load() >= mostWaiting {
			l.tally.refuse(l.window.has(due), "too far behind to ask")
			continue
		}
		l.over.Add(1)
		c.ask(due, l.over.Done)
	}
}

// mostWaiting is how many requests of a connection may wait for an answer before more are given up:
// what a cluster cannot keep up with must not fill our memory.
const mostWaiting = 1024

// stop lets what is in flight end, for so long.
func (l *load) stop() {
	l.stopping.Store(true)
	quiet := make(chan struct{})
	go func() {
		l.over.Wait()
		close(quiet)
	}()
	wait(context.Background(), l.o.timeout+time.Second, quiet)
	if l.prose == nil { // else bodies have no stamp, by which deliveries are counted
		l.delivered()
	}
}

// delivered waits until the watchers have seen what was sent while measuring: who gets it late counts, too.
func (l *load) delivered() {
	readers := int64(min(len(l.watchers), max(1, l.o.busy)))
	for begin := clock(); clock()-begin < l.o.timeout; {
		if l.tally.deliveries.Count() >= readers*l.tally.latencies[send].Count() {
			return
		}
		wait(context.Background(), 10*time.Millisecond, nil)
	}
}

func (l *load) close() {
	l.stopping.Store(true)
	for _, c := range l.conns {
		_ = c.client.Close()
	}
	for _, w := range l.watchers {
		if w.owned != nil {
			_ = w.owned.Close()
		}
	}
	if l.busy != nil {
		_ = l.busy.client.Close()
	}
	if l.greedy != nil {
		l.greedy.close()
	}
	l.pool.Close()
}

// wait passes the time, or less if there is a reason.
func wait(ctx context.Context, d time.Duration, reason <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-reason:
	}
}

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// failure is what became of a request that the cluster did not grant; ok: it did.
func failure(out *client.Outcome) (code string, unknown bool) {
	var doubt *client.UnknownError
	var not *client.NotAppliedError
	switch {
	case out.Err == nil:
		return out.Reply.Code, false
	case errors.As(out.Err, &doubt):
		return "unknown", true
	case errors.As(out.Err, &not):
		return not.Code, false
	}
	return out.Err.Error(), false
}
