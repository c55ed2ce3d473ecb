package verbs

import (
	"context"

	"parley/cmd/parley/internal/cluster"
)

// A guest sees little, and should learn why.

const (
	guestSees        = "you are a guest: you see only the rooms that you were added to, and the people in them"
	askForMembership = "ask somebody who is no guest to do it, or an administrator for the role member"
)

// isGuest asks for the sake of a note or a hint, so it does not wait long, and no answer counts as no.
func isGuest(ctx context.Context, s *cluster.Session) bool {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	me, _ := s.Identity(ctx)
	return me.Guest
}

// guestNotes explains an empty list to a guest. Others get nothing.
func guestNotes(ctx context.Context, s *cluster.Session) []string {
	if !isGuest(ctx, s) {
		return nil
	}
	return []string{guestSees + ". Ask a member to add " + s.Profile.Device.Account + " to a room"}
}
