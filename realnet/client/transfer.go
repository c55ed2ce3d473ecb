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
)

// This file chooses the server for a file transfer (an upload or a download), and decides when to fail over or give up.
// A transfer runs on its caller's goroutine and on a connection that carries no session in the meantime, so that
// messages don't queue behind file data.

const (
	// healthCheckDelay is how long a transfer may make no progress before the server's health is checked.
	healthCheckDelay = time.Second
	// statusTimeout limits a health check. It doubles each time a transfer abandons a server, so that a poor connection
	// doesn't cause endless failovers.
	statusTimeout = 2 * time.Second

	// A transfer abandons a server that seems healthy but makes no progress for stuckTimeout. The timeout grows with the
	// file size, because the server may have to fetch, hash or replicate the file. It doubles like statusTimeout.
	stuckTimeout        = time.Minute
	stuckBytesPerSecond = 4 << 20
)

// transfer holds the state that all attempts of an upload or a download share.
type transfer struct {
	client           *Client
	size             int64
	progress         func(int64) // may be nil
	furthestOffset   int64       // highest byte offset that any attempt has reached
	abandonedServers int         // number of servers abandoned as silent or stuck

	// responsiveServer is the server that responded first when the transfer last looked for another. It is tried next.
	responsiveServer atomic.Pointer[string]
}

// transferAttempt is one try of a transfer against a single server.
type transferAttempt struct {
	*transfer
	target     transport.Target
	conn       *grpc.ClientConn
	progressAt atomic.Int64 // clock time of the last progress, or of the attempt's start
	progressed bool

	received atomic.Pointer[transport.Received] // the connection's byte counter; set once the stream is open
}

// finalError wraps an error that ends the transfer, because trying another server would not help.
type finalError struct{ error }

// run calls try for each server in turn until one succeeds. It gives up once all servers have been tried and the
// transfer has made no progress for Config.Timeout. Time spent transferring data doesn't count towards that timeout.
func (t *transfer) run(ctx context.Context, try func(context.Context, *transferAttempt) error) error {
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
			before := t.furthestOffset
			idle, err := t.tryServer(ctx, address, try)
			if final, ok := errors.AsType[finalError](err); ok || err == nil {
				return final.error
			}
			if t.furthestOffset > before {
				waited = 0
			}
			waited += idle
			failures = append(failures, err)
		}
		last := mostInformativeError(failures)
		if refusal, ok := last.(*FileError); ok && refusal.scope != scopeTemporary && !worthRetrying(failures, round) {
			return refusal
		}
		if waited += watch.BackOff(round); waited >= t.client.cfg.Timeout {
			return timeoutError(last)
		}
		if err := t.client.pause(ctx, watch.BackOff(round)); err != nil {
			return err
		}
	}
}

// chooseNext returns the index of the server to try. Trying a second silent server would cost several more seconds.
func (t *transfer) chooseNext(untried []string) int {
	if address := t.responsiveServer.Swap(nil); address != nil {
		return max(0, slices.Index(untried, *address))
	}
	return 0
}

// tryServer tries the transfer on the server at address. idle is the time that the attempt spent without progress.
func (t *transfer) tryServer(
	ctx context.Context, address string, try func(context.Context, *transferAttempt) error,
) (idle time.Duration, err error) {
	a := &transferAttempt{transfer: t, target: t.client.target(address)}
	a.progressAt.Store(int64(t.client.owner.clock()))
	conn, free, err := t.client.pool.trunkConn(a.target)
	if err != nil {
		return 0, finalError{err}
	}
	defer free()
	a.conn = conn
	watched, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { stop(a.watchProgress(watched)) })
	err = try(watched, a)
	stop(nil)
	watching.Wait()

	idle = a.idleTime()
	// Charge every attempt that transferred data a minimum time, so that a file is not resent indefinitely.
	if a.progressed {
		idle = max(idle, healthCheckDelay)
	}
	switch why := context.Cause(watched); {
	case err == nil, errors.As(err, new(finalError)):
		return idle, err
	case ctx.Err() != nil:
		return idle, finalError{ctx.Err()}
	case errors.Is(why, ErrClosed):
		return idle, finalError{why}
	case errors.Is(why, errUnresponsive), errors.Is(why, errStuck):
		t.abandonedServers++
		return idle, fmt.Errorf("%s: %w", address, why)
	}
	return idle, a.classifyError(err)
}

// classifyError converts the error of a failed attempt into a *FileError, a finalError or a connection error.
func (a *transferAttempt) classifyError(err error) error {
	if refusal, ok := err.(*FileError); ok {
		if refusal.scope != scopeCluster {
			return refusal
		}
		return finalError{refusal}
	}
	if status.Code(err) == codes.Unimplemented {
		return &FileError{Code: string(replica.OlderServer), scope: scopeServer,
			Why: a.target.Address +
				" does not accept files: check that any proxy in front of it forwards all gRPC services"}
	}
	if err = a.target.Explain(err); errors.As(err, new(*trust.TLSError)) {
		a.client.pool.askForKeys(a.target)
	}
	return linkError(a.target.Address, err)
}

// worthRetrying reports whether a server may accept the transfer soon, although another has rejected it. An unreachable
// server gets a second attempt, because this machine's network may have recovered during the first round.
func worthRetrying(failures []error, round int) bool {
	return slices.ContainsFunc(failures, func(err error) bool {
		if refusal, refused := err.(*FileError); refused {
			return refusal.scope == scopeTemporary
		}
		return round == 1 || errors.Is(err, errUnresponsive)
	})
}

// mostInformativeError picks the error to report for a round. It prefers a permanent rejection, then a temporary one,
// then a TLS error.
func mostInformativeError(failures []error) error {
	rank := func(err error) int {
		refusal, refused := err.(*FileError)
		switch {
		case refused && refusal.scope != scopeTemporary:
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

func timeoutError(last error) error {
	refusal, ok := last.(*FileError)
	switch {
	case !ok:
		return &NotAppliedError{Code: string(replica.Unavailable), Cause: last}
	case refusal.Why != "":
		return &NotAppliedError{Code: refusal.Code, Cause: errors.New(refusal.Why)}
	}
	return &NotAppliedError{Code: refusal.Code}
}

// countReceivedBytes starts counting the bytes received on the connection of the attempt's stream.
func (a *transferAttempt) countReceivedBytes(stream grpc.ClientStream) {
	a.received.Store(transport.ReceivedOn(stream.Context()))
}

// recordProgress records that the attempt has reached offset in the file, and calls the progress callback.
func (a *transferAttempt) recordProgress(offset int64) {
	a.progressAt.Store(int64(a.client.owner.clock()))
	a.progressed = true
	a.furthestOffset = max(a.furthestOffset, offset)
	if a.progress != nil {
		a.progress(offset)
	}
}

func (a *transferAttempt) idleTime() time.Duration {
	return max(a.client.owner.clock()-time.Duration(a.progressAt.Load()), 0)
}

// runLocalIO runs a call that blocks on this machine, such as a write to a full pipe. That time doesn't count against
// the server, and an error ends the transfer.
func (a *transferAttempt) runLocalIO(call func() error) error {
	a.progressAt.Store(int64(session.Never))
	defer func() { a.progressAt.Store(int64(a.client.owner.clock())) }()
	if err := call(); err != nil {
		return finalError{err}
	}
	return nil
}

var errStuck = errors.New("it is responding, but the transfer has stalled")

// watchProgress monitors the attempt until ctx ends, and returns the reason to abort it. As with feeds, suspicion alone
// doesn't cause failover: the server must fail two health checks, and another server must then pass one.
func (a *transferAttempt) watchProgress(ctx context.Context) error {
	stuck := (stuckTimeout + time.Duration(a.size/stuckBytesPerSecond)*time.Second) << min(a.abandonedServers, 4)
	within := statusTimeout << min(a.abandonedServers, 4)
	for failed := 0; ; {
		if err := a.client.pause(ctx, healthCheckDelay/2); err != nil {
			return err
		}
		switch idle := a.idleTime(); {
		case idle >= stuck:
			return errStuck
		case idle < healthCheckDelay, a.isHealthy(ctx, within):
			failed = 0
		default:
			if failed++; failed >= 2 && a.anotherIsHealthy(ctx, within) && a.idleTime() >= healthCheckDelay {
				return errUnresponsive
			}
		}
	}
}

// isHealthy reports whether the attempt's server is running and knows a leader. On a slow connection, any byte received
// from the server counts as a response.
func (a *transferAttempt) isHealthy(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	before := a.received.Load().Bytes()
	r, err := a.target.AskStatus(ctx, a.conn)
	if err != nil {
		return a.received.Load().Bytes() != before
	}
	return r.GetLeader() != 0
}

func (a *transferAttempt) anotherIsHealthy(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var asking sync.WaitGroup
	var found atomic.Bool
	for _, address := range without(inspect(a.client, (*Client).fileServers), a.target.Address) {
		asking.Go(func() {
			if s := a.client.serverStatus(ctx, address); s.Err == nil && s.Leader != 0 {
				if !found.Swap(true) {
					a.responsiveServer.Store(&address)
				}
				cancel()
			}
		})
	}
	asking.Wait()
	return found.Load()
}

// fileServers returns the addresses of all servers, starting with the one that currently handles commands.
func (c *Client) fileServers() (list []string) {
	for i := range c.servers {
		list = append(list, c.servers[(c.machine.Server()+i)%len(c.servers)].address)
	}
	return append(list, c.spare...)
}

// awaitHello blocks until the client has received a hello, which lists the cluster's servers and limits.
func (c *Client) awaitHello(ctx context.Context) error {
	if inspect(c, func(c *Client) bool { return c.hello != nil && !c.dead }) {
		return nil
	}
	_, err := c.Ask(ctx, replica.Whoami{}, false)
	// A read has no side effects, so an unknown outcome is the same as not applied.
	if unknown, ok := errors.AsType[*UnknownError](err); ok {
		return &NotAppliedError{Code: string(session.Timeout), Cause: unknown.Cause}
	}
	return err
}

// pause waits for d. It returns an error early if ctx ends or the client is closed.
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
