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

// RequestReset queues a password reset request from a network, and returns false if it is rate-limited.
func (m *Worker) RequestReset(network, nameOrAddress string) (allowed bool) {
	return m.resets.add(network, strings.TrimSpace(nameOrAddress), m.host.Now())
}

// resetQueue rate-limits this server's password reset requests. The limit per account is replicated, in core/chat.
type resetQueue struct {
	pending chan string // names or addresses

	mu        sync.Mutex
	windowEnd time.Duration
	total     int
	byNetwork map[string]int // has at most resetsPerServer entries
}

const (
	resetWindow      = 10 * time.Minute
	resetsPerNetwork = 10
	resetsPerServer  = 200
)

func (q *resetQueue) add(network, nameOrAddress string, now time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now >= q.windowEnd {
		q.windowEnd = now + resetWindow
		q.total = 0
		q.byNetwork = map[string]int{}
	}
	if q.total >= resetsPerServer || q.byNetwork[network] >= resetsPerNetwork {
		return false
	}
	q.total++
	q.byNetwork[network]++
	select {
	case q.pending <- nameOrAddress:
		return true
	default: // the cluster has had no quorum since an earlier window
		return false
	}
}

// ServeResets processes the queue until ctx ends.
func (m *Worker) ServeResets(ctx context.Context) {
	const failed = "a password reset request failed"
	for {
		select {
		case nameOrAddress := <-m.resets.pending:
			if err := m.requestReset(ctx, nameOrAddress); err != nil && m.logged.IsNews(failed, m.host.Now()) {
				m.host.Log().Warn(failed, "err", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (m *Worker) requestReset(ctx context.Context, nameOrAddress string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	requests, err := worker.Read(ctx, m.host, func(s *chat.State) []chat.RequestReset {
		return s.Mail().ResetRequests(nameOrAddress)
	})
	for _, request := range requests {
		err = errors.Join(err, m.host.Operate(ctx, m.WithRandomLink(request)))
	}
	return err
}
