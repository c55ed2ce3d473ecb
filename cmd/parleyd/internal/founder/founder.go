// Package founder performs the I/O for the cluster bootstrap state machine in internal/founding. It runs in an
// uninitialized data directory until that directory contains a server.
package founder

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
	"parley/internal/founding"
	"parley/realnet"
)

// Config describes one founder.
type Config struct {
	Dir               string
	Advertise, Listen string
	Founders          []string      // the addresses of all, in the same order everywhere; Advertise is one of them
	SecretFile        string        // without a secret, no cluster is founded
	Birth             realnet.Birth // the cluster to found, if this is the first founder
	Log               *slog.Logger
}

// shell belongs to the goroutine of Wait. Others use only its Config and its channels.
type shell struct {
	Config
	record  record
	machine founding.Machine
	started time.Time

	calls   chan call
	rounds  chan []reply // cap 1: there is one round at a time
	workers sync.WaitGroup

	askedAt   time.Time     // when the latest round began
	lastRound time.Duration // how long the previous round took, which sets the timeout of the next

	told   string // what the log has last said of the wait
	toldAt time.Time
}

// Wait returns when ctx ends, or when the directory holds a server: a founder, or one that another command has made.
func Wait(ctx context.Context, cfg Config) error {
	record, err := openRecord(cfg)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", cfg.Listen)
	if err != nil {
		return err
	}
	s := &shell{Config: cfg, record: record, started: time.Now(), calls: make(chan call), rounds: make(chan []reply, 1)}
	s.machine = founding.New(
		founding.Config{Place: s.place(), Founders: len(cfg.Founders), Cluster: cfg.Birth.Token()}, record.State)
	defer s.workers.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer listener.Close()
	s.workers.Go(func() { s.accept(ctx, listener) })
	return s.run(ctx)
}

func (c *Config) place() int { return slices.Index(c.Founders, c.Advertise) }

func (s *shell) run(ctx context.Context) (err error) {
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for err == nil && ctx.Err() == nil && !isComplete(s.Dir) {
		select {
		case <-ticker.C:
			err = s.tick(ctx)
		case replies := <-s.rounds:
			s.lastRound = time.Since(s.askedAt)
			s.tell(s.obstacle(replies))
			_, err = s.step(ctx, answersOf(replies))
		case c := <-s.calls:
			var answer founding.Answer
			answer, err = s.step(ctx, c.request)
			c.answer <- answer
		case <-ctx.Done():
		}
	}
	return err
}

func (s *shell) tick(ctx context.Context) error {
	// A single founder shows its secret to nobody, but needs it all the same.
	if len(s.Founders) == 1 {
		if _, err := readKey(s.SecretFile); err != nil {
			s.tell(err.Error())
			return nil
		}
	}
	_, err := s.step(ctx, founding.Tick{})
	return err
}

func (s *shell) step(ctx context.Context, in founding.Input) (founding.Answer, error) {
	var out founding.Output
	s.machine.Step(time.Since(s.started), in, &out)
	switch {
	case out.Save != nil:
		s.record.State = *out.Save
		if err := s.record.write(s.Dir); err != nil {
			return founding.Answer{}, err
		}
		return s.step(ctx, founding.Saved{})
	case out.Create != "":
		return founding.Answer{}, s.create(out.Create)
	case len(out.Requests) > 0:
		s.askedAt = time.Now()
		within := min(max(callWithin, 4*s.lastRound), slowCallWithin)
		s.workers.Go(func() { s.rounds <- s.askAll(ctx, out.Requests, within) })
	}
	return out.Answer, nil
}

func (s *shell) create(token string) error {
	birth, err := realnet.ParseToken(token)
	if err != nil {
		return fmt.Errorf("read the first founder's cluster: %w", err)
	}
	home := realnet.Home{Birth: birth, ID: raft.ID(s.place() + 1), Listen: s.Listen}
	if err := realnet.CreateHome(s.Dir, home, nil); err != nil {
		return err
	}
	s.Log.Info("founded a cluster; parleyd invite --admin prints the first invite", "node", realnet.NodeName(home.ID))
	return realnet.MakeKey(s.Dir)
}

// isComplete reports whether dir holds a server with its key, which is the last thing that a command makes there.
func isComplete(dir string) bool {
	keys, err := realnet.ReadKeys(dir)
	return err == nil && len(keys.Invitation(nil).Keys) > 0
}

// tell logs what the founder waits for: when that changes, and else once a minute.
func (s *shell) tell(why string) {
	if why != "" && (why != s.told || time.Since(s.toldAt) > time.Minute) {
		s.Log.Warn("this directory holds no server yet", "why", why)
		s.told = why
		s.toldAt = time.Now()
	}
}

// obstacle puts into words why a round has not led to a cluster, if it shows a reason.
func (s *shell) obstacle(replies []reply) (why string) {
	first := s.record.Volume
	if s.place() != 0 {
		first = replies[0].Volume
	}
	for _, r := range slices.Backward(replies) {
		switch {
		case r.Server && !s.record.hasBegun():
			return howToJoin(s.Advertise, replies)
		case first != 0 && cmp.Or(r.Promised, s.record.Promised, first) != first:
			return "the first founder lost its directory while the cluster was founded. " +
				"If a majority runs, replace the others. If not, empty the directories of all, and start them again"
		case r.err != nil:
			why = fmt.Sprintf("every founder must confirm that it is empty, and %s has not: %v", r.address, r.err)
		}
	}
	return why
}
