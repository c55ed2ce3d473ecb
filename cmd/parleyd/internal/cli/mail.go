package cli

import (
	"context"
	"errors"

	"parley/core/chat"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

// ErrMailUnconfirmed explains why a restored cluster sends no email.
var ErrMailUnconfirmed = errors.New("this cluster sends no email until its restore is confirmed")

// AskMail is like operator.QueryMail, but adds an exit code and a hint to any error.
func AskMail(ctx context.Context, data string, request *wire.MailRequest) (chat.MailRelay, *wire.MailReply, error) {
	if data == "" {
		return chat.MailRelay{}, nil, ErrNoData
	}
	relay, reply, err := operator.QueryMail(ctx, data, request)
	return relay, reply, ExplainCallError(ctx, data, err)
}

// RequireMail fails unless the cluster is configured and allowed to send email.
func RequireMail(ctx context.Context, data string) error {
	switch relay, reply, err := AskMail(ctx, data, &wire.MailRequest{}); {
	case err != nil:
		return err
	case !relay.IsOn():
		return ExplainRejection(&operator.RejectedError{Code: chat.MailOff})
	case reply.GetUnconfirmed():
		return Fail(ExitNo, ErrMailUnconfirmed,
			"if the old cluster has been shut down permanently, run "+DirOf(data).Command("parleyd confirm-restore"))
	}
	return nil
}
