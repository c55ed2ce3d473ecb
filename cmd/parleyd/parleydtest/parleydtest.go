//go:build slow || nightly

// Package parleydtest lets the virtual-time chaos test run parleyd in-process. It bridges to cmd/parleyd/internal,
// which only packages under cmd/parleyd may import, so it cannot be internal itself. It is built only with the slow or
// nightly tag.
package parleydtest

import (
	"context"
	"io"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
	"parley/cmd/parleyd/internal/serve"
	"parley/realnet"
)

// Run runs a parleyd command on the virtual host in ctx, and returns its exit code. Cancelling ctx is equivalent to
// SIGTERM.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return program.Run(ctx, args, cli.Stdio{In: stdin, Out: stdout, Err: stderr})
}

// OnOpened returns a context in which parleyd serve passes each server that it opens to opened.
func OnOpened(ctx context.Context, opened func(*realnet.Server)) context.Context {
	return serve.OnOpened(ctx, opened)
}
