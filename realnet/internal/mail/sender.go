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
	// ShortTimeouts replaces SMTP's timeouts, which are minutes long, with short ones for connecting and for the
	// greeting. It is for a test whose context expires soon.
	ShortTimeouts bool
	// OnStep, if set, is told what the sender starts waiting for.
	OnStep func(awaits string)

	mu   sync.Mutex
	idle []*connection // most recently used last; never more than there were concurrent calls to Send
}

// maxEmailsPerConnection is Exim's default smtp_accept_queue_per_connection. Exim accepts further emails without an
// error, but holds them until its next queue run.
const maxEmailsPerConnection = 10

// Send makes one attempt to submit an email. It returns nil if the relay accepted the email.
func (s *Sender) Send(ctx context.Context, relay Relay, m Message) *Failure {
	data, err := m.encode(relay.From)
	if err != nil {
		return &Failure{Outcome: replica.MailDropped, Problem: "cannot encode the email"}
	}
	c, err := s.begin(ctx, relay)
	if err == nil {
		err = c.runExchanges(ctx, func() error { return c.deliver(m.To, data) })
	}
	if err != nil {
		return explainFailure(c.step, err, relay, m)
	}
	c.emailsSent++
	c.idleSince = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, c)
	return nil
}

// begin starts an SMTP transaction. The relay may have closed an idle connection, or may limit the number of emails
// per connection, so only a failure on a new connection counts.
func (s *Sender) begin(ctx context.Context, relay Relay) (*connection, error) {
	switch c := s.takeIdle(relay); {
	case c == nil:
	case c.emailsSent == maxEmailsPerConnection:
		c.quit() // before its replacement connects, because the relay may limit connections
	case c.runExchanges(ctx, c.beginTransaction) == nil:
		return c, nil
	}
	c := &connection{relay: relay, sender: s}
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
func (s *Sender) Check(ctx context.Context, relay Relay) *Failure {
	c := &connection{relay: relay, sender: s}
	if err := c.open(ctx); err != nil {
		return explainFailure(c.step, err, relay, Message{})
	}
	c.quit()
	return nil
}
