// Package worker defines what a server's background workers have in common.
//
// The replica decides what to do but performs no I/O. A worker performs one kind of I/O for it, such as sending email.
// The event loop passes it the replica's jobs, and the worker runs each job on its own goroutine and posts the result
// as an input. A worker never blocks the event loop, and its errors never stop the server.
//
// A worker never sees realnet.Server. Instead, it uses Host or an interface that extends it, and a private type in
// package realnet implements that interface. The parts of the replica work the same way (core/replica/internal/part).
package worker

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/wire"
)

// Host contains the operations that every worker needs from its server. All of them are safe for concurrent use.
type Host interface {
	// ID returns the server's ID.
	ID() raft.ID
	// Epoch returns the cluster's epoch, which changes when the cluster is restored from a backup.
	Epoch() uint64
	// Now returns the monotonic time since the server started.
	Now() time.Duration
	// WallDate returns the wall-clock time in Unix milliseconds.
	WallDate() int64
	// Log returns the server's logger.
	Log() *slog.Logger
	// Warn sets the warning that the server's status shows for a topic, and logs it if the topic had none. An empty
	// text clears the warning.
	Warn(topic, text string)
	// Post queues an input for the replica, or drops it if the event loop has exited. It blocks while the queue is
	// full, so the event loop must not call it.
	Post(replica.Input)
	// ReadChat performs a linearizable read. It calls read on the event loop, so read must not block or keep the state.
	// The event loop must not call ReadChat.
	ReadChat(ctx context.Context, read func(*chat.State)) error
}

// Read is Host.ReadChat for a function that returns a value.
func Read[T any](ctx context.Context, h Host, read func(*chat.State) T) (none T, err error) {
	var value T
	if err := h.ReadChat(ctx, func(s *chat.State) { value = read(s) }); err != nil {
		return none, err
	}
	return value, nil
}

// Sleep waits for d, and returns false if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// AddClusterWarning adds a warning to the leader's status. The topic is marked as cluster-wide, so that the next leader
// does not notify the administrators again.
func AddClusterWarning(reply *wire.StatusReply, topic, text string) {
	reply.WarningTopics = append(reply.WarningTopics, "cluster "+topic)
	reply.Warnings = append(reply.Warnings, text)
}

// ReadTimeout is how long an operator's request may wait for a linearizable read.
const ReadTimeout = 10 * time.Second

// ErrNoMajority reports that a read or a command timed out, which usually means that the cluster has no quorum.
var ErrNoMajority = errors.New("timed out, possibly because most servers are down")

// ErrorText returns an error's text as valid UTF-8, which protobuf strings require. It returns "" for nil.
func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return strings.ToValidUTF8(err.Error(), "?")
}
