package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/sys/bounded"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// Servers that run without a terminal exchange the join token through a file. They may all start at the same time.

// tokenFileTimeout is how long parleyd join waits for the first server to write the file.
const tokenFileTimeout = 30 * time.Second

// HasToken reports whether the token file exists and is not empty.
func HasToken(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// WriteToken atomically writes the token to a file that only its owner may read.
func WriteToken(io cli.Stdio, file string, token serverdir.JoinToken) error {
	if info, err := os.Lstat(file); err == nil && !info.Mode().IsRegular() {
		return cli.Misconfigured(fmt.Errorf("write the token: %s is not a regular file", file),
			"choose another --token-file")
	}
	if err := ReplaceFile(file, fmt.Appendln(nil, token)); err != nil {
		return cli.Misconfigured(fmt.Errorf("write the token to %s: %w", file, err),
			"choose a --token-file in a directory that you can write to")
	}
	fmt.Fprintf(io.Err, "Wrote a join token to %s (secret, expires in 1 hour).\n", file)
	return nil
}

// AwaitToken waits for the token file to appear, and returns the token.
func AwaitToken(ctx context.Context, io cli.Stdio, file string) (string, error) {
	const remedy = "parleyd init --token-file FILE writes one, and so does parleyd invite server --token-file FILE on any server"
	ctx, stop := context.WithTimeout(ctx, tokenFileTimeout)
	defer stop()
	for first := true; ; first = false {
		text, err := bounded.ReadFile(file, bounded.Config)
		_, noFolder := os.Stat(filepath.Dir(file))
		switch {
		case len(text) > 0:
			return cli.ReadToken("-", cli.Stdio{In: bytes.NewReader(text), Out: io.Out, Err: io.Err})
		case err != nil && (noFolder != nil || !errors.Is(err, fs.ErrNotExist)):
			return "", cli.Misconfigured(fmt.Errorf("read the token: %w", err),
				"choose a --token-file that you can read; "+remedy)
		case first:
			fmt.Fprintf(io.Err, "Waiting up to %v for a token in %s.\n", tokenFileTimeout, file)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return "", cli.Fail(cli.ExitNoServer, fmt.Errorf("timed out waiting for a token to be written to %s", file), remedy)
		}
	}
}

// TellToken prints a join token with instructions. It assumes that the new server is installed in the same way as the
// one in dir.
func TellToken(io cli.Stdio, dir cli.ServerDir, where string, token serverdir.JoinToken) {
	join := "parleyd join --data DIR"
	if dir.Service && !OnlyLoopback(token) {
		join = cli.AsService + "parleyd join --no-serve --data " + cli.ServiceData
	}
	fmt.Fprintf(io.Err, "To expand the cluster, run  %s  on %s and paste this token (secret, expires in 1 hour):\n",
		join, where)
	fmt.Fprintln(io.Out, token)
}

// LoopbackHint is the hint for a token that contains only loopback addresses.
const LoopbackHint = "for other machines, start the servers once with --advertise HOST:PORT, and create a new token"

// OnlyLoopback reports whether all addresses in a token are loopback addresses.
func OnlyLoopback(token serverdir.JoinToken) bool {
	return !slices.ContainsFunc(token.Servers, func(address string) bool { return !realnet.IsLoopbackAddress(address) })
}
