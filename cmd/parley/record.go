package main

import (
	"context"
	"fmt"
	"os"

	lin "parley/linearizability"
	"parley/realnet/recording"
)

// startRecording begins the history of --record. Which logins exclude each other is part of it, and which
// cluster it is, so that it is joined only with others of the same.
func (a *app) startRecording(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.settings.timeout)
	defer cancel()
	server, err := a.anyServer(ctx)
	if err != nil {
		return err
	}
	login := lin.LoginExclusive
	if server.Policy.MultiLogin {
		login = lin.LoginMulti
	}
	a.recorder, err = newRecorder(a.settings.record, login, fmt.Sprintf("%s-%d", server.ClusterID, server.Epoch))
	return err
}

// newRecorder writes over no history: of one that has lost its beginning no verdict means anything.
func newRecorder(path, login, cluster string) (*recording.Recorder, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		return nil, badConfig("each process records into a file of its own; parley check --join OUT FILE… judges them together",
			"--record: %s exists", path)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, badConfig("", "--record: %v", err)
	}
	return recording.New(f, login, cluster), nil
}

func (a *app) stopRecording() error {
	if a.recorder == nil {
		return nil
	}
	if err := a.recorder.Close(); err != nil {
		return badConfig("", "--record: %v", err)
	}
	return nil
}
