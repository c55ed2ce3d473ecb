package realnet

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"parley/internal/server/longtask"
	"parley/realnet/progress"
	"parley/realnet/wire"
)

// A backup can take hours, so the request for one has no deadline. Instead the server reports its progress every
// second, and the caller gives up if those reports stop.
const backupSilenceLimit = time.Minute

// BackUpNow has the server running in dir take a scheduled backup, and shows its progress on the context's progress
// line. The backup continues if ctx ends. If the server could not take one, the result says why.
func BackUpNow(ctx context.Context, dir string) (*wire.BackupResult, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	silence := time.AfterFunc(backupSilenceLimit, func() { giveUp(ErrNotAnswering) })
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
		silence.Reset(backupSilenceLimit)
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
	return nil, socketError(ctx, dir, err, errors.New("the server stopped before the backup was finished"))
}

// BackUpNow implements wire.AdminServer.
func (a *admin) BackUpNow(_ *wire.BackupRequest, stream grpc.ServerStreamingServer[wire.BackUpNowReply]) error {
	result := &wire.BackupResult{Error: "this server has no backup scheduler"}
	if take := a.server.cfg.BackUpNow; take != nil {
		ctx, stop := context.WithCancel(stream.Context())
		var reporting sync.WaitGroup
		reporting.Go(func() {
			for rest(ctx, time.Second) {
				_ = stream.Send(&wire.BackUpNowReply{Progress: a.server.backupProgress()}) // a failure ends ctx
			}
		})
		var err error
		result, err = take(ctx)
		stop()
		reporting.Wait()
		if err != nil {
			return err
		}
	}
	return stream.Send(&wire.BackUpNowReply{Result: result})
}

func (s *Server) backupProgress() *wire.Task {
	for _, r := range s.tasks.Reports() {
		if strings.HasPrefix(r.Name, longtask.Backup) {
			return encodeTask(r)
		}
	}
	return &wire.Task{Name: longtask.Backup}
}
