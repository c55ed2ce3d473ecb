package cluster

import (
	"context"
	"errors"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

// HasKey reports whether a message was submitted with this idempotency key and was not rejected.
func (s *Session) HasKey(key string) (bool, error) { return s.outbox.HasKey(key) }

// dropFilesTimeout limits the time spent removing the uploads of a failed message.
const dropFilesTimeout = 2 * time.Second

// DropFiles removes the uploads of a message that has failed permanently, so that they don't count towards a quota. It
// keeps them if the message may still be applied or the servers are unreachable. Unused uploads expire in any case.
func (s *Session) DropFiles(ctx context.Context, files []event.File, failure error) {
	if failure == nil || problem.From(failure).Exit == exit.Unknown || errors.As(failure, new(*app.UnconfirmedError)) ||
		problem.HasCode(failure, string(replica.Unavailable), string(replica.NotLeader), string(session.Timeout)) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Settings.Scaled(dropFilesTimeout))
	defer cancel()
	_ = RunConcurrently(len(files), func(i int) error {
		_, err := s.Link.Do(ctx, chat.DropFile{File: files[i].ID})
		return err
	})
}

// Attach adds attachments to a message. The body must already end with the lines that describe them.
func Attach(cmd chat.Send, files []event.File) chat.Send {
	ids := make([]chat.FileID, len(files))
	for i, f := range files {
		ids[i] = f.ID
	}
	cmd.Files = chat.FileIDsOf(ids...)
	return cmd
}
