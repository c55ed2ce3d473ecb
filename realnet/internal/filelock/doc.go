// Package filelock provides advisory file locks for processes that share an outbox or a server's data directory.
package filelock
