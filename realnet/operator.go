package realnet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// ErrOutcomeUnknown means that an operator's command got no response, so its outcome is unknown. It is safe to retry.
var ErrOutcomeUnknown = fmt.Errorf("%w. The command may still take effect", ErrNoMajority)

// ErrBadPassword means that a new password was rejected.
var ErrBadPassword = errors.New("cannot set the password")

// RefusedError means that the cluster rejected an operator's command.
type RefusedError struct{ Code chat.Code }

func (e *RefusedError) Error() string { return "refused: " + string(e.Code) }

// Operate submits an operator command (see chat.IsOperatorCommand) to the server running in dir, which need not be the
// leader, and waits until that server has applied it.
func Operate(ctx context.Context, dir string, cmd chat.Command) (chat.Result, error) {
	r, err := ChangeAccess(ctx, dir, cmd)
	return r.Result, err
}

// ChangeAccess is like Operate, but returns the whole response, which lists what the command has stopped.
func ChangeAccess(ctx context.Context, dir string, cmd chat.Command) (replica.Reply, error) {
	return operate(ctx, dir, cmd, "")
}

// ResetPassword sets an account's password as an operator. The server computes the hash.
func ResetPassword(ctx context.Context, dir, name, password string) error {
	_, err := ResetPasswordWith(ctx, dir, chat.ResetPassword{Name: name}, password)
	return err
}

// ResetPasswordWith is like ResetPassword, but takes the whole command, which can keep what the account has created. It
// returns what has stopped.
func ResetPasswordWith(ctx context.Context, dir string, cmd chat.ResetPassword, password string) (*chat.StopList, error) {
	// Reject a password that a sign-in request couldn't carry.
	if err := wire.Check(nil, nil, &wire.Secrets{NewPassword: password}); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPassword, err)
	}
	r, err := operate(ctx, dir, cmd, password)
	return r.Stopped, err
}

func operate(ctx context.Context, dir string, cmd chat.Command, password string) (replica.Reply, error) {
	cc, err := dialAdmin(ctx, dir)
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
		return replica.Reply{}, adminError(err, ErrOutcomeUnknown)
	}
	return replyOf(answer)
}

// replyOf decodes the reply to an operator's command. A rejection becomes a *RefusedError.
func replyOf(answer *wire.Reply) (replica.Reply, error) {
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Code != "" {
		err = &RefusedError{chat.Code(r.Code)}
	}
	return r, err
}

// CreateInvite asks the server running in dir to create an invite, and returns its code.
func CreateInvite(ctx context.Context, dir string, uses int, life time.Duration, admin bool) ([]byte, error) {
	code, cmd := trust.NewInvite(uses, life, admin)
	if _, err := Operate(ctx, dir, cmd); err != nil {
		return nil, err
	}
	return code, nil
}

// Operate implements wire.AdminServer.
func (a *admin) Operate(ctx context.Context, w *wire.OperatorCommand) (*wire.Reply, error) {
	cmd, err := chat.DecodeCommand(w.GetCommand())
	if err != nil { // the command is from a newer version
		return nil, status.Error(codes.Unimplemented, err.Error())
	}
	if cmd, err = a.server.completeCommand(cmd, w.GetNewPassword()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	r, err := a.server.askUntilDecided(ctx, replica.Operate{Command: cmd})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// completeCommand fills in the parts of an operator's command that the deterministic replica can't compute: a password
// hash, a random link or the current date.
func (s *Server) completeCommand(cmd chat.Command, password string) (chat.Command, error) {
	switch c := cmd.(type) {
	case chat.MailInvite, chat.ResendInvite:
		return s.mailer.WithRandomLink(c), nil
	case chat.DeleteUser:
		c.Date = s.cfg.WallDate()
		return c, nil
	case chat.ResetPassword:
		switch {
		case s.settings.Load().OpenAuth:
			return nil, errors.New("this cluster doesn't use passwords, because it was created with --auth open")
		case password == "":
			return nil, errors.New("it is empty")
		case tooShort(c, &wire.Secrets{NewPassword: password}, s.minPassword()):
			return nil, fmt.Errorf("it needs at least %d characters", s.minPassword())
		}
		return chat.SetPassword{Name: c.Name, Hash: s.cfg.Argon.hash(password), Keep: c.Keep}, nil
	}
	return cmd, nil
}
