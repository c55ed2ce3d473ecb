package realnet

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/adminsocket"
	"parley/realnet/wire"
)

// Servers tell each other which feature level they know when they link: see core/replica/levels.go. What a peer said is
// remembered with what else was seen of it, so it counts while that peer is down, and after a restart of this server.

// knows is the newest feature level that this server knows.
func (s *Server) knows() uint8 { return chat.NewestLevel - s.cfg.Tuning.Older }

// tells is what this server says of that. Who knows only the first level says nothing, as the first version does.
func (s *Server) tells() uint32 {
	if s.knows() == chat.FirstLevel {
		return 0
	}
	return uint32(s.knows())
}

// levelOf is what a server knows that said this. Who says nothing knows the first level.
func levelOf(told uint32) uint8 { return max(wire.Level(told), chat.FirstLevel) }

// mayJoin refuses a peer whose program does not know the level in force: it would stop at the next entry.
func (s *Server) mayJoin(id raft.ID, told uint32) error {
	if level := uint8(s.level.Load()); levelOf(told) < level {
		return &replica.OlderProgram{Level: level, Knows: levelOf(told), Where: NodeName(id)}
	}
	return nil
}

// hearLevel takes note of what a peer said, before the witness meets it: so both are written down at once, and an older
// version that was put back is not forgotten.
func (s *Server) hearLevel(id raft.ID, told uint32) {
	s.witness.knows(id, levelOf(told))
	s.post(happening{input: replica.Knows{Member: id, Level: levelOf(told)}})
}

// recallLevels tells the machine what is known of all members when this life begins.
func (l *loop) recallLevels() {
	l.step(replica.Knows{Member: l.home.ID, Level: l.knows()})
	for _, m := range l.roster.now().Servers {
		if level := l.witness.of(m.ID).Level; level != 0 && m.ID != l.home.ID {
			l.step(replica.Knows{Member: m.ID, Level: level})
		}
	}
}

// noteLevel lets those who link, and clients, see which level is in force.
func (l *loop) noteLevel() {
	if level := uint32(l.machine.Level()); level > l.level.Load() {
		l.level.Store(level)
		l.log.Info("feature level in force: older versions cannot take part any more", "level", level)
		for _, s := range l.conns {
			s.helloAgain()
		}
	}
}

// Upgrade implements the wire's Admin.
func (a *admin) Upgrade(ctx context.Context, _ *wire.UpgradeRequest) (*wire.UpgradeReply, error) {
	if _, err := a.server.askUntilDecided(ctx, replica.Require{Level: a.server.knows()}); err != nil {
		return nil, err
	}
	return &wire.UpgradeReply{Level: a.server.level.Load()}, nil
}

// askUntilDecided repeats a question until it is done, rejected or refused for lack of space, or says
// what keeps it from that.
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
			return r, status.Error(codes.FailedPrecondition, r.Why)
		case r.Code == string(replica.Differ):
			return r, status.Error(codes.FailedPrecondition,
				"the servers hold different data, and none is known to be right: parleyd condemn --help")
		}
		select {
		case <-again.C:
		case <-ctx.Done():
		}
	}
}

// askSelf asks the replica something that needs no device.
func (s *Server) askSelf(ctx context.Context, q replica.Query) (replica.Reply, error) {
	answer := make(chan replica.Reply, 1)
	s.post(happening{question: &replica.Call{Query: q}, answer: answer})
	select {
	case r := <-answer:
		return r, nil
	case <-s.over:
		return replica.Reply{}, status.Errorf(codes.Unavailable, "%s is stopping", NodeName(s.home.ID))
	case <-ctx.Done():
		return replica.Reply{}, status.Errorf(codes.Unavailable, "%s has no answer in time: is there a majority?",
			NodeName(s.home.ID))
	}
}

// UpgradeCluster asks the server that runs in dir to put its newest feature level in force, and gives the
// level that is.
func UpgradeCluster(ctx context.Context, dir string) (level uint32, err error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return 0, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Upgrade(ctx, &wire.UpgradeRequest{})
	if err != nil {
		return 0, adminError(err,
			errors.New("no answer in time: is there a majority? The new level may still come into force"))
	}
	return reply.GetLevel(), nil
}

// adminError says in plain words why a call on a server's socket failed; undecided is for one that got no answer.
func adminError(err, undecided error) error {
	switch status.Code(err) {
	case codes.Unimplemented:
		return errors.New("the server that runs there is still of an older version: end it, and start it with this one")
	case codes.DeadlineExceeded, codes.Unavailable:
		return undecided
	}
	return errors.New(status.Convert(err).Message())
}

// socketError is adminError for a connection that lasts: the server in dir may have ended since it began.
func socketError(ctx context.Context, dir string, err, undecided error) error {
	switch code := status.Code(err); {
	case code == codes.Canceled:
		return context.Canceled
	case code == codes.Unavailable && !adminsocket.IsOpen(ctx, dir):
		return fmt.Errorf("ask %s: %w", filepath.Join(dir, adminsocket.Name), ErrNotRunning)
	}
	return adminError(err, undecided)
}

// askFor makes a call for a client; false: ctx or the loop has ended.
func (s *Server) askFor(ctx context.Context, call replica.Call) (replica.Reply, bool) {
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
