// Package daemon runs a server together with its backups and its health checks, and restarts it within the process after
// an error that may pass, such as a disk that doesn't respond.
//
// It imports realnet, and is never imported by it.
package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"parley/core/store"
	"parley/internal/backup/schedule"
	"parley/internal/sys/host"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// Config describes a server, and connects it to the program that runs it. All fields are required.
type Config struct {
	DataDir string
	Log     *slog.Logger
	Backups *schedule.Service
	Health  Health

	// Server returns the configuration for one start, to which Run adds the directory, the log, the host in its context
	// and the backups. Run calls done when that server has stopped.
	Server func() (cfg realnet.ServerConfig, done func())
	// Opened is called when a server is about to serve, and closed when it has stopped.
	Opened func(*realnet.Server) (closed func())
	// AwaitAddress waits for a listening address that the machine doesn't have yet. An error ends Run.
	AwaitAddress func(context.Context, *realnet.MissingAddressError) error
}

// Run runs the server until ctx is done, or until it stops with an error that a restart won't fix.
func Run(ctx context.Context, c Config) error {
	var restarts store.RestartBackoff
	releasePort := func() {}
	defer func() { releasePort() }()
	for starts := 1; ; starts++ {
		begin := time.Now()
		cfg, done := c.Server()
		cfg.BeforeListen = releasePort
		err := realnet.Judged(c.runOnce(ctx, cfg))
		done()
		releasePort()
		if missing, ok := errors.AsType[*realnet.MissingAddressError](err); ok {
			if err := c.AwaitAddress(ctx, missing); err != nil || ctx.Err() != nil {
				return err
			}
			continue
		}
		pause, again := restarts.Next(err, time.Since(begin))
		if !again {
			if store.EndingOf(err) == store.TryAgain {
				err = fmt.Errorf("the disk still did not respond after %d starts: %w", starts, err)
			}
			return err
		}
		releasePort = c.reportDiskFailure(ctx, cfg.Listen, err)
		if !realnet.WaitBeforeRestart(ctx, c.DataDir, err, pause, c.Log) {
			return nil
		}
	}
}

// runOnce opens the server and runs it until it stops.
func (c *Config) runOnce(ctx context.Context, cfg realnet.ServerConfig) error {
	on := host.From(ctx)
	cfg.Dir = c.DataDir
	cfg.Logger = c.Log
	cfg.Network = on.Network
	cfg.Disk = on.Disk
	cfg.WallDate = on.Date
	cfg.TracePauses = !on.SharesProcess
	cfg.LogTap = c.Backups.LogTap()
	cfg.Backups = c.Backups.Status
	cfg.BackUpNow = c.Backups.BackUpNow
	cfg.LeftoverBackups = c.Backups.LeftoverBackups
	cfg.OffSiteBackup = c.Backups.OffSiteBackup
	server, err := open(ctx, cfg)
	if server == nil {
		return err
	}
	defer Background(ctx, c.Backups.OpenShipper(ctx, cfg.LogTap, c.Log))()
	defer c.Opened(server)()
	// The scheduler ends as soon as the server begins to stop, because the server then rejects requests for a backup.
	scheduling, endScheduling := context.WithCancel(ctx)
	defer Background(ctx, func(context.Context) { c.Backups.Run(scheduling, server, c.Log) })()
	defer endScheduling()
	defer Background(ctx, func(ctx context.Context) { c.watchHealth(ctx, server.Addr()) })()
	return server.Serve(ctx)
}

// reportDiskFailure tells parleyd status that the server is waiting for its disk, until stop is called. That period
// includes the next attempt to open the store, which can take a long time on a failing disk.
func (c *Config) reportDiskFailure(ctx context.Context, listen string, err error) (stop func()) {
	home, unreadable := serverdir.LoadHome(c.DataDir)
	if unreadable != nil {
		return func() {}
	}
	listen = cmp.Or(listen, home.ListenFor(home.Address(home.ID)))
	return Background(ctx, func(ctx context.Context) { realnet.ReportDiskFailure(ctx, listen, err) })
}
