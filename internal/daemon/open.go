package daemon

import (
	"context"
	"time"

	"parley/realnet"
)

// openGrace is how long a server that is told to stop may take to finish opening, so that it can close cleanly. A hung
// disk is not waited for, because a server may be killed at any time.
const openGrace = time.Second

// slowOpen is how long a server may take to open its data before it logs a warning. A hung mount causes no error.
const slowOpen = 30 * time.Second

// open opens a server. It returns neither a server nor an error if ctx ends first.
func open(ctx context.Context, cfg realnet.ServerConfig) (*realnet.Server, error) {
	var server *realnet.Server
	opened := make(chan error, 1)
	warning := time.AfterFunc(slowOpen, func() {
		cfg.Logger.Warn("the server is still opening its data. If this continues, check that the disks with its database "+
			"and attachments respond", "data", cfg.Dir, "after", slowOpen)
	})
	defer warning.Stop()
	go func() { // ends with the process at the latest
		s, err := realnet.OpenServer(cfg)
		server = s
		opened <- err
	}()
	select {
	case err := <-opened:
		return server, err
	case <-ctx.Done():
	}
	select {
	case err := <-opened:
		return server, err
	case <-time.After(openGrace):
		return nil, nil
	}
}

// Background runs work in a goroutine until stop is called, even if ctx is cancelled. stop waits for work to
// return, but only for a limited time, in case a disk hangs.
func Background(ctx context.Context, work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	// If work hangs, this goroutine lives until the process exits.
	go func() {
		defer close(ended)
		work(ctx)
	}()
	return func() {
		cancel()
		select {
		case <-ended:
		case <-time.After(5 * openGrace):
		}
	}
}
