package realnet

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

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
