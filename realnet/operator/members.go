package operator

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// ChangeRejectedError is the error for a rejected membership change. Reason gives the cause and the remedy.
type ChangeRejectedError struct{ Reason string }

func (e *ChangeRejectedError) Error() string { return e.Reason }

// Is reports the cause of the rejection, if it is ErrAwaitingFiles or ErrDisksFull. The leader sends nothing but the
// text, so these phrases are part of the protocol between servers.
func (e *ChangeRejectedError) Is(target error) bool {
	switch target {
	case ErrAwaitingFiles:
		return strings.Contains(e.Reason, "must have all files first") || strings.Contains(e.Reason, "folder of files")
	case ErrDisksFull:
		return strings.Contains(e.Reason, "disks are full")
	}
	return false
}

// These are the causes of a ChangeRejectedError that a caller can act on.
var (
	ErrAwaitingFiles = errors.New("attachments must be replicated first")
	ErrDisksFull     = errors.New("too many disks are full")
)

// ChangeMembers submits a membership change to the server running in dir, which need not be the leader. It returns the
// members once the change has taken effect. It is safe to retry after ErrOutcomeUnknown.
func ChangeMembers(ctx context.Context, dir string, c replica.Change) (*raft.Members, error) {
	members, err := requestChange(ctx, dir, c)
	if h, unknown := serverdir.LoadHome(dir); err != nil && unknown == nil && c.Kind == replica.Remove {
		// A server that removes itself exits before it can respond, so check its directory for the outcome.
		if left := h.Configuration(); !slices.ContainsFunc(c.IDs, func(id raft.ID) bool { return !left.Removed(id) }) {
			return left, nil
		}
	}
	return members, err
}

func requestChange(ctx context.Context, dir string, c replica.Change) (*raft.Members, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	roster, err := wire.NewAdminClient(cc).Change(ctx, wire.EncodeChange(&replica.ChangeRequest{Change: c}))
	switch {
	case status.Code(err) == codes.FailedPrecondition:
		return nil, &ChangeRejectedError{status.Convert(err).Message()}
	case err != nil:
		return nil, convertError(err, ErrOutcomeUnknown)
	}
	return raft.DecodeMembers(roster.GetMembers())
}

// InviteServer asks the server running in dir to create a join token for one new server. If insteadOf isn't 0, the new
// server replaces that member.
func InviteServer(ctx context.Context, dir string, insteadOf raft.ID) (serverdir.JoinToken, error) {
	code := make([]byte, wire.InviteLen)
	rand.Read(code) // never fails
	if _, err := ChangeMembers(
		ctx, dir, replica.Change{Kind: replica.Invite, Ticket: serverdir.NewTicket(code, 1, insteadOf)},
	); err != nil {
		return serverdir.JoinToken{}, err
	}
	return serverdir.JoinTokenFor(dir, code)
}
