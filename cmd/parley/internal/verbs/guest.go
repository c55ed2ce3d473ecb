package verbs

import (
	"context"

	"parley/internal/terminal/cluster"
)

// These messages explain a guest's restricted access.

const (
	guestAccessNote     = "As a guest, you see only the rooms that you were added to and their members."
	guestPermissionHint = "ask a member to do it, or ask an administrator to make you a member"
)

// isGuest reports whether the account is a guest. The result only selects a note or hint, so the query has a short
// timeout and a failure counts as false.
func isGuest(ctx context.Context, s *cluster.Session) bool {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	me, _ := s.Identity(ctx)
	return me.Guest
}

// guestNotes returns a note that explains an empty list to a guest, or nil for other users.
func guestNotes(ctx context.Context, s *cluster.Session) []string {
	if !isGuest(ctx, s) {
		return nil
	}
	return []string{guestAccessNote + " Ask a member to add " + s.Profile.Device.Account + " to a room."}
}
