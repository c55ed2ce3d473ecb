package realnet

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/server/longtask"
	"parley/realnet/wire"
)

// Operate implements wire.AdminServer.
func (a *admin) Operate(ctx context.Context, w *wire.OperatorCommand) (*wire.Reply, error) {
	cmd, err := chat.DecodeCommand(w.GetCommand())
	if err != nil { // the command is from a newer version
		return nil, status.Error(codes.Unimplemented, err.Error())
	}
	if cmd, err = a.server.fillInCommand(cmd, w.GetNewPassword()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	r, err := a.server.queryUntilFinal(ctx, replica.Operate{Command: cmd})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// fillInCommand fills in the parts of an operator's command that the deterministic replica can't compute: a password
// hash, a random link or the current date.
func (s *Server) fillInCommand(cmd chat.Command, password string) (chat.Command, error) {
	switch c := cmd.(type) {
	case chat.MailInvite, chat.ResendInvite:
		return s.mailer.WithRandomLink(c), nil
	case chat.DeleteUser:
		c.Date = s.cfg.WallDate()
		return c, nil
	case chat.ResetPassword:
		switch {
		case s.settings.Load().OpenAuth:
			return nil, errors.New("this cluster doesn't use passwords, because it was created with --auth open")
		case password == "":
			return nil, errors.New("it is empty")
		case tooShort(c, &wire.Secrets{NewPassword: password}, s.minPassword()):
			return nil, fmt.Errorf("it needs at least %d characters", s.minPassword())
		}
		return chat.SetPassword{Name: c.Name, Hash: s.cfg.Argon.hash(password), Keep: c.Keep}, nil
	}
	return cmd, nil
}

// Upgrade implements wire.AdminServer.
func (a *admin) Upgrade(ctx context.Context, _ *wire.UpgradeRequest) (*wire.UpgradeReply, error) {
	if _, err := a.server.queryUntilFinal(ctx, replica.Require{Level: a.server.knows()}); err != nil {
		return nil, err
	}
	return &wire.UpgradeReply{Level: a.server.level.Load()}, nil
}

// Change implements wire.AdminServer.
func (a *admin) Change(ctx context.Context, w *wire.ChangeRequest) (*wire.Roster, error) {
	r, err := wire.DecodeChange(w)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	return a.server.changeMembers(ctx, r.Change)
}

// ReportTask implements wire.AdminServer.
func (a *admin) ReportTask(_ context.Context, t *wire.Task) (*wire.ReportTaskReply, error) {
	left := time.Duration(t.GetLeftMs()) * time.Millisecond
	a.server.tasks.Relay(longtask.Report{Name: t.GetName(), Done: t.GetDone(), Total: t.GetTotal(), Left: left})
	return &wire.ReportTaskReply{}, nil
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
