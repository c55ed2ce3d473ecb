package cluster

import (
	"context"
	"errors"
	"time"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// HasKey says whether a message was given under a key, and was not refused.
func (s *Session) HasKey(key string) (bool, error) { return s.outbox.HasKey(key) }

// dropWithin is how long somebody waits, after a failure, until its uploads are removed.
const dropWithin = 2 * time.Second

// DropFiles removes uploads if their message has failed for good, so that they do not count for a quota. While the
// message may still apply, or the servers are away, they stay. They expire in any case.
func (s *Session) DropFiles(ctx context.Context, files []event.File, failure error) {
	if failure == nil || problem.From(failure).Exit == exit.Unknown || errors.As(failure, new(*app.Unsettled)) ||
		problem.HasCode(failure, string(replica.Unavailable), string(replica.NotLeader), string(session.Timeout)) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Settings.Scaled(dropWithin))
	defer cancel()
	_ = Together(len(files), func(i int) error {
		_, err := s.Link.Do(ctx, chat.DropFile{File: files[i].ID})
		return err
	})
}

// Attach makes a message name files. Its body must end with their lines already.
func Attach(cmd chat.Send, files []event.File) chat.Send {
	ids := make([]chat.FileID, len(files))
	for i, f := range files {
		ids[i] = f.ID
	}
	cmd.Files = chat.FileIDsOf(ids...)
	return cmd
}
