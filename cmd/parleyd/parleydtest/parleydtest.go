//go:build slow || nightly

// Package parleydtest lets the storm in virtual time run parleyd inside its own process. Go allows only packages below
// cmd/parleyd to import that program's commands, so this one cannot be internal. It exists only in builds of the slow tests.
package parleydtest

import (
	"context"
	"io"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
)

// Run runs a command of parleyd on the host of ctx, and returns its exit code. The end of ctx stands for SIGTERM.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return program.Run(ctx, args, cli.Stdio{In: stdin, Out: stdout, Err: stderr})
}
