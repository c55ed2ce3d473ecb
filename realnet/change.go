package realnet

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/adminsocket"
	"parley/realnet/wire"
)

// ChangeRefused says why the cluster does not change its members, and what to do.
type ChangeRefused struct{ Why string }

func (e *ChangeRefused) Error() string { return e.Why }

// ChangeMembers gives a change to the server that runs in dir, leader or not, and gives the members once it is in
// force. After ErrUndecided it can be given again.
func ChangeMembers(ctx context.Context, dir string, c replica.Change) (*raft.Members, error) {
	members, err := askChange(ctx, dir, c)
	if h, unknown := LoadHome(dir); err != nil && unknown == nil && c.Kind == replica.Remove {
		// A server that removes itself ends before it answers.
		if left := h.Configuration(); !slices.ContainsFunc(c.IDs, func(id raft.ID) bool { return !left.Removed(id) }) {
			return left, nil
		}
	}
	return members, err
}

func askChange(ctx context.Context, dir string, c replica.Change) (*raft.Members, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	roster, err := wire.NewAdminClient(cc).Change(ctx, wire.EncodeChange(&replica.ChangeRequest{Change: c}))
	switch {
	case status.Code(err) == codes.FailedPrecondition:
		return nil, &ChangeRefused{status.Convert(err).Message()}
	case err != nil:
		return nil, adminError(err, ErrUndecided)
	}
	return raft.DecodeMembers(roster.GetMembers())
}

// Change implements the wire's Admin.
func (a *admin) Change(ctx context.Context, w *wire.ChangeRequest) (*wire.Roster, error) {
	r, err := wire.DecodeChange(w)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	return a.server.change(ctx, r.Change)
}

const (
	askAgain     = 50 * time.Millisecond
	changeWithin = 8 * time.Second // extended while this server reaches a majority
	// obstacleFor is how long the leader has to name an obstacle before it counts: a new leader has heard nobody yet.
	obstacleFor = 2 * time.Second
)

// change repeats a change until it is in force, here too, or refused.
func (s *Server) change(ctx context.Context, c replica.Change) (*wire.Roster, error) {
	ctx, stop := extendWhile(ctx, changeWithin, s.reachesMajority)
	defer stop()
	again := time.NewTicker(askAgain)
	defer again.Stop()
	for free := s.now(); ; <-again.C {
		r, err := s.askSelf(ctx, c)
		switch {
		case err != nil:
			return nil, err
		case r.Class == session.Applied && (c.Kind == replica.Lead || s.roster.now().Index >= r.Pos.Index):
			_ = s.roster.write() // for tools that read it next; roster.run tells of a failure
			return s.roster.tell(), nil
		case r.Why == "":
			free = s.now()
		case r.Class == session.Rejected || s.now() >= free+obstacleFor:
			return nil, status.Error(codes.FailedPrecondition, r.Why)
		}
	}
}

// Runs says that a server holds the socket in dir, even a frozen one.
func Runs(dir string) bool { return adminsocket.IsOpen(context.Background(), dir) }
