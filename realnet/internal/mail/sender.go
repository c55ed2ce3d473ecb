// Package mail composes Parley's emails and submits them to an SMTP relay. The replica decides what to send and when to
// retry (core/replica/internal/mailer).
package mail

import (
	"context"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Relay is a relay's configuration together with this server's password for it.
type Relay struct {
	chat.MailRelay
	Password string
}

// Sender reuses connections between emails. It is safe for concurrent use, and the zero value is ready.
type Sender struct {
	mu   sync.Mutex
	idle []*connection // most recently used last; never more than there were concurrent calls to Send
}

// Timeout limits one attempt to send an email, including connecting.
const Timeout = 30 * time.Second

// Send makes one attempt to submit an email. It returns nil if the relay accepted the email.
func (s *Sender) Send(ctx context.Context, relay Relay, m Message) *Failure {
	data, err := m.encode(relay.From)
	if err != nil {
		return &Failure{Outcome: replica.MailDropped, Problem: "cannot encode the email"}
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	c, err := s.begin(ctx, relay)
	if err == nil {
		err = c.run(ctx, func() error { return c.deliver(m.To, data) })
	}
	if err != nil {
		return explainFailure(c.step, err, relay, m)
	}
	c.idleSince = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, c)
	return nil
}

// begin starts an SMTP transaction. The relay may have closed an idle connection, or may limit the number of emails
// per connection, so only a failure on a new connection counts.
func (s *Sender) begin(ctx context.Context, relay Relay) (*connection, error) {
	if c := s.takeIdle(relay); c != nil && c.run(ctx, c.beginTransaction) == nil {
		return c, nil
	}
	c := &connection{relay: relay}
	return c, c.open(ctx)
}

func (s *Sender) takeIdle(relay Relay) *connection {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.idle) > 0 {
		c := s.idle[len(s.idle)-1]
		s.idle = s.idle[:len(s.idle)-1]
		if c.relay == relay {
			return c
		}
		_ = c.socket.Close()
	}
	return nil
}

// CloseIdle closes the connections that have been idle for at least the given time.
func (s *Sender) CloseIdle(age time.Duration) {
	var closing sync.WaitGroup
	defer closing.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.idle) > 0 && time.Since(s.idle[0].idleSince) >= age {
		closing.Go(s.idle[0].quit)
		s.idle = s.idle[1:]
	}
}

// Check connects and authenticates to a relay without sending an email. It returns nil on success.
func Check(ctx context.Context, relay Relay) *Failure {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	c := &connection{relay: relay}
	if err := c.open(ctx); err != nil {
		return explainFailure(c.step, err, relay, Message{})
	}
	c.quit()
	return nil
}
