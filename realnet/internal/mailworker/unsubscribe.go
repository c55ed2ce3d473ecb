package mailworker

import (
	"context"
	"errors"

	"parley/core/chat"
	"parley/realnet/internal/worker"
)

// ErrBadUnsubscribe means that this cluster didn't issue an unsubscribe token for the account's current address.
var ErrBadUnsubscribe = errors.New("the unsubscribe link is invalid")

// Unsubscribe turns off missed-message emails for the address that received the token. It is safe to retry.
func (m *Worker) Unsubscribe(ctx context.Context, token string) error {
	stop, ok := m.cfg.Secret.ParseUnsubscribe(token)
	if !ok {
		return ErrBadUnsubscribe
	}
	email, err := worker.Read(ctx, m.host, func(s *chat.State) chat.Email { return s.Mail().Email(stop.Account) })
	switch {
	case err != nil, email.Off, email.Address == "": // replaying a token must not grow the log
		return err
	case email.Version != stop.Version:
		return ErrBadUnsubscribe
	}
	return m.host.Operate(ctx, stop)
}
