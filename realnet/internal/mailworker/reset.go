package mailworker

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/realnet/internal/worker"
)

// Anyone can request a password reset, so a request must not reveal whether an account exists or flood the log with
// commands. Requests are rate-limited in fixed windows, per client network and per server, and are then processed in
// the background. Neither the result nor the response time depends on the account.

// RequestReset queues a password reset request from a client network, and returns false if it is rate-limited.
func (w *Worker) RequestReset(network, nameOrAddress string) (allowed bool) {
	return w.resets.add(network, strings.TrimSpace(nameOrAddress), w.host.Now())
}

// resetQueue rate-limits this server's password reset requests. The limit per account is replicated, in core/chat.
type resetQueue struct {
	pending chan string // account names or email addresses

	mu               sync.Mutex
	windowEnd        time.Duration
	requestsInWindow int
	byNetwork        map[string]int // requests in this window; has at most resetsPerServer entries
}

const (
	resetWindow      = 10 * time.Minute
	resetsPerNetwork = 10
	resetsPerServer  = 200
)

// add queues a request, and returns false if a limit has been reached or the queue is full.
func (q *resetQueue) add(network, nameOrAddress string, now time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now >= q.windowEnd {
		q.windowEnd = now + resetWindow
		q.requestsInWindow = 0
		q.byNetwork = map[string]int{}
	}
	if q.requestsInWindow >= resetsPerServer || q.byNetwork[network] >= resetsPerNetwork {
		return false
	}
	q.requestsInWindow++
	q.byNetwork[network]++
	select {
	case q.pending <- nameOrAddress:
		return true
	default: // the queue still holds an earlier window's requests, because there is no quorum
		return false
	}
}

// ServeResets processes queued password reset requests until ctx is done.
func (w *Worker) ServeResets(ctx context.Context) {
	const failed = "a password reset request failed"
	for {
		select {
		case nameOrAddress := <-w.resets.pending:
			if err := w.processReset(ctx, nameOrAddress); err != nil && w.logFilter.IsNews(failed, w.host.Now()) {
				w.host.Log().Warn(failed, "err", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// processReset submits a reset command for each eligible account with the given name or address.
func (w *Worker) processReset(ctx context.Context, nameOrAddress string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	requests, err := worker.Read(ctx, w.host, func(s *chat.State) []chat.RequestReset {
		return s.Mail().ResetRequests(nameOrAddress)
	})
	for _, request := range requests {
		err = errors.Join(err, w.host.Operate(ctx, w.WithRandomLink(request)))
	}
	return err
}
