// Package filelock has the advisory locks that keep processes apart: those that share an outbox, or a server's directory.
package filelock
