package operator

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Operate submits an operator command (see chat.IsOperatorCommand) to the server running in dir, which need not be the
// leader, and waits until that server has applied it.
func Operate(ctx context.Context, dir string, cmd chat.Command) (chat.Result, error) {
	r, err := OperateWithReply(ctx, dir, cmd)
	return r.Result, err
}

// OperateWithReply is like Operate, but returns the whole response, which lists the bots, webhooks and other items that
// the command has stopped.
func OperateWithReply(ctx context.Context, dir string, cmd chat.Command) (replica.Reply, error) {
	return operate(ctx, dir, cmd, "")
}

// ResetPassword sets an account's password as an operator. The server computes the hash.
func ResetPassword(ctx context.Context, dir, name, password string) error {
	_, err := ResetPasswordWith(ctx, dir, chat.ResetPassword{Name: name}, password)
	return err
}

// ResetPasswordWith is like ResetPassword, but takes the whole command, which can keep what the account has created. It
// returns the bots, webhooks and other items that the reset has stopped.
func ResetPasswordWith(ctx context.Context, dir string, cmd chat.ResetPassword, password string) (*chat.StopList, error) {
	// Reject a password that a sign-in request couldn't carry.
	if err := wire.Check(nil, nil, &wire.Secrets{NewPassword: password}); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPassword, err)
	}
	r, err := operate(ctx, dir, cmd, password)
	return r.Stopped, err
}

func operate(ctx context.Context, dir string, cmd chat.Command, password string) (replica.Reply, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return replica.Reply{}, err
	}
	defer cc.Close()
	answer, err := wire.NewAdminClient(cc).Operate(ctx,
		&wire.OperatorCommand{Command: chat.EncodeCommand(cmd), NewPassword: password})
	if _, reset := cmd.(chat.ResetPassword); reset && status.Code(err) == codes.InvalidArgument {
		return replica.Reply{}, fmt.Errorf("%w: %s", ErrBadPassword, status.Convert(err).Message())
	}
	if err != nil {
		return replica.Reply{}, convertError(err, ErrOutcomeUnknown)
	}
	return decodeReply(answer)
}

// CreateInvite asks the server running in dir to create an invite, and returns its code.
func CreateInvite(ctx context.Context, dir string, uses int, life time.Duration, admin bool) ([]byte, error) {
	code, cmd := trust.NewInvite(uses, life, admin)
	if _, err := Operate(ctx, dir, cmd); err != nil {
		return nil, err
	}
	return code, nil
}

// UpgradeCluster asks the server running in dir to activate its newest feature level, and returns the active level.
func UpgradeCluster(ctx context.Context, dir string) (level uint32, err error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return 0, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Upgrade(ctx, &wire.UpgradeRequest{})
	if err != nil {
		return 0, convertError(err, ErrOutcomeUnknown)
	}
	return reply.GetLevel(), nil
}
