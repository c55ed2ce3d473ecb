package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/problem"
)

// WatchInvites records the open invites before an account's password is changed. Call notes after the change to get
// messages that describe what happened to that account's invites.
func (s *Session) WatchInvites(ctx context.Context, name string) (notes func() []string) {
	list := func() ([]chat.OpenInvite, bool) {
		ctx, cancel := s.Briefly(ctx)
		defer cancel()
		// A failure must not block the password change.
		reply, _ := s.Query(ctx, replica.ListInvites{}, problem.Details{})
		if reply.Invites == nil {
			return nil, false
		}
		return reply.Invites.Open, true
	}
	before, _ := list()
	return func() []string {
		after, known := list()
		if !known {
			return nil
		}
		return invites.PasswordRevocationNotes(name, before, after)
	}
}
