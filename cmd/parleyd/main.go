// Command parleyd runs a server of a Parley cluster, and looks after it.
//
// The commands are in the packages below internal, and internal/program lists them. What a server does is in package realnet.
// Every failure passes through cli.Report, which prints it with what to do next and picks the exit code.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
)

func main() {
	os.Exit(run(os.Args[1:], cli.Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}

// run is the program without the process.
func run(args []string, io cli.Stdio) int {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	return program.Run(ctx, args, io)
}
