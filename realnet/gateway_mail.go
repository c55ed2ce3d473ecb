package realnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// ErrBadUnsubscribe means that this cluster didn't issue an unsubscribe token for the account's current address.
var ErrBadUnsubscribe = errors.New("the unsubscribe link is invalid")

// Unsubscribe turns off missed-message emails for the address that received the token. It is safe to retry.
func (g *Gateway) Unsubscribe(ctx context.Context, token string) error {
	stop, ok := g.server.mailer.secret.ParseUnsubscribe(token)
	if !ok {
		return ErrBadUnsubscribe
	}
	email, err := readChat(ctx, g.server, func(s *chat.State) chat.Email { return s.Mail().Email(stop.Account) })
	switch {
	case err != nil, email.Off, email.Address == "": // replaying a token must not grow the log
		return err
	case email.Version != stop.Version:
		return ErrBadUnsubscribe
	}
	return g.server.mailer.operate(ctx, stop)
}

// RequestReset emails a password reset link to the eligible accounts with that name or address, and returns false if
// the client is rate-limited. The work happens in the background, so neither the result nor the response time depends
// on the name.
func (g *Gateway) RequestReset(from netip.Addr, nameOrAddress string) (allowed bool) {
	network := networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0)))
	return g.server.mailer.resets.add(network, strings.TrimSpace(nameOrAddress), g.server.now())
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

// serveResets processes the queue until ctx ends.
func (m *mailer) serveResets(ctx context.Context) {
	const failed = "a password reset request failed"
	for {
		select {
		case nameOrAddress := <-m.resets.pending:
			if err := m.requestReset(ctx, nameOrAddress); err != nil && m.logged.IsNews(failed, m.server.now()) {
				m.server.log.Warn(failed, "err", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (m *mailer) requestReset(ctx context.Context, nameOrAddress string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	requests, err := readChat(ctx, m.server, func(s *chat.State) []chat.RequestReset {
		return s.Mail().ResetRequests(nameOrAddress)
	})
	for _, request := range requests {
		err = errors.Join(err, m.operate(ctx, m.withLink(request, randomMailSeed)))
	}
	return err
}

func (m *mailer) operate(ctx context.Context, cmd chat.Command) error {
	r, err := m.server.askUntilDecided(ctx, replica.Operate{Command: cmd})
	if err == nil && r.Code != "" {
		return &RefusedError{chat.Code(r.Code)}
	}
	return err
}
