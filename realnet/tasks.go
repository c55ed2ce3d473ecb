package realnet

import (
	"context"
	"time"

	"parley/internal/server/longtask"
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
