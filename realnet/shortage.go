package realnet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"
	"time"

	"parley/core/store"
	"parley/internal/sys/host"
	"parley/realnet/internal/worker"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// This file classifies the errors that stop a server or prevent it from starting. Some are transient, such as a disk
// error or an exhausted resource, and are worth a restart. core/store/failure.go decides what happens for each
// class. Stores classify their own errors, and this file classifies all others.

// Judged wraps a transient error in a *store.Failure that says when to restart. It returns other errors, and those
// that are already classified, unchanged.
func Judged(err error) error {
	if err == nil || errors.As(err, new(*store.Failure)) || errors.As(err, new(*sqlite.Refused)) {
		return err
	}
	what, _ := serverdir.Shortage(err)
	switch {
	case what != "":
		return &store.Failure{Ending: store.AwaitRoom, Err: err}
	case errors.Is(err, syscall.EIO) || sqlite.Failed(err):
		return &store.Failure{Ending: store.TryAgain, Err: err}
	}
	return err
}

// WaitBeforeRestart logs err, which stopped the server in dir, and waits until a restart is worth trying, but at least for
// pause. It returns false if ctx is done first.
func WaitBeforeRestart(ctx context.Context, dir string, err error, pause time.Duration, log *slog.Logger) bool {
	what, remedy := serverdir.Shortage(err)
	if what == "" {
		log.Error("the server cannot read or write its data and will retry. The stored data is unchanged",
			"data", dir, "in", pause, "err", err)
		return rest(ctx, pause)
	}
	log.Error(fmt.Sprintf(
		"the server has paused, because it has run out of %s. No acknowledged data is lost. To fix this, %s. The server resumes automatically",
		what, remedy,
	),
		"data", dir, "err", err)
	if serverdir.DiskFull(err) {
		return waitForDiskSpace(ctx, dir, pause, log)
	}
	return rest(ctx, pause)
}

// waitForDiskSpace waits until dir has enough free space to restart a server that stopped with a DiskFull error, but at least
// for pause. It returns false if ctx is done first.
func waitForDiskSpace(ctx context.Context, dir string, pause time.Duration, log *slog.Logger) bool {
	s := newSpace(host.From(ctx).Store(), dir, 0, log)
	free, _, _ := s.disk.Space(dir)
	// Release reserved space however much is free, because that evidently wasn't enough.
	s.release(free)
	for rest(ctx, pause) {
		if free, _, err := s.disk.Space(dir); err != nil || free >= startNeeds {
			return true
		}
		pause = lookEvery
	}
	return false
}

// rest sleeps for pause. It returns false if ctx is done first.
func rest(ctx context.Context, pause time.Duration) bool { return worker.Sleep(ctx, pause) }
