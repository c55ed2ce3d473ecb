package verbs

import (
	"context"
	"slices"
	"sync"
	"time"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// A restored cluster has new keys, and a command reads the keys only when it starts. watch waits out any outage, so it
// has to notice when the servers are back but can never be accepted.

const keyCheckInterval = 2 * time.Second

// untilKeysChange calls run, and stops it with an error if the only servers that respond have unexpected keys. It checks
// them only while isCutOff returns true.
func untilKeysChange(ctx context.Context, s *cluster.Session, isCutOff func() bool, run func(context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	var changed *problem.Error
	var checker sync.WaitGroup
	checker.Go(func() {
		defer stop()
		for changed == nil {
			select {
			case <-time.After(keyCheckInterval):
			case <-ctx.Done():
				return
			}
			if isCutOff() {
				changed = changedKey(ctx, s)
			}
		}
	})
	err := run(ctx)
	stop()
	checker.Wait()
	if changed != nil {
		return changed
	}
	return err
}

func changedKey(ctx context.Context, s *cluster.Session) *problem.Error {
	ctx, cancel := context.WithTimeout(ctx, keyCheckInterval)
	defer cancel()
	servers := s.Link.Status(ctx)
	i := slices.IndexFunc(servers, func(server client.ServerStatus) bool { return problem.IsKeyMismatch(server.Err) })
	if i < 0 || slices.ContainsFunc(servers, func(server client.ServerStatus) bool { return server.Err == nil }) {
		return nil
	}
	return problem.Obstacle(servers[i].Err)
}
