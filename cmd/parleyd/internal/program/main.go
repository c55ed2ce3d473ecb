package program

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/sys/tzdb"
)

// Main runs parleyd as the current process and exits. It is outside package main so that the end-to-end tests can run
// their own binary as parleyd.
func Main() {
	tzdb.UpdateLocal()
	os.Exit(RunWithSignals(os.Args[1:], cli.Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}

// RunWithSignals calls Run with a context that SIGINT, SIGTERM and SIGHUP cancel.
func RunWithSignals(args []string, io cli.Stdio) int {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	return Run(ctx, args, io)
}
