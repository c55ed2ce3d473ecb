package realnet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"parley/core/store"
	"parley/internal/sys/host"
	"parley/realnet/internal/fdlimit"
	"parley/realnet/internal/worker"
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
	what, _ := Shortage(err)
	switch {
	case what != "":
		return &store.Failure{Ending: store.AwaitRoom, Err: err}
	case errors.Is(err, syscall.EIO) || sqlite.Failed(err):
		return &store.Failure{Ending: store.TryAgain, Err: err}
	}
	return err
}

// Shortage returns the exhausted resource that caused err and the remedy for the operator, or empty strings if err has
// another cause. The server waits out a shortage and resumes automatically.
func Shortage(err error) (what, remedy string) {
	switch {
	case errors.Is(err, syscall.EMFILE):
		return fmt.Sprintf("file descriptors (this process is limited to %d)", fdlimit.Current()),
			"raise the limit: ulimit -n, or LimitNOFILE= in its systemd unit"
	case errors.Is(err, syscall.ENFILE):
		return "system-wide file descriptors",
			"stop programs that have too many files open, or raise the limit: sysctl fs.file-max"
	case errors.Is(err, syscall.ENOMEM):
		return "memory", "stop other programs, or give the server more memory"
	case errors.Is(err, syscall.EDQUOT):
		return "disk quota", "raise the quota, or remove other files of that user"
	case errors.Is(err, syscall.ENOSPC) || sqlite.Full(err) || store.EndingOf(err) == store.AwaitRoom:
		return "disk space", "free some space"
	}
	return "", ""
}

// DiskFull reports whether err was caused by a full disk or an exceeded disk quota.
func DiskFull(err error) bool {
	what, _ := Shortage(err)
	others := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	return what != "" && !slices.ContainsFunc(others, func(o error) bool { return errors.Is(err, o) })
}

// WaitBeforeRestart logs err, which stopped the server in dir, and waits until a restart is worth trying, but at least for
// pause. It returns false if ctx is done first.
func WaitBeforeRestart(ctx context.Context, dir string, err error, pause time.Duration, log *slog.Logger) bool {
	what, remedy := Shortage(err)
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
	if DiskFull(err) {
		return WaitForDiskSpace(ctx, dir, pause, log)
	}
	return rest(ctx, pause)
}

// WaitForDiskSpace waits until dir has enough free space to restart a server that stopped with a DiskFull error, but at least
// for pause. It returns false if ctx is done first.
func WaitForDiskSpace(ctx context.Context, dir string, pause time.Duration, log *slog.Logger) bool {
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
