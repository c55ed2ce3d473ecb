//go:build !js

package main

import (
	"fmt"
	"io"
	"os"

	"parley/internal/sys/bounded"
	"parley/sim"
)

// serve handles a single request from standard input. If the request is rejected, it prints the error to standard error
// and exits with code 1.
func serve() {
	if err := handleRequest(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func handleRequest(in io.Reader, out io.Writer) error {
	request, err := bounded.ReadAll(in, bounded.Record)
	if err != nil {
		return err
	}
	picture, err := sim.Play(request)
	if err != nil {
		return err
	}
	_, err = out.Write(picture)
	return err
}
