package realnet

import (
	"context"
	"sync"
	"time"

	"parley/internal/server/longtask"
	"parley/realnet/progress"
	"parley/realnet/wire"
)

// describeTasks adds the server's long operations to its status.
func (s *Server) describeTasks(reply *wire.StatusReply) {
	for _, r := range s.tasks.Reports() {
		reply.Tasks = append(reply.Tasks, encodeTask(r))
	}
}

func encodeTask(r longtask.Report) *wire.Task {
	return &wire.Task{Name: r.Name, Done: r.Done, Total: r.Total, LeftMs: r.Left.Milliseconds()}
}

// logWaitForSnapshot logs periodically while a joining server is idle because its snapshot hasn't started to arrive.
func (s *Server) logWaitForSnapshot(ctx context.Context) {
	for rest(ctx, longtask.LogInterval) {
		p := s.JoinProgress(ctx)
		if !p.Joining {
			return
		}
		if p.Size == 0 {
			s.log.Info("waiting for a snapshot from the leader; parleyd status shows its progress")
		}
	}
}

// ReportTask implements wire.AdminServer.
func (a *admin) ReportTask(_ context.Context, t *wire.Task) (*wire.ReportTaskReply, error) {
	left := time.Duration(t.GetLeftMs()) * time.Millisecond
	a.server.tasks.Relay(longtask.Report{Name: t.GetName(), Done: t.GetDone(), Total: t.GetTotal(), Left: left})
	return &wire.ReportTaskReply{}, nil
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
	if cc, err := adminClient(ctx, dir); err == nil {
		defer cc.Close()
		_, _ = wire.NewAdminClient(cc).ReportTask(ctx, encodeTask(r))
	}
}
