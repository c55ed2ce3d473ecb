package cluster

import (
	"context"
	"fmt"
	"slices"

	"parley/cmd/internal/invites"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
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
		switch {
		case !known:
			return nil
		case slices.ContainsFunc(after, func(v chat.OpenInvite) bool { return format.SameName(v.By, name) }):
			return []string{fmt.Sprintf("the invites of %s stay open, because feature level 7 waits for parleyd upgrade. "+
				"Another administrator than %[1]s can end them: parley user role %[1]s member", name)}
		}
		return invites.EndedWithPassword(name, before, after)
	}
}
