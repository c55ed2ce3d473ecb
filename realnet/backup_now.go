package realnet

import (
	"context"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"parley/internal/server/longtask"
	"parley/realnet/wire"
)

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
