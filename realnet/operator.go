package realnet

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// ErrUndecided says that an operator's command got no answer. Giving it again is safe.
var ErrUndecided = errors.New("no answer in time: is there a majority? The command may still take effect")

// RefusedError says that the cluster has refused an operator's command.
type RefusedError struct{ Code chat.Code }

func (e *RefusedError) Error() string { return "refused: " + string(e.Code) }

// Operate gives a command of an operator (chat.OperatorMay) to the server that runs in dir, leader or not, and waits until it is
// in force there. It puts the command's feature level in force first.
func Operate(ctx context.Context, dir string, cmd chat.Command) (chat.Result, error) {
	cc, err := dialAdmin(dir)
	if err != nil {
		return chat.Result{}, err
	}
	defer cc.Close()
	answer, err := wire.NewAdminClient(cc).Operate(ctx, &wire.OperatorCommand{Command: chat.EncodeCommand(cmd)})
	if err != nil {
		return chat.Result{}, adminError(err, ErrUndecided)
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Code != "" {
		err = &RefusedError{chat.Code(r.Code)}
	}
	return r.Result, err
}

// CreateInvite has the server that runs in dir make an invite, and gives its code.
func CreateInvite(ctx context.Context, dir string, uses int, life time.Duration, admin bool) ([]byte, error) {
	code, cmd := NewInvite(uses, life, admin)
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
	r, err := a.server.askUntilDecided(ctx, replica.Operate{Command: cmd})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}
