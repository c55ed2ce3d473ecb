package realnet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"parley/core/replica"
	"parley/internal/host"
	"parley/realnet/internal/fdlimit"
	"parley/realnet/internal/worker"
	"parley/realnet/sqlite"
)

// What ended a server, or kept it from starting, may be over soon: a disk does not answer, or something has run out.
// core/replica/ending.go decides what follows; a store says which of these it met, and here it is said for all else.

// Judged gives err its ending.
func Judged(err error) error {
	if err == nil || errors.As(err, new(*replica.Failure)) || errors.As(err, new(*sqlite.Refused)) {
		return err
	}
	what, _ := Shortage(err)
	switch {
	case what != "":
		return &replica.Failure{Ending: replica.AwaitRoom, Err: err}
	case errors.Is(err, syscall.EIO) || sqlite.Failed(err):
		return &replica.Failure{Ending: replica.TryAgain, Err: err}
	}
	return err
}

// Shortage says what has run out, if err means that, and what a person can do. A server waits, and goes on by itself.
func Shortage(err error) (what, remedy string) {
	switch {
	case errors.Is(err, syscall.EMFILE):
		return fmt.Sprintf("file descriptors: this process may have %d", fdlimit.Current()),
			"raise the limit: ulimit -n, or LimitNOFILE= in its systemd unit"
	case errors.Is(err, syscall.ENFILE):
		return "file descriptors of the whole system",
			"stop programs that have too many files open, or raise the limit: sysctl fs.file-max"
	case errors.Is(err, syscall.ENOMEM):
		return "memory", "stop other programs, or give the server more memory"
	case errors.Is(err, syscall.EDQUOT):
		return "the quota of its user on the disk", "raise the quota, or remove other files of that user"
	case errors.Is(err, syscall.ENOSPC) || sqlite.Full(err) || replica.EndingOf(err) == replica.AwaitRoom:
		return "room on the disk", "make room there"
	}
	return "", ""
}

// DiskFull says that something ended, or did not begin, because there was no room on a disk.
func DiskFull(err error) bool {
	what, _ := Shortage(err)
	others := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	return what != "" && !slices.ContainsFunc(others, func(o error) bool { return errors.Is(err, o) })
}

// AwaitAgain waits, at least for pause, until it is worth trying to start the server in dir again that ended with err,
// and tells the log why. False: ctx ended before.
func AwaitAgain(ctx context.Context, dir string, err error, pause time.Duration, log *slog.Logger) bool {
	what, remedy := Shortage(err)
	if what == "" {
		log.Error("the server cannot read or write its data, and tries again. What it holds is not touched",
			"data", dir, "in", pause, "err", err)
		return rest(ctx, pause)
	}
	log.Error(fmt.Sprintf(
		"the server waits, because it has run out of %s. Nothing acknowledged is lost; %s, and it goes on by itself",
		what, remedy,
	),
		"data", dir, "err", err)
	if DiskFull(err) {
		return AwaitRoom(ctx, dir, pause, log)
	}
	return rest(ctx, pause)
}

// AwaitRoom waits until a server that ended with DiskFull can start in dir again, and at least for pause.
// False: ctx ended before.
func AwaitRoom(ctx context.Context, dir string, pause time.Duration, log *slog.Logger) bool {
	s := newSpace(host.From(ctx).Store(), dir, 0, log)
	free, _, _ := s.disk.Space(dir)
	s.release(free) // however much that is, it was too little
	for rest(ctx, pause) {
		if free, _, err := s.disk.Space(dir); err != nil || free >= startNeeds {
			return true
		}
		pause = lookEvery
	}
	return false
}

func rest(ctx context.Context, pause time.Duration) bool { return worker.Sleep(ctx, pause) }
