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
func (w *Worker) Unsubscribe(ctx context.Context, token string) error {
	cmd, ok := w.cfg.Secret.ParseUnsubscribe(token)
	if !ok {
		return ErrBadUnsubscribe
	}
	email, err := worker.Read(ctx, w.host, func(s *chat.State) chat.Email { return s.Mail().Email(cmd.Account) })
	switch {
	case err != nil, email.Off, email.Address == "": // a replayed token must not append to the log
		return err
	case email.Version != cmd.Version:
		return ErrBadUnsubscribe
	}
	return w.host.Operate(ctx, cmd)
}
