package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

func main() { os.Exit(mainExit()) }

// mainExit is main with the exit code, so that deferred calls run before the process ends.
func mainExit() int {
	signal.Ignore(syscall.SIGPIPE) // a closed pipe is an error of the write, and ends us quietly
	a := &app{stdin: os.Stdin, stdout: os.Stdout, stderr: ownStderr(), getenv: os.Getenv, dial: dialReal}
	return execute(context.Background(), a, os.Args[1:])
}
