package app

import (
	"context"
	"fmt"
	"os"

	"parley/internal/terminal/problem"
	lin "parley/linearizability"
	"parley/realnet/recording"
)

// StartRecording begins the history of --record. Which logins exclude each other is part of it, and which
// cluster it is, so that it is joined only with others of the same.
func (a *App) StartRecording(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.Settings.Timeout)
	defer cancel()
	server, err := a.AnyServer(ctx)
	if err != nil {
		return err
	}
	login := lin.LoginExclusive
	if server.Policy.MultiLogin {
		login = lin.LoginMulti
	}
	a.recorder, err = NewRecorder(a.Settings.Record, login, fmt.Sprintf("%s-%d", server.ClusterID, server.Epoch))
	return err
}

// NewRecorder writes over no history: of one that has lost its beginning no verdict means anything.
func NewRecorder(path, login, cluster string) (*recording.Recorder, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		return nil, problem.BadConfig("each process needs its own file; run parley check --join OUT FILE… to check them together",
			"--record: %s exists", path)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, problem.BadConfig("", "--record: %v", err)
	}
	return recording.New(f, login, cluster), nil
}

func (a *App) stopRecording() error {
	if a.recorder == nil {
		return nil
	}
	if err := a.recorder.Close(); err != nil {
		return problem.BadConfig("", "--record: %v", err)
	}
	return nil
}
