// Command parley is the chat client: line mode for people, one command at a time for scripts, and the
// demo, which shows a whole cluster losing its leader.
//
// Flags, words and exit codes live in the packages below internal. Begin with verbs/table.go, which has every
// command. What a client decides (which server to ask, what to repeat, what counts as answered) is the client
// machine of core/session.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/check"
	"parley/cmd/parley/internal/verbs"
)

func main() { os.Exit(mainExit()) }

// mainExit is main with the exit code, so that deferred calls run before the process ends.
func mainExit() int {
	signal.Ignore(syscall.SIGPIPE) // a closed pipe is an error of the write, and ends us quietly
	a := &app.App{Stdin: os.Stdin, Stdout: os.Stdout, Stderr: check.Stderr(), Getenv: os.Getenv, Dial: app.Dial}
	return verbs.Run(context.Background(), a, os.Args[1:])
}
