package verbs

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"parley/cmd/parley/internal/check"
	"parley/internal/sys/tzdb"
	"parley/internal/terminal/app"
	"parley/realnet"
)

// Main runs parley as the current process and exits. It is outside package main so that the end-to-end tests can run
// their own binary as parley.
func Main() {
	tzdb.UpdateLocal()
	signal.Ignore(syscall.SIGPIPE) // writing to a closed pipe then returns an error, and parley exits quietly
	a := &app.App{Stdin: os.Stdin, Stdout: os.Stdout, Stderr: check.Stderr(), Getenv: os.Getenv, Dial: app.Dial,
		Agent: "parley " + realnet.BuildVersion()}
	os.Exit(Run(context.Background(), a, os.Args[1:]))
}
