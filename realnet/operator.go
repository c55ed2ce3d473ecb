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

// ErrUndecided says that an operator's command got no answer. Giving it again is safe.
var ErrUndecided = errors.New("no answer in time: is there a majority? The command may still take effect")

// ErrBadPassword says that a new password was not taken.
var ErrBadPassword = errors.New("cannot set the password")

// RefusedError says that the cluster has refused an operator's command.
type RefusedError struct{ Code chat.Code }

func (e *RefusedError) Error() string { return "refused: " + string(e.Code) }

// Operate gives a command of an operator (chat.OperatorMay) to the server that runs in dir, leader or not, and waits
// until it is in force there. It puts the command's feature level in force first, up to chat.Rooms. Later levels wait
// for UpgradeCluster.
func Operate(ctx context.Context, dir string, cmd chat.Command) (chat.Result, error) {
	return operate(ctx, dir, cmd, "")
}

// ResetPassword is Operate for a new password. The server hashes it.
func ResetPassword(ctx context.Context, dir, name, password string) error {
	if err := wire.Check(nil, nil, &wire.Secrets{NewPassword: password}); err != nil { // no login could bring it
		return fmt.Errorf("%w: %w", ErrBadPassword, err)
	}
	_, err := operate(ctx, dir, chat.ResetPassword{Name: name}, password)
	return err
}

func operate(ctx context.Context, dir string, cmd chat.Command, password string) (chat.Result, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return chat.Result{}, err
	}
	defer cc.Close()
	answer, err := wire.NewAdminClient(cc).Operate(ctx,
		&wire.OperatorCommand{Command: chat.EncodeCommand(cmd), NewPassword: password})
	if _, reset := cmd.(chat.ResetPassword); reset && status.Code(err) == codes.InvalidArgument {
		return chat.Result{}, fmt.Errorf("%w: %s", ErrBadPassword, status.Convert(err).Message())
	}
	if err != nil {
		return chat.Result{}, adminError(err, ErrUndecided)
	}
	return resultOf(answer)
}

// resultOf reads the answer to an operator's command.
func resultOf(answer *wire.Reply) (chat.Result, error) {
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Code != "" {
		err = &RefusedError{chat.Code(r.Code)}
	}
	return r.Result, err
}

// CreateInvite has the server that runs in dir make an invite, and gives its code.
func CreateInvite(ctx context.Context, dir string, uses int, life time.Duration, admin bool) ([]byte, error) {
	code, cmd := trust.NewInvite(uses, life, admin)
	if _, err := Operate(ctx, dir, cmd); err != nil {
		return nil, err
	}
	return code, nil
}

// Operate implements the wire's Admin.
func (a *admin) Operate(ctx context.Context, w *wire.OperatorCommand) (*wire.Reply, error) {
	cmd, err := chat.DecodeCommand(w.GetCommand())
	if err != nil { // it comes from a later version
		return nil, status.Error(codes.Unimplemented, err.Error())
	}
	if cmd, err = a.server.complete(cmd, w.GetNewPassword()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	r, err := a.server.askUntilDecided(ctx, replica.Operate{Command: cmd})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// complete adds to an operator's command what the replica cannot compute: a password's hash, a link or the date.
func (s *Server) complete(cmd chat.Command, password string) (chat.Command, error) {
	switch c := cmd.(type) {
	case chat.MailInvite:
		return s.mailer.WithRandomLink(c), nil
	case chat.DeleteUser:
		c.Date = s.cfg.WallDate()
		return c, nil
	case chat.ResetPassword:
		switch {
		case s.settings.Load().OpenAuth:
			return nil, errors.New("this cluster has no passwords: its auth is open")
		case password == "":
			return nil, errors.New("it is empty")
		case tooShort(c, &wire.Secrets{NewPassword: password}, s.minPassword()):
			return nil, fmt.Errorf("it needs at least %d characters", s.minPassword())
		}
		return chat.SetPassword{Name: c.Name, Hash: s.cfg.Argon.hash(password)}, nil
	}
	return cmd, nil
}
