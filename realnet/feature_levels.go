package realnet

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// Servers exchange their newest supported feature level in the link handshake: see core/replica/feature_levels.go. Each
// peer's level is saved on disk (see witness), so it is still known while that peer is down and after this server
// restarts.
//
// This file also has the functions with which other goroutines call the replica, and the conversion of admin socket
// errors.

// knows returns the newest feature level that this server supports.
func (s *Server) knows() uint8 { return chat.NewestLevel - s.cfg.Tuning.Older }

// levelInForce returns the feature level that clients and peers are told. A server below chat.FloorLevel serves nobody
// until it has reached that level, so it already reports it.
func (s *Server) levelInForce() uint8 { return max(uint8(s.level.Load()), chat.FloorLevel) }

// mayJoin returns an error if a peer doesn't support the active feature level, because that peer would halt at the next
// entry.
func (s *Server) mayJoin(id raft.ID, told uint32) error {
	return requireLevel(id, told, s.levelInForce())
}

// requireLevel returns an error if a peer has announced a lower feature level than needed. Release 0.1 announces none.
func requireLevel(id raft.ID, told uint32, needed uint8) error {
	if knows := max(wire.Level(told), chat.FirstLevel); knows < needed {
		return &replica.OlderProgram{Level: needed, MaxLevel: knows, Where: serverdir.NodeName(id)}
	}
	return nil
}

// hearLevel records a peer's advertised level. It must be called before witness.meet, so that both are saved in one
// write and a downgrade of the peer isn't forgotten.
func (s *Server) hearLevel(id raft.ID, told uint32) {
	s.witness.knows(id, wire.Level(told))
	s.post(happening{input: replica.Knows{Member: id, Level: wire.Level(told)}})
}

// recallLevels gives the replica the last known feature level of every member at startup.
func (l *loop) recallLevels() {
	l.step(replica.Knows{Member: l.home.ID, Level: l.knows()})
	for _, m := range l.roster.now().Servers {
		if level := l.witness.of(m.ID).Level; level != 0 && m.ID != l.home.ID {
			l.step(replica.Knows{Member: m.ID, Level: level})
		}
	}
}

// noteLevel publishes an increase in the active feature level to link handshakes and to clients.
func (l *loop) noteLevel() {
	if level := uint32(l.machine.Level()); level > l.level.Load() {
		l.level.Store(level)
		l.log.Info("feature level activated; older versions can no longer join the cluster", "level", level)
		for _, s := range l.conns {
			s.helloAgain()
		}
	}
}

// Upgrade implements wire.AdminServer.
func (a *admin) Upgrade(ctx context.Context, _ *wire.UpgradeRequest) (*wire.UpgradeReply, error) {
	if _, err := a.server.askUntilDecided(ctx, replica.Require{Level: a.server.knows()}); err != nil {
		return nil, err
	}
	return &wire.UpgradeReply{Level: a.server.level.Load()}, nil
}

// askUntilDecided retries a query until it is applied, rejected or fails for lack of disk space, and returns that
// reply. It returns a gRPC error if an older server or diverged data blocks the query, if ctx is done, or if the server
// stops.
func (s *Server) askUntilDecided(ctx context.Context, q replica.Query) (replica.Reply, error) {
	again := time.NewTicker(100 * time.Millisecond)
	defer again.Stop()
	for {
		r, err := s.askSelf(ctx, q)
		switch {
		case err != nil:
			return r, err
		case r.Class == session.Applied || r.Class == session.Rejected || r.Code == string(replica.NoSpace):
			return r, nil
		case r.Code == string(replica.OlderServer):
			return r, status.Error(codes.OutOfRange, r.Why) // see LevelError
		case r.Code == string(replica.Differ):
			return r, status.Error(codes.FailedPrecondition,
				"the servers' data differs, and it is not known which copy is correct. See parleyd condemn --help")
		}
		select {
		case <-again.C:
		case <-ctx.Done():
		}
	}
}

// askSelf sends the replica a query that needs no device, and waits for the reply.
func (s *Server) askSelf(ctx context.Context, q replica.Query) (replica.Reply, error) {
	answer := make(chan replica.Reply, 1)
	s.post(happening{question: &replica.Call{Query: q}, answer: answer})
	select {
	case r := <-answer:
		return r, nil
	case <-s.over:
		return replica.Reply{}, status.Errorf(codes.Unavailable, "%s is stopping", serverdir.NodeName(s.home.ID))
	case <-ctx.Done():
		return replica.Reply{}, status.Errorf(codes.Unavailable, "%s timed out, possibly because most servers are down",
			serverdir.NodeName(s.home.ID))
	}
}

// callForClient sends the replica a call on behalf of a client, through the lower-priority client queue, and waits for
// the reply. It returns false if ctx is done or the loop has exited.
func (s *Server) callForClient(ctx context.Context, call replica.Call) (replica.Reply, bool) {
	answer := make(chan replica.Reply, 1)
	s.said(happening{question: &call, answer: answer, arrived: s.now()})
	select {
	case r := <-answer:
		return r, true
	case <-s.over:
	case <-ctx.Done():
	}
	return replica.Reply{}, false
}
