package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/store"
	"parley/internal/sys/adminsocket"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/offline"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// This file obtains the snapshot for a backup. It comes either from the running server, which asks a majority for the
// index that the snapshot must reach, or directly from the server's data directory.

// majorityTimeout is how long a server may take to hear from a majority. It is longer than an election.
const majorityTimeout = 5 * time.Second

const aloneCaveat = "Another server may have newer data, because no majority was contacted. Back up each remaining server.\n"

// fetch passes a snapshot of the server's rows to take. If the snapshot was read from the data directory, end describes
// where its log ends.
func (c *creation) fetch(
	ctx context.Context, home *serverdir.Home, scratch string, take offline.TakeSnapshot,
) (end string, err error) {
	fromFiles := func(caveat string) func(*offline.Whole) error {
		return func(w *offline.Whole) error {
			end = describeEnd(w.Home, offline.LogEnd(w.Found), w.Committed, "in the backup") + caveat
			defer ShowSnapshotProgress(ctx, c.data, scratch)()
			return w.Export(take)
		}
	}
	if c.alone && adminsocket.IsOpen(ctx, c.data) {
		err = offline.ReadWholeRunning(ctx, c.data, scratch, fromFiles(cli.Either(home.Alone(), "", aloneCaveat)))
		// A server that keeps writing has a majority, so request the snapshot from it instead.
		if !errors.Is(err, sqlite.ErrChanging) {
			return end, c.explainReadError(err)
		}
	}
	err = c.requestSnapshot(ctx, home, take)
	if cli.IsSnapshotOutOfSpace(err) {
		// A single server's files contain every acknowledged write, and operators want a backup before they erase data
		// to free space.
		if home.Alone() {
			err = offline.ReadWholeRunning(ctx, c.data, scratch, fromFiles(""))
			if !errors.Is(err, sqlite.ErrChanging) {
				return end, c.explainReadError(err)
			}
		}
		return "", cli.Fail(cli.ExitNo,
			fmt.Errorf("no backup was created: the disk of %s has no space for a copy of the database", c.data),
			"free up space there, or stop the server and run this command again, which needs no space on that disk")
	}
	// A scheduled backup must not lock the store, because the server may be restarting.
	if errors.Is(err, operator.ErrNotRunning) && !c.scheduled {
		err = c.explainReadError(offline.ReadWhole(ctx, c.data, scratch, fromFiles(whoHasMore(home))))
	}
	return end, err
}

// explainReadError adds advice to an error from reading the data directory. A disk-full error is left to the caller,
// which knows which disk is full.
func (c *creation) explainReadError(err error) error {
	if serverdir.DiskFull(err) {
		return err
	}
	return cli.ExplainDataError(c.data, err)
}

// requestSnapshot asks the running server for a snapshot and passes it to take. It gives up as soon as it is clear that
// the server can't provide one.
func (c *creation) requestSnapshot(ctx context.Context, home *serverdir.Home, take offline.TakeSnapshot) error {
	defer ShowSnapshotProgress(ctx, c.data, filepath.Join(c.data, "store"))()
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	ctx, cancel := context.WithTimeoutCause(ctx, status.BackupTimeout,
		c.unavailableError(home, fmt.Sprintf("did not send the backup within %v", status.BackupTimeout)))
	defer cancel()
	var arriving atomic.Bool
	watcher.Go(func() { giveUp(c.watchServer(ctx, home, &arriving)) })
	err := operator.TakeBackup(ctx, c.data, func(s store.Snapshot, from io.Reader) error {
		arriving.Store(true)
		return take(s, from)
	})
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// watchServer returns an error once the server can't provide a backup, or nil when ctx is done. A large snapshot can
// take minutes to start, so silence proves nothing. Instead it probes by reading the settings, which needs a majority
// just as a backup does.
func (c *creation) watchServer(ctx context.Context, home *serverdir.Home, arriving *atomic.Bool) error {
	for told := false; ; {
		begin := time.Now()
		probe, cancel := context.WithTimeout(ctx, majorityTimeout)
		_, err := operator.ReadSettings(probe, c.data)
		// Report only a slow failure. The snapshot request reports an immediate failure itself.
		late := err != nil && time.Since(begin) > majorityTimeout/2
		<-probe.Done()
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		if !late {
			continue
		}
		keys, _ := realnet.ReadKeys(c.data) // on error, any server key is accepted
		switch v := status.AskOne(ctx, home.Address(home.ID), keys); {
		case v.Health == "down":
			return c.unavailableError(home, "is running but not responding. Its process may be suspended, or its disk may be hung")
		case arriving.Load():
		case v.Leader == "":
			return c.unavailableError(home, "cannot reach a majority, so it may be missing acknowledged writes")
		case !told && !c.scheduled:
			told = true
			fmt.Fprintf(progress.From(ctx).Above(c.err),
				"waiting for %s to catch up with its leader; to back up its current data instead, pass --alone\n", v.Server.ID)
		}
	}
}

func (c *creation) unavailableError(home *serverdir.Home, why string) error {
	alone := cli.DirOf(c.data).Command("parleyd backup create " + shell.Path(c.file))
	if c.scratch != "" {
		alone += " --scratch " + shell.Path(c.scratch)
	}
	if c.recipients != nil {
		alone += " --recipient " + c.recipients.String()
	} else if c.unencrypted {
		alone += " --unencrypted"
	}
	return cli.Fail(cli.ExitNoServer, fmt.Errorf("no backup was created: %s %s", serverdir.NodeName(home.ID), why),
		"to back up only this server's data, without stopping it:  "+alone+" --alone")
}
