// Package bootstrapio performs the I/O for the cluster bootstrap state machine in internal/server/bootstrap. It runs in an
// uninitialized data directory until that directory contains a server.
package bootstrapio

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"parley/core/raft"
	"parley/internal/server/bootstrap"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// Config configures a founder, which is one of the initial servers of a new cluster before that cluster exists.
type Config struct {
	Dir               string
	Advertise, Listen string
	Founders          []string        // all founders' addresses, including Advertise; same order everywhere
	SecretFile        string          // shared secret; without it, no cluster is created
	Birth             serverdir.Birth // the cluster to create; used only by the first founder
	Log               *slog.Logger
}

// founderRunner performs the state machine's I/O. It is owned by the goroutine running Wait, and other goroutines use
// only its Config and channels.
type founderRunner struct {
	Config
	record  founderRecord
	machine bootstrap.Machine
	started time.Time

	calls   chan incomingCall
	rounds  chan []reply // capacity 1, because only one round runs at a time
	workers sync.WaitGroup

	roundStartedAt    time.Time
	lastRoundDuration time.Duration // determines the timeout of the next round

	loggedReason string // the reason for waiting that was last logged
	loggedAt     time.Time
}

// Wait runs the bootstrap protocol until ctx is done or the directory contains a server, whether created by this
// founder or by another command.
func Wait(ctx context.Context, cfg Config) error {
	record, err := openRecord(cfg)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", cfg.Listen)
	if err != nil {
		return err
	}
	s := &founderRunner{Config: cfg, record: record, started: time.Now(), calls: make(chan incomingCall),
		rounds: make(chan []reply, 1)}
	s.machine = bootstrap.New(
		bootstrap.Config{Place: s.founderIndex(), Founders: len(cfg.Founders), Cluster: cfg.Birth.Token()}, record.State)
	defer s.workers.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer listener.Close()
	s.workers.Go(func() { s.accept(ctx, listener) })
	return s.run(ctx)
}

func (c *Config) founderIndex() int { return slices.Index(c.Founders, c.Advertise) }

func (s *founderRunner) run(ctx context.Context) (err error) {
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for err == nil && ctx.Err() == nil && !isComplete(s.Dir) {
		select {
		case <-ticker.C:
			err = s.tick(ctx)
		case replies := <-s.rounds:
			s.lastRoundDuration = time.Since(s.roundStartedAt)
			s.logWaitReason(s.waitReason(replies))
			_, err = s.step(ctx, responsesOf(replies))
		case c := <-s.calls:
			var answer bootstrap.Response
			answer, err = s.step(ctx, c.request)
			c.answer <- answer
		case <-ctx.Done():
		}
	}
	return err
}

func (s *founderRunner) tick(ctx context.Context) error {
	// The only initial server of a cluster never presents the shared bootstrap secret to a peer, but must still have
	// one.
	if len(s.Founders) == 1 {
		if _, err := readKey(s.SecretFile); err != nil {
			s.logWaitReason(err.Error())
			return nil
		}
	}
	_, err := s.step(ctx, bootstrap.Tick{})
	return err
}

func (s *founderRunner) step(ctx context.Context, in bootstrap.Input) (bootstrap.Response, error) {
	var out bootstrap.Output
	s.machine.Step(time.Since(s.started), in, &out)
	switch {
	case out.Save != nil:
		s.record.State = *out.Save
		if err := s.record.write(s.Dir); err != nil {
			return bootstrap.Response{}, err
		}
		return s.step(ctx, bootstrap.Saved{})
	case out.Create != "":
		return bootstrap.Response{}, s.create(out.Create)
	case len(out.Requests) > 0:
		s.roundStartedAt = time.Now()
		within := min(max(callTimeout, 4*s.lastRoundDuration), maxCallTimeout)
		s.workers.Go(func() { s.rounds <- s.callAll(ctx, out.Requests, within) })
	}
	return out.Response, nil
}

func (s *founderRunner) create(token string) error {
	birth, err := serverdir.ParseToken(token)
	if err != nil {
		return fmt.Errorf("read the first founder's cluster: %w", err)
	}
	home := serverdir.Home{Birth: birth, ID: raft.ID(s.founderIndex() + 1), Listen: s.Listen}
	if err := serverdir.CreateHome(s.Dir, home, nil); err != nil {
		return err
	}
	s.Log.Info("created a cluster. To create the first invite, run parleyd invite --admin", "node", serverdir.NodeName(home.ID))
	return serverdir.MakeKey(s.Dir)
}

// isComplete reports whether dir contains a server and its key. The key is the last thing that any command creates
// there.
func isComplete(dir string) bool {
	keys, err := realnet.ReadKeys(dir)
	return err == nil && len(keys.Invitation(nil).Keys) > 0
}

// logWaitReason logs why the founder is waiting, whenever the reason changes and otherwise once a minute.
func (s *founderRunner) logWaitReason(why string) {
	if why != "" && (why != s.loggedReason || time.Since(s.loggedAt) > time.Minute) {
		s.Log.Warn("waiting to create or join a cluster", "why", why)
		s.loggedReason = why
		s.loggedAt = time.Now()
	}
}

// waitReason explains why a round of the bootstrap protocol didn't create a cluster, or returns "" if the replies show
// no reason.
func (s *founderRunner) waitReason(replies []reply) (why string) {
	first := s.record.Volume
	if s.founderIndex() != 0 {
		first = replies[0].Volume
	}
	for _, r := range slices.Backward(replies) {
		switch {
		case r.Server && !s.record.hasBegun():
			return joinAdvice(s.Advertise, replies)
		case first != 0 && cmp.Or(r.Promised, s.record.Promised, first) != first:
			return "the first founder lost its directory while the cluster was being created. If a majority is running, replace the others. If not, empty the directories of all, and start them again"
		case r.err != nil:
			why = fmt.Sprintf("every founder must confirm that it is empty, and %s has not: %v", r.address, r.err)
		}
	}
	return why
}
