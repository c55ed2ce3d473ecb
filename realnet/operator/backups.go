package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/server/longtask"
	"parley/realnet/offline"
	"parley/realnet/progress"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

// TakeBackup asks the server running in dir for a snapshot, and streams it to take.
func TakeBackup(ctx context.Context, dir string, take offline.TakeSnapshot) error {
	cc, err := dialUnchecked(ctx, dir) // a backup may wait for a server that is still starting
	if err != nil {
		return err
	}
	defer cc.Close()
	stream, err := wire.NewAdminClient(cc).Backup(ctx, &wire.BackupRequest{})
	if err != nil {
		return backupError(err)
	}
	first, err := stream.Recv()
	if err != nil {
		return backupError(err)
	}
	snap, err := wire.DecodeBackupHead(first.GetHead())
	if err != nil {
		return err
	}
	return take(snap, &backupReader{stream: stream})
}

// backupError converts the gRPC error with which a server declined to start a backup.
func backupError(err error) error {
	s := status.Convert(err)
	isFullOnVersion08 := s.Code() == codes.Internal && strings.Contains(s.Message(), "not enough disk space for a snapshot")
	if s.Code() == codes.ResourceExhausted || isFullOnVersion08 {
		return sqlite.ErrNoRoomForSnapshot
	}
	if s.Code() == codes.Canceled {
		return context.Canceled
	}
	return convertError(err, ErrNoMajority)
}

// backupReader reads the parts of a backup. Its caller must check that the snapshot is complete.
type backupReader struct {
	stream grpc.ServerStreamingClient[wire.BackupPart]
	unread []byte
}

func (r *backupReader) Read(b []byte) (int, error) {
	for len(r.unread) == 0 {
		part, err := r.stream.Recv()
		if errors.Is(err, io.EOF) {
			return 0, io.EOF
		} else if err != nil {
			return 0, fmt.Errorf("receive a backup: %w", err)
		}
		r.unread = part.GetData()
	}
	n := copy(b, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// A backup can take hours, so the request for one has no deadline. Instead the server reports its progress every
// second, and the caller gives up if those reports stop.
const backupProgressTimeout = time.Minute

// BackUpNow has the server running in dir take a backup as its scheduler would, and shows its progress on the context's
// progress line. The backup continues if ctx ends. If the server could not take one, the result says why.
func BackUpNow(ctx context.Context, dir string) (*wire.BackupResult, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	silence := time.AfterFunc(backupProgressTimeout, func() { giveUp(ErrNotResponding) })
	defer silence.Stop()

	line := progress.From(ctx)
	var shown *wire.Task
	endStep := func() {}
	defer func() { endStep() }()
	stream, err := wire.NewAdminClient(cc).BackUpNow(ctx, &wire.BackupRequest{})
	for err == nil {
		var reply *wire.BackUpNowReply
		if reply, err = stream.Recv(); reply.GetResult() != nil {
			return reply.GetResult(), nil
		}
		silence.Reset(backupProgressTimeout)
		step := reply.GetProgress()
		if step.GetName() != shown.GetName() || step.GetTotal() != shown.GetTotal() {
			endStep()
			endStep = line.Start(step.GetName(), step.GetTotal(), progress.Percent)
			shown = step
		}
		line.Set(step.GetDone())
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return nil, convertConnError(ctx, dir, err, errors.New("the server stopped before the backup was finished"))
}

// RelayProgress shows the progress of the returned context in the log and status of the server in dir, until end is
// called. It has no effect if that server is stopped.
func RelayProgress(ctx context.Context, dir, operation string) (_ context.Context, end func()) {
	line := progress.From(ctx)
	if line == nil {
		line = progress.Hidden()
	}
	ended := make(chan struct{})
	var relaying sync.WaitGroup
	relaying.Go(func() {
		for hasReported := false; ; hasReported = true {
			select {
			case <-time.After(longtask.RelayInterval):
			case <-ended:
				if hasReported {
					reportTask(ctx, dir, longtask.Report{})
				}
				return
			}
			r := line.Report()
			if r.Name != "" {
				r.Name = " (" + r.Name + ")"
			}
			r.Name = operation + r.Name
			reportTask(ctx, dir, r)
		}
	})
	return progress.NewContext(ctx, line), func() {
		close(ended)
		relaying.Wait()
	}
}

// reportTask ignores errors, because the operation does not depend on its progress being shown.
func reportTask(ctx context.Context, dir string, r longtask.Report) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if cc, err := dialUnchecked(ctx, dir); err == nil {
		defer cc.Close()
		_, _ = wire.NewAdminClient(cc).ReportTask(ctx,
			&wire.Task{Name: r.Name, Done: r.Done, Total: r.Total, LeftMs: r.Left.Milliseconds()})
	}
}
