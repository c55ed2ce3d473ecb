package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/adminsocket"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// ErrNotRunning means that no server has opened the admin socket in the data directory.
var ErrNotRunning = errors.New("the server is not running")

// ErrNotResponding means that a server holds the admin socket but doesn't respond. The command was not sent.
var ErrNotResponding = errors.New("the server is running but not responding; nothing was changed")

// ErrNoMajority means that an operator's call timed out, usually because the cluster has no quorum.
var ErrNoMajority = worker.ErrNoMajority

// ErrOutcomeUnknown means that an operator's command got no response, so its outcome is unknown. It is safe to retry.
var ErrOutcomeUnknown = fmt.Errorf("%w. The command may still take effect", ErrNoMajority)

// ErrBadPassword means that a new password was rejected.
var ErrBadPassword = errors.New("cannot set the password")

// RejectedError means that the cluster rejected an operator's command.
type RejectedError struct{ Code chat.Code }

func (e *RejectedError) Error() string { return "refused: " + string(e.Code) }

// LevelError means that an operator's command needs a feature level that is not active, or cannot be activated yet.
type LevelError struct{ Reason string }

func (e *LevelError) Error() string { return e.Reason }

// convertError converts a gRPC error from the admin socket to an error for the operator. It returns noResponse if there
// was no response.
func convertError(err, noResponse error) error {
	switch status.Code(err) {
	case codes.Unimplemented:
		return errors.New("the running server is too old for this command; restart it with this version")
	case codes.OutOfRange:
		return &LevelError{status.Convert(err).Message()}
	case codes.DeadlineExceeded, codes.Unavailable:
		return noResponse
	}
	return errors.New(status.Convert(err).Message())
}

// convertConnError is like convertError for a long-lived connection, during which the server in dir may have exited.
func convertConnError(ctx context.Context, dir string, err, noResponse error) error {
	switch code := status.Code(err); {
	case code == codes.Canceled:
		return context.Canceled
	case code == codes.Unavailable && !adminsocket.IsOpen(ctx, dir):
		return ErrNotRunning
	}
	return convertError(err, noResponse)
}

// decodeReply decodes the reply to an operator's command. A rejection becomes a *RejectedError.
func decodeReply(answer *wire.Reply) (replica.Reply, error) {
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Code != "" {
		err = &RejectedError{chat.Code(r.Code)}
	}
	return r, err
}

// transferError converts a transfer's error reply to an error, which is a *RejectedError unless the failure is
// transient.
func transferError(ctx context.Context, dir string, r *wire.Reply) error {
	var err error = &RejectedError{chat.Code(r.GetCode())}
	if r.GetClass() != wire.Class_CLASS_REJECTED && r.GetCode() != string(replica.NoSpace) {
		err = errors.New(r.GetCode())
		if !adminsocket.IsOpen(ctx, dir) {
			err = ErrNotRunning
		}
	}
	if more := cmp.Or(r.GetWhy(), r.GetResult().GetLabel()); more != "" {
		return fmt.Errorf("%w (%s)", err, more)
	}
	return err
}
