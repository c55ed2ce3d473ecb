// Command parley is the chat client. It provides line mode and a terminal UI for interactive use, individual commands
// for scripts, and a demo in which a cluster loses its leader.
//
// The implementation is in the packages under internal. Start with verbs/table.go, which lists every command. The
// client state machine in core/session decides which server to contact, what to retry and when a request is complete.
// The end-to-end tests are in package e2e.
package main

import "parley/cmd/parley/internal/verbs"

func main() { verbs.Main() }
