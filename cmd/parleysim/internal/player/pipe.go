//go:build !js

package main

import (
	"fmt"
	"io"
	"os"

	"parley/sim"
)

// serve answers the one request on standard input. A refusal goes to standard error, with exit code 1.
func serve() {
	if err := answer(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func answer(in io.Reader, out io.Writer) error {
	request, err := io.ReadAll(in)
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
