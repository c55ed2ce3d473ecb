package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// A transfer is an upload or a download. It runs on its caller's goroutine, and on a connection that carries no session
// meanwhile, so messages do not wait behind its bytes. This file decides at which server it is tried, and when it
// leaves one or gives up.

const (
	stalledAfter = time.Second // without a byte; then the server is asked how it is
	// doubles whenever a transfer leaves a server, so a bad line does not move it for ever
	statusWithin = 2 * time.Second

	// A server that seems well, and moves no byte, is left after stuckAfter. It gets more time for a large file, which
	// it may have to fetch, hash or pass on to the others. That time doubles like statusWithin.
	stuckAfter          = time.Minute
	stuckBytesPerSecond = 4 << 20
)

// transfer is what the attempts of an upload or a download share.
type transfer struct {
	client   *Client
	size     int64
	progress func(int64) // may be nil
	furthest int64       // that any attempt has come
	left     int         // servers, because they were silent

	// responsive is the server that responded first when the transfer last looked for another. It is tried next.
	responsive atomic.Pointer[string]
}

// attempt is a transfer at one server.
type attempt struct {
	*transfer
	target  transport.Target
	conn    *grpc.ClientConn
	movedAt atomic.Int64 // the clock when bytes last went or came; at first, when the attempt began
	moved   bool

	received atomic.Pointer[transport.Received] // by the connection, once the stream is open
}

// finalError ends a transfer: another server would not do better.
type finalError struct{ error }

// run calls try for one server after the other, until one succeeds. It gives up when all were tried, and the transfer
// has got no further for Config.Timeout. The time in which bytes move does not count.
func (t *transfer) run(ctx context.Context, try func(context.Context, *attempt) error) error {
	if err := t.client.awaitHello(ctx); err != nil {
		return err
	}
	var waited time.Duration
	for round := 1; ; round++ {
		var failures []error
		for untried := inspect(t.client, (*Client).fileServers); len(untried) > 0; {
			next := t.chooseNext(untried)
			address := untried[next]
			untried = slices.Delete(untried, next, next+1)
			before := t.furthest
			idle, err := t.at(ctx, address, try)
			if final, ok := errors.AsType[finalError](err); ok || err == nil {
				return final.error
			}
			if t.furthest > before {
				waited = 0
			}
			waited += idle
			failures = append(failures, err)
		}
		last := worstOf(failures)
		if refusal, ok := last.(*FileError); ok && refusal.scope != ofMoment && !mayPass(failures, round) {
			return refusal
		}
		if waited += watch.BackOff(round); waited >= t.client.cfg.Timeout {
			return gaveUp(last)
		}
		if err := t.client.pause(ctx, watch.BackOff(round)); err != nil {
			return err
		}
	}
}

// chooseNext returns the index of the server to try. Trying a second silent server would cost several more seconds.
func (t *transfer) chooseNext(untried []string) int {
	if address := t.responsive.Swap(nil); address != nil {
		return max(0, slices.Index(untried, *address))
	}
	return 0
}

// at makes one attempt. idle is the time that it has cost without moving bytes.
func (t *transfer) at(
	ctx context.Context, address string, try func(context.Context, *attempt) error,
) (idle time.Duration, err error) {
	a := &attempt{transfer: t, target: t.client.target(address)}
	a.movedAt.Store(int64(t.client.owner.clock()))
	conn, free, err := t.client.pool.trunkConn(a.target)
	if err != nil {
		return 0, finalError{err}
	}
	defer free()
	a.conn = conn
	watched, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { stop(a.watch(watched)) })
	err = try(watched, a)
	stop(nil)
	watching.Wait()

	idle = a.idle()
	if a.moved { // so a file is not sent again and again
		idle = max(idle, stalledAfter)
	}
	switch why := context.Cause(watched); {
	case err == nil, errors.As(err, new(finalError)):
		return idle, err
	case ctx.Err() != nil:
		return idle, finalError{ctx.Err()}
	case errors.Is(why, ErrClosed):
		return idle, finalError{why}
	case errors.Is(why, errSilent), errors.Is(why, errStuck):
		t.left++
		return idle, fmt.Errorf("%s: %w", address, why)
	}
	return idle, a.explain(err)
}

// explain sorts out why an attempt failed.
func (a *attempt) explain(err error) error {
	if refusal, ok := err.(*FileError); ok {
		if refusal.scope != ofCluster {
			return refusal
		}
		return finalError{refusal}
	}
	if status.Code(err) == codes.Unimplemented {
		if h := inspect(a.client, func(c *Client) *wire.ServerHello { return c.hello }); h.GetMaxFile() <= 0 {
			return finalError{noFilesAt(h)}
		}
		return &FileError{Code: string(replica.OlderServer), scope: ofServer,
			Why: a.target.Address +
				" takes no files: it runs an older version, or a proxy before it does not pass them on"}
	}
	if err = a.target.Explain(err); errors.As(err, new(*trust.TLSError)) {
		a.client.pool.askForKeys(a.target)
	}
	return linkError(a.target.Address, err)
}

// mayPass reports whether a server may take the transfer soon, although another has refused it. An unreachable server
// gets a second attempt, because this machine's network may have come back during the first round.
func mayPass(failures []error, round int) bool {
	return slices.ContainsFunc(failures, func(err error) bool {
		if refusal, refused := err.(*FileError); refused {
			return refusal.scope == ofMoment
		}
		return round == 1 || errors.Is(err, errSilent)
	})
}

// worstOf picks the failure of a round that says most: a lasting refusal, then any refusal, then a wrong key.
func worstOf(failures []error) error {
	rank := func(err error) int {
		refusal, refused := err.(*FileError)
		switch {
		case refused && refusal.scope != ofMoment:
			return 3
		case refused:
			return 2
		case errors.As(err, new(*trust.TLSError)):
			return 1
		}
		return 0
	}
	return slices.MaxFunc(failures, func(a, b error) int { return rank(a) - rank(b) })
}

func gaveUp(last error) error {
	refusal, ok := last.(*FileError)
	switch {
	case !ok:
		return &NotAppliedError{Code: string(replica.Unavailable), Cause: last}
	case refusal.Why != "":
		return &NotAppliedError{Code: refusal.Code, Cause: errors.New(refusal.Why)}
	}
	return &NotAppliedError{Code: refusal.Code}
}

// opened notes the stream of the attempt.
func (a *attempt) opened(stream grpc.ClientStream) {
	a.received.Store(transport.ReceivedOn(stream.Context()))
}

// reached notes that the attempt has come to a byte of the file.
func (a *attempt) reached(offset int64) {
	a.movedAt.Store(int64(a.client.owner.clock()))
	a.moved = true
	a.furthest = max(a.furthest, offset)
	if a.progress != nil {
		a.progress(offset)
	}
}

func (a *attempt) idle() time.Duration {
	return max(a.client.owner.clock()-time.Duration(a.movedAt.Load()), 0)
}

// whileLocal runs a call that waits for this machine, such as a write to a full pipe. No server is to
// blame for that time.
func (a *attempt) whileLocal(call func() error) error {
	a.movedAt.Store(int64(session.Never))
	defer func() { a.movedAt.Store(int64(a.client.owner.clock())) }()
	if err := call(); err != nil {
		return finalError{err}
	}
	return nil
}

var errStuck = errors.New("it answers, but the file does not move")

// watch returns why the attempt is to end, or nil when it has. As with feeds, suspicion alone moves no transfer: the
// server must fail twice, and another one must be well after that.
func (a *attempt) watch(ctx context.Context) error {
	stuck := (stuckAfter + time.Duration(a.size/stuckBytesPerSecond)*time.Second) << min(a.left, 4)
	within := statusWithin << min(a.left, 4)
	for failed := 0; ; {
		if err := a.client.pause(ctx, stalledAfter/2); err != nil {
			return err
		}
		switch idle := a.idle(); {
		case idle >= stuck:
			return errStuck
		case idle < stalledAfter, a.isWell(ctx, within):
			failed = 0
		default:
			if failed++; failed >= 2 && a.anotherIsWell(ctx, within) && a.idle() >= stalledAfter {
				return errSilent
			}
		}
	}
}

// isWell says whether the attempt's server runs and knows a leader. On a slow line, any byte from it does
// for an answer.
func (a *attempt) isWell(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	before := a.received.Load().Bytes()
	r, err := a.target.AskStatus(ctx, a.conn)
	if err != nil {
		return a.received.Load().Bytes() != before
	}
	return r.GetLeader() != 0
}

func (a *attempt) anotherIsWell(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var asking sync.WaitGroup
	var found atomic.Bool
	for _, address := range without(inspect(a.client, (*Client).fileServers), a.target.Address) {
		asking.Go(func() {
			if s := a.client.serverStatus(ctx, address); s.Err == nil && s.Leader != 0 {
				if !found.Swap(true) {
					a.responsive.Store(&address)
				}
				cancel()
			}
		})
	}
	asking.Wait()
	return found.Load()
}

// fileServers lists all servers, beginning with the one that answers commands.
func (c *Client) fileServers() (list []string) {
	for i := range c.servers {
		list = append(list, c.servers[(c.machine.Server()+i)%len(c.servers)].address)
	}
	return append(list, c.spare...)
}

// awaitHello returns when the client knows the cluster's servers and limits.
func (c *Client) awaitHello(ctx context.Context) error {
	if inspect(c, func(c *Client) bool { return c.hello != nil && !c.dead }) {
		return nil
	}
	_, err := c.Ask(ctx, replica.Whoami{}, false)
	if unknown, ok := errors.AsType[*UnknownError](err); ok { // a read leaves no trace
		return &NotAppliedError{Code: string(session.Timeout), Cause: unknown.Cause}
	}
	return err
}

// pause waits, unless the context ends or the client is closed.
func (c *Client) pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.closed:
		return ErrClosed
	}
}
