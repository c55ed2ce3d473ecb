package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"parley/realnet"
)

// Servers without a terminal pass the token for joining in a file. They may all start at once.

// tokenFileWithin is how long join waits for the first server to write the file.
const tokenFileWithin = 30 * time.Second

func hasToken(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// writeToken replaces a file with one that only its owner may read.
func writeToken(io stdio, file string, token realnet.JoinToken) error {
	if info, err := os.Lstat(file); err == nil && !info.Mode().IsRegular() {
		return config(fmt.Errorf("write the token: %s is not a regular file", file), "name another --token-file")
	}
	if err := replaceFile(file, fmt.Appendln(nil, token)); err != nil {
		return config(fmt.Errorf("write the token to %s: %w", file, err), "name a --token-file in a directory that this user may write to")
	}
	fmt.Fprintf(io.err, "wrote a token for new servers to %s. It is a secret, and good for an hour\n", file)
	return nil
}

// awaitToken reads a token's file as soon as it is there.
func awaitToken(ctx context.Context, io stdio, file string) (string, error) {
	const remedy = "parleyd init --token-file FILE writes one, and so does parleyd invite server --token-file FILE on any server"
	ctx, stop := context.WithTimeout(ctx, tokenFileWithin)
	defer stop()
	for first := true; ; first = false {
		text, err := os.ReadFile(file)
		_, noFolder := os.Stat(filepath.Dir(file))
		switch {
		case len(text) > 0:
			return readToken("-", stdio{bytes.NewReader(text), io.out, io.err})
		case err != nil && (noFolder != nil || !errors.Is(err, fs.ErrNotExist)):
			return "", config(fmt.Errorf("read the token: %w", err), "name a --token-file that this user may read: "+remedy)
		case first:
			fmt.Fprintf(io.err, "waiting up to %v for a token in %s\n", tokenFileWithin, file)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return "", &exitError{exitNobody, fmt.Errorf("there is no token in %s", file), remedy}
		}
	}
}
