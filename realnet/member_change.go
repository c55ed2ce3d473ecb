package realnet

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/adminsocket"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// ChangeRejectedError is the error for a rejected membership change. Why gives the reason and the remedy.
type ChangeRejectedError struct{ Why string }

func (e *ChangeRejectedError) Error() string { return e.Why }

// Is reports the cause of the rejection, if it is ErrAwaitingFiles or ErrDisksFull. The leader sends nothing but the
// text, so these phrases are part of the protocol between servers.
func (e *ChangeRejectedError) Is(target error) bool {
	switch target {
	case ErrAwaitingFiles:
		return strings.Contains(e.Why, "must have all files first") || strings.Contains(e.Why, "folder of files")
	case ErrDisksFull:
		return strings.Contains(e.Why, "disks are full")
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
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	roster, err := wire.NewAdminClient(cc).Change(ctx, wire.EncodeChange(&replica.ChangeRequest{Change: c}))
	switch {
	case status.Code(err) == codes.FailedPrecondition:
		return nil, &ChangeRejectedError{status.Convert(err).Message()}
	case err != nil:
		return nil, adminError(err, ErrOutcomeUnknown)
	}
	return raft.DecodeMembers(roster.GetMembers())
}

// Change implements wire.AdminServer.
func (a *admin) Change(ctx context.Context, w *wire.ChangeRequest) (*wire.Roster, error) {
	r, err := wire.DecodeChange(w)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	return a.server.changeMembers(ctx, r.Change)
}

const (
	askAgain      = 50 * time.Millisecond
	changeTimeout = 8 * time.Second // extended while this server reaches a majority
	// obstacleGrace is how long the leader must keep reporting an obstacle before the change fails. A new leader hasn't
	// heard from any peer yet, so its first reports may be premature.
	obstacleGrace = 2 * time.Second
)

// changeMembers retries a membership change until it is rejected, or has taken effect and appears in this server's roster.
func (s *Server) changeMembers(ctx context.Context, c replica.Change) (*wire.Roster, error) {
	ctx, stop := extendWhile(ctx, changeTimeout, s.reachesMajority)
	defer stop()
	again := time.NewTicker(askAgain)
	defer again.Stop()
	for free := s.now(); ; <-again.C {
		r, err := s.askSelf(ctx, c)
		switch {
		case err != nil:
			return nil, err
		case r.Class == session.Applied && (c.Kind == replica.Lead || s.roster.now().Index >= r.Pos.Index):
			// Save the roster now, for tools that read it next. roster.run logs any failure.
			_ = s.roster.write()
			return s.roster.tell(), nil
		case r.Why == "":
			free = s.now()
		case r.Class == session.Rejected || s.now() >= free+obstacleGrace:
			return nil, status.Error(codes.FailedPrecondition, r.Why)
		}
	}
}

// IsServerRunning reports whether a server, even a frozen one, holds the admin socket in dir.
func IsServerRunning(dir string) bool { return adminsocket.IsOpen(context.Background(), dir) }
