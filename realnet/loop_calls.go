package realnet

import (
	"context"
	"math"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/realnet/serverdir"
)

// This file has the functions with which other goroutines call the replica or read its state. Only the event loop may
// touch the replica, so each of them posts a request to the event loop and waits for the result.

// askAgain is the delay before a call that failed transiently is retried.
const askAgain = 50 * time.Millisecond

// askSelf sends the replica a query that needs no device, and waits for the reply.
func (s *Server) askSelf(ctx context.Context, q replica.Query) (replica.Reply, error) {
	answer := make(chan replica.Reply, 1)
	s.post(happening{question: &replica.Call{Query: q}, answer: answer})
	select {
	case r := <-answer:
		return r, nil
	case <-s.over:
		return replica.Reply{}, status.Errorf(codes.Unavailable, "%s is stopping", serverdir.NodeName(s.home.ID))
	case <-ctx.Done():
		return replica.Reply{}, status.Errorf(codes.Unavailable, "%s timed out, possibly because most servers are down",
			serverdir.NodeName(s.home.ID))
	}
}

// queryUntilFinal retries a query until it is applied, rejected or fails for lack of disk space, and returns that
// reply. It returns a gRPC error if an older server or diverged data blocks the query, if ctx is done, or if the server
// stops.
func (s *Server) queryUntilFinal(ctx context.Context, q replica.Query) (replica.Reply, error) {
	again := time.NewTicker(100 * time.Millisecond)
	defer again.Stop()
	for {
		r, err := s.askSelf(ctx, q)
		switch {
		case err != nil:
			return r, err
		case r.Class == session.Applied || r.Class == session.Rejected || r.Code == string(replica.NoSpace):
			return r, nil
		case r.Code == string(replica.OlderServer):
			return r, status.Error(codes.OutOfRange, r.Why) // see operator.LevelError
		case r.Code == string(replica.Differ):
			return r, status.Error(codes.FailedPrecondition,
				"the servers' data differs, and it is not known which copy is correct. See parleyd condemn --help")
		}
		select {
		case <-again.C:
		case <-ctx.Done():
		}
	}
}

// callForClient sends the replica a call on behalf of a client, through the lower-priority client queue, and waits for
// the reply. It returns false if ctx is done or the event loop has exited.
func (s *Server) callForClient(ctx context.Context, call replica.Call) (replica.Reply, bool) {
	answer := make(chan replica.Reply, 1)
	s.said(happening{question: &call, answer: answer, arrived: s.now()})
	select {
	case r := <-answer:
		return r, true
	case <-s.over:
	case <-ctx.Done():
	}
	return replica.Reply{}, false
}

// callUntilFinal makes a call, retries it after transient failures, and returns the last reply.
func (s *Server) callUntilFinal(ctx context.Context, call replica.Call) replica.Reply {
	for {
		asked := s.now()
		r, ok := s.callForClient(ctx, call)
		if !ok {
			return replica.Reply{Class: session.Unknown, Code: string(replica.Unavailable)}
		}
		if !s.awaitRetry(ctx, &r, asked) {
			return r
		}
	}
}

// awaitRetry waits until a call that failed transiently should be retried. It returns false if r is not a transient
// failure or if there isn't enough time left.
func (s *Server) awaitRetry(ctx context.Context, r *replica.Reply, asked time.Duration) bool {
	switch replica.Code(r.Code) {
	case replica.Busy, replica.Rate, replica.Unavailable, replica.NotLeader:
		pause := max(time.Duration(r.AfterMs)*time.Millisecond, asked+askAgain-s.now())
		end, bounded := s.retryDeadline(ctx)
		if r.Class == session.Unknown {
			end, bounded = ctx.Deadline()
		}
		return (!bounded || time.Until(end) >= pause) && rest(ctx, pause)
	}
	return false
}

// readLinearizable performs a linearizable read: it waits for a read barrier, then calls read on the event loop's
// goroutine.
func readLinearizable[T any](ctx context.Context, s *Server, read func(*chat.State) T) (none T, err error) {
	for {
		if _, err := s.barrier(ctx); err != nil {
			return none, err
		}
		answer := make(chan T, 1)
		s.post(happening{reached: func() {
			defer close(answer)
			// If the replica has discarded its state since the barrier, send nothing, so that the read is retried.
			if s.machine.Settings() != (chat.Settings{}) {
				answer <- read(s.machine.Chat())
			}
		}})
		select {
		case v, ok := <-answer:
			if ok {
				return v, nil
			}
		case <-s.over: // the next barrier returns the error
		}
	}
}

// checkLocalState calls test on the event loop's goroutine with this server's state, which may be stale, and returns
// the result. It returns false if the replica has no state or the event loop has exited.
func (s *Server) checkLocalState(test func(*chat.State) bool) bool {
	answer := make(chan bool, 1)
	s.said(happening{reached: func() { answer <- s.machine.Settings() != (chat.Settings{}) && test(s.machine.Chat()) }})
	select {
	case holds := <-answer:
		return holds
	case <-s.over:
		return false
	}
}

// inspectReplica calls see with the replica and waits for it. see runs on the event loop's goroutine, or on the
// caller's once the event loop has exited.
func (s *Server) inspectReplica(see func(*replica.Machine)) {
	seen := make(chan struct{})
	s.post(happening{reached: func() {
		see(s.machine)
		close(seen)
	}})
	select {
	case <-seen:
	case <-s.over:
		see(s.machine)
	}
}

// hasAuditRecord reports whether the audit log has a matching record after a log index.
func (s *Server) hasAuditRecord(ctx context.Context, after uint64, matches func(chat.Action) bool) (bool, error) {
	if err := s.awaitStored(ctx); err != nil {
		return false, err
	}
	for before := uint64(math.MaxInt64); before > after; {
		page, err := s.store.Rows([]row.Range{chat.AuditLogRange(before, 500)})
		if err != nil {
			return false, status.Errorf(codes.Internal, "read the audit log: %v", err)
		}
		before = 0
		for _, r := range page.Sets[0] {
			action := chat.ActionOf(r)
			if action.Index > after && matches(action) {
				return true, nil
			}
			before = action.Index
		}
	}
	return false, nil
}
